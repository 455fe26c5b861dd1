// The dashboard: a real cluster, drawn with what the model is drawn with, from
// what its members say of themselves through the one whose page this is. Whatever
// comes from the cluster becomes text, never markup.

import "../shared/cluster.js";
import "../shared/logs.js";
import "../shared/figure4.js";
import "../shared/figure5.js";
import { ms } from "./matrix.js";
import { $, cell, el, localize, kept } from "../shared/dom.js";
import * as words from "../shared/words.js";
import { Reel, Recording, chatter, lines, oldAfter, unseenAfter } from "../shared/recording.js";
import { Faults } from "./faults.js";
import { build } from "../shared/files.js";
import { addTraffic } from "../shared/traffic.js";
import { bestInformed, condition, health, knowsMasters, unknownHealth } from "./health.js";
import { showHealth, showSpace } from "./console.js";
import { leaderSign } from "../shared/look.js";
import { showMasterChanges, showMasters } from "./masters.js";
import { dateHealth, showBadge, showBanner, showTitle, troubles } from "./notices.js";
import { dated, duration, timeOfDay } from "../shared/times.js";
import { drawTree, listenToTree, showTree } from "./tree.js";

const { t, say, setLang, has } = words;
/** @typedef {import("../shared/types.js").Server} Server */
/** @typedef {import("../shared/recording.js").LiveState} LiveState */
/** @typedef {import("../shared/elections.js").Election} Election */

/** Between two drawings of the ring while it moves, in ms; the newest events that are listed; what Figure 5 shows. */
const stroke = 50,
  listed = 200,
  span = 60_000;
/** How often ages are looked at, and for how long the refusal of a file is shown, in ms. */
const agesEvery = 125,
  refusedFor = 15_000;

/** Whether the page stands alone: then it only opens recordings. */
const alone = location.pathname.endsWith("/replay.html");

const still = matchMedia("(prefers-reduced-motion: reduce)"),
  dark = matchMedia("(prefers-color-scheme: dark)");

// Here the crown belongs to the masters, so Raft's leader carries a flag.
Object.assign(leaderSign, { path: "M-.6,.7V-.9L1,-.35 -.4,.15V.7Z", glyph: "⚑" });

/** What the server has sent. It goes on growing while a recording is shown. */
const live = { reel: new Reel(), viewer: "", faults: "" };

const page = {
  reel: live.reel,
  viewer: "",
  /** @type {Recording|null} what is replayed instead */ recording: null,
  /** ms of the moment that is shown; -1: the newest */ at: -1,
  view: 0,
  selected: 0,
  /** the key of the text that says why a file was not opened */ refusal: "",
  refusing: 0,
  /** when the newest frame was made, on the page's own clock */ made: 0,
  /** the page's clock at the reel's time 0, by the frame that was quickest to come */ zero: Infinity,
  /** ms without a frame in which this page itself was not held up */ quiet: 0,
  /** when the page last looked */ ticked: 0,
  /** whether there is a frame that is not drawn yet */ fresh: false,
  shown: 0,
  drawn: 0,
  /** @type {State|null} */ state: null,
};

/** @typedef {LiveState} State */

/** The present, or the end of a recording. */
const present = () => page.reel.end + (page.recording ? 0 : performance.now() - page.made);

/** The moment that is shown. */
const moment = () => (page.at >= 0 ? page.at : present());

/** For how long this page had heard nothing at a moment, in ms; 0 if that was too short to mean anything, and Infinity before the first frame. @param {number} at */
function silence(at) {
  const ms = at < page.reel.frames[0].at ? Infinity : at - page.reel.frame(at).at;
  return ms > unseenAfter && (page.at >= 0 || page.recording || page.quiet > unseenAfter) ? ms : 0;
}

/** The number of the server whose page this is; 0 in the demo, which is none of them. */
const here = () => [...page.reel.names].find(([, name]) => name === page.viewer)?.[0] ?? 0;

// ---- what is drawn

/** Draws all of it. */
function show() {
  const { reel } = page,
    at = moment(),
    point = standpoint(at);
  page.shown = performance.now();
  page.fresh = false;
  showBadge(point);
  if (!reel.frames.length) return showBanner(point, [], page.refusal);
  faults.aim();
  const s = (page.state = reel.state(at, page.view));
  if (!s.servers.some((v) => v.id === page.selected))
    page.selected = here() || s.servers[0]?.id || 0;
  views(s);
  $("own").hidden = !here() || !!page.recording; // the demo's page is no member's
  draw(s);
  document.body.classList.toggle("many", s.servers.length > 5);
  const merged = page.view ? reel.state(at) : s;
  const h = reel.historyUpTo(present());
  for (const id of ["logs", "figure4"])
    Object.assign($(id), { history: h, state: s, selected: page.selected });
  const to = Math.max(at, Math.min(h.end, at + span / 2)),
    from = Math.max(to - span, Math.min(to - span / 4, reel.first() - 1000));
  Object.assign($("figure5"), {
    history: h,
    now: at,
    span: { from, to },
    zero: reel.zero,
    state: s,
    selected: page.selected,
  });
  $("logs").style.visibility = point.silent < Infinity ? "" : "hidden";
  $("matrix").show(reel, at);
  members(merged, at, point.ago);
  const informed = bestInformed(reel.frame(at).members);
  const unheard = reel.staleness(at) > unseenAfter,
    won = reel.elections(at),
    outages = won.map((e) => ({ until: reel.wall(e.at).getTime(), took: e.took }));
  showMasters(
    informed?.look,
    !unheard &&
      !point.unheard &&
      !!leader(merged) &&
      knowsMasters(informed, reel.frame(at).members),
    outages,
  );
  showMasterChanges(informed?.look.master_changes ?? [], outages);
  showSpace(informed && (informed.look.status.limits ?? []));
  showTree(informed?.look.status.zookeeper, !page.recording && !!here());
  const verdict = unheard
    ? unknownHealth()
    : health(reel, merged, quorum(merged), merged.leaderless > oldAfter);
  showHealth(dateHealth(point, verdict));
  const own = merged.servers.find((v) => v.id === page.selected);
  showTitle(point, reel.name(page.selected), roleName(own ? as(own) : "unknown"));
  facts(reel.frame(at), merged, at);
  gauges(merged, at, unheard, won);
  showBanner(point, troubles(reel, merged, quorum(merged)), page.refusal);
  elections(won.slice(0, 6));
  events();
  $("when").textContent = dated(point.when);
}

/** Draws the ring, which moves between two frames. @param {LiveState} s */
function draw(s) {
  Object.assign($("cluster"), { selected: page.selected, state: s });
}

/** How a moment relates to the present. @param {number} at @returns {import("./notices.js").Standpoint} */
function standpoint(at) {
  const { reel, recording } = page,
    old = performance.now() - page.made,
    follows = !recording && reel.frames.length > 0,
    unheard = follows && old > unseenAfter && page.quiet > unseenAfter ? old : 0;
  const now = unheard ? "lost" : old > unseenAfter ? "late" : "live";
  return {
    as: recording ? "rec" : alone ? "alone" : !follows ? "wait" : page.at >= 0 ? "past" : now,
    viewer: page.viewer,
    when: reel.wall(at),
    ago: follows && page.at >= 0 ? reel.end + old - at : 0,
    old,
    unheard,
    silent: reel.frames.length ? silence(at) : 0,
    cut: !!recording?.cut,
  };
}

/** Offers whose view there is. @param {LiveState} s */
function views(s) {
  const key = words.lang + s.servers.map((v) => v.name).join("\n"),
    box = $("view");
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  box.replaceChildren(
    el("option", { value: "0" }, t("live.view.all")),
    ...s.servers.map((v) =>
      el("option", { value: String(v.id) }, t("live.view.as", { name: v.name })),
    ),
  );
  box.value = String(page.view);
}

/** @param {LiveState} s @param {number} at @param {number} ago ms for which the page has been paused there */
function members(s, at, ago) {
  const body = $("members"),
    lead = leader(s),
    unseen = at < page.reel.frames[0].at ? t("figure5.unseen") : "";
  while (body.childElementCount > s.servers.length) body.lastElementChild.remove();
  while (body.childElementCount < s.servers.length)
    body.append(
      el(
        "tr",
        { tabIndex: 0 },
        ...Array.from({ length: 10 }, (_, k) => el("td", { className: k > 2 && k < 9 ? "n" : "" })),
      ),
    );
  s.servers.forEach((v, i) => {
    const row = body.children[i],
      p = lead?.peers.find((x) => x.id === v.id && x.contact >= 0),
      m = raw(v.id, at),
      old = v.age >= oldAfter || !m?.look;
    row.dataset.id = v.id;
    row.classList.toggle("self", v.id === page.selected);
    row.classList.toggle("old", old);
    const full = page.reel.full(v.id);
    cell(row, 0, v.name + (full === page.viewer ? " " + t("live.m.this") : "")).title = full;
    const role = m?.trouble ? "unknown" : as(v);
    cell(row, 1, roleName(role)).className = "role " + role;
    const is = condition(m, page.reel.frame(at).members);
    cell(row, 2, unseen || t("live.is." + is)).className = is === "works" ? "" : "ailing";
    cell(row, 3, m?.look ? v.term : "–");
    const matched = p && p.match > 0; // a new leader does not know how much a silent member has
    cell(row, 4, matched ? p.match : lead === v ? v.last : "–");
    cell(row, 5, matched ? Math.max(0, lead ? lead.last - p.match : 0) : lead === v ? 0 : "–");
    cell(
      row,
      6,
      matched && lead
        ? lead.last > p.match
          ? late(page.reel.behind(at, p.match))
          : t("live.ms", { n: 0 })
        : lead === v
          ? t("live.ms", { n: 0 })
          : "–",
    );
    cell(row, 7, p ? ms(p.contact, words) : "–");
    cell(
      row,
      8,
      m?.look ? ms(Math.max(0, m.age_ms) + ago + at - (page.reel.frame(at)?.at ?? at), words) : "–",
    ).title = m?.trouble ? t("live.trouble." + m.trouble) : "";
    cell(row, 9, m?.client || t("live.unknown"));
  });
  const silent = s.servers.map((v) => raw(v.id, at)).filter((m) => m?.trouble);
  $("hint").textContent = silent
    .map((m) => t("live.silent", { name: m.name || m.id, why: t("live.trouble." + m.trouble) }))
    .join(" ");
}

/** How late a follower is; frames come every 200 ms, and tell no more exactly. @param {number} v ms */
const late = (v) => (v < 300 ? t("live.ms", { n: "<200" }) : ms(v, words));

/** What a frame has of a server. @param {number} id @param {number} at */
const raw = (id, at) => page.reel.frame(at)?.members.find((m) => page.reel.id(m.id) === id);

/** The leader of the newest term that anybody knows to lead, or none. @param {LiveState} s @returns {Server|undefined} */
function leader(s) {
  return s.servers
    .filter((v) => v.role === "leader" && v.up && v.age < oldAfter)
    .sort((a, b) => b.term - a.term)[0];
}

/** What a server is, by a word of role.*. @param {Server} v */
function as(v) {
  return v.age >= oldAfter
    ? "unknown"
    : v.part !== "in"
      ? v.part
      : !v.up
        ? "down"
        : v.learner && v.role === "follower"
          ? "learner"
          : v.role;
}

/** What a role is called where it could be taken for a master's. @param {string} role */
const roleName = (role) => t(role === "leader" ? "live.raftLeader" : "role." + role);

/** How it stands with the selected server. @param {any} f @param {LiveState} state @param {number} at */
function facts(f, state, at) {
  const m = f?.members.find((/** @type {any} */ x) => page.reel.id(x.id) === page.selected),
    l = m?.look,
    s = l?.status;
  const v = state.servers.find((x) => x.id === page.selected);
  $("who").textContent = page.reel.full(page.selected);
  if (!s || !v) {
    $("role").textContent = t("role.unknown");
    $("role").className = "role unknown";
    $("sentence").textContent = m?.trouble ? t("live.trouble." + m.trouble) : "";
    $("facts").replaceChildren();
    $("facts").dataset.key = "";
    return;
  }
  $("role").textContent = roleName(as(v));
  $("role").className = "role " + as(v);
  $("sentence").textContent =
    (v.age >= oldAfter ? t("live.lastKnown", { ago: ms(v.age, words) }) + " " : "") + sentence(s);
  const lists = (/** @type {any[]} */ who) => who.map((x) => x.name).join(", ");
  const heard = s.last_contact_ms < 0 ? t("live.f.unheard") : ms(s.last_contact_ms, words);
  /** @type {[string, string|number][]} */
  const all = [
    ["term", s.term],
    ["leader", s.leader.name || t("live.nobody")],
    ["commit", s.commit],
    ["applied", s.applied + (s.lag > 0 ? " " + t("live.f.behind", { n: s.lag }) : "")],
    ["durable", t("live.f.of", { a: s.persisted, b: s.last_index })],
    ["snapshot", s.snapshot || "–"],
    ["heard", s.role === "leader" ? t("live.f.itself") : heard],
    ["elections", s.elections],
    [
      "timeout",
      t("live.ms", { n: s.election_timeout_ms.join("–") }) +
        (s.auto_timing ? " " + t("live.f.tuned") : ""),
    ],
    ...(s.changing
      ? [
          /** @type {[string, string]} */ ([
            "changing",
            lists(s.changing.old) + " → " + lists(s.changing.new),
          ]),
        ]
      : []),
    ["up", ms(s.uptime_ms, words)],
    [
      "clock",
      Math.abs(m.clock_ms) <= Math.max(2, m.round_trip_us / 1000)
        ? t("live.f.same")
        : t("live.ms", { n: (m.clock_ms > 0 ? "+" : "−") + Math.abs(m.clock_ms) }),
    ],
    ["id", s.id],
    ["cluster", s.cluster],
  ];
  const list = $("facts"),
    key = words.lang + all.map((x) => x[0]).join();
  if (list.dataset.key !== key) {
    list.dataset.key = key;
    list.replaceChildren(
      ...all.flatMap(([k]) => [el("dt", {}, t("live.f." + k)), el("dd", { "data-fact": k })]),
    );
  }
  all.forEach(([, x], i) => cell(list, 2 * i + 1, x));
  $("fault").hidden = !s.fault;
  $("fault").textContent = s.fault || "";
  $("version").textContent = "Veche " + s.version;
}

/** @param {any} s */
function sentence(s) {
  if (s.fault) return t("live.says.fault");
  if (s.removed) return t("live.says.removed");
  if (s.standing === "damaged") return t("live.says.damaged");
  if (s.fetching)
    return t("live.says.fetching", {
      name: s.fetching.from.name,
      part: s.fetching.total > 0 ? Math.floor((100 * s.fetching.bytes) / s.fetching.total) : 0,
    });
  if (s.standing !== "admitted") return t("live.says.fresh");
  if (s.role === "leader") return t(s.confirmed ? "live.says.confirmed" : "live.says.waits");
  if (s.leader.name)
    return t(s.learner ? "live.says.learns" : "live.says.follows", { name: s.leader.name });
  return t("live.says.alone");
}

/** @param {LiveState} s @param {number} at @param {boolean} unheard whether the page lacks news @param {Election[]} won */
function gauges(s, at, unheard, won) {
  const rate = page.reel.rate(at),
    changes = won.filter((e) => e.at > at - 600_000).length,
    first = page.reel.older[0] ?? page.reel.events[0],
    forgot = first?.kind === "started" && first.term > 0 && first.at > at - 600_000; // all have restarted
  $("rate").textContent = unheard ? "–" : rate < 10 ? words.num(rate, 1) : String(Math.round(rate));
  $("churn").textContent = (forgot ? "≥ " : "") + changes;
  $("churn").nextElementSibling.textContent = t(changes === 1 ? "live.churn.one" : "live.churn");
  $("churn").parentElement.classList.toggle("warn", changes > 3);
  const q = unheard ? undefined : quorum(s)[0];
  $("answer").textContent = q ? t("live.f.of", { a: q.answer, b: q.of }) : "–";
  $("answer").parentElement.classList.toggle("warn", !!q && q.answer < q.of);
}

/** How many voters answer and how many are needed: of the newest configuration, both halves of a joint one. @param {LiveState} s */
function quorum(s) {
  const best = s.servers
    .filter((v) => v.voters.length)
    .sort((a, b) => b.term - a.term || b.commit - a.commit)[0];
  if (!best) return [];
  return [best.voters, best.outgoing]
    .filter((g) => g.length)
    .map((ids) => {
      const lost = ids.filter(
        (id) => !s.servers.some((v) => v.id === id && v.up && !v.age && v.standing !== "damaged"),
      );
      return {
        voters: ids,
        of: ids.length,
        answer: ids.length - lost.length,
        need: Math.floor(ids.length / 2) + 1,
        lost,
      };
    });
}

/** @param {Election[]} all */
function elections(all) {
  const list = $("elections");
  const key = words.lang + JSON.stringify(all);
  if (list.dataset.key === key) return;
  list.dataset.key = key;
  $("no-elections").hidden = all.length > 0;
  const focused = list.querySelector(":focus")?.dataset.at;
  list.replaceChildren(
    ...all.map((e) =>
      el(
        "li",
        { tabIndex: 0, "data-at": String(e.at) },
        el("time", {}, wall(e.at)),
        el(
          "p",
          {},
          el("b", {}, t("live.election", { name: page.reel.name(e.node), term: e.term })),
          " " + (e.votes ? t("live.election.votes", { votes: e.votes }) : t("live.election.by")),
          outage(e),
        ),
      ),
    ),
  );
  if (focused) list.querySelector(`[data-at="${focused}"]`)?.focus({ preventScroll: true });
}

/** Says how long an election has taken. If a restart has hidden its start, this page may know more. @param {Election} e */
function outage(e) {
  if (!e.began) return "";
  const saw = (e.vague && page.reel.sawLeader(e.began.at)) || Infinity;
  if (e.began.at - saw > unseenAfter)
    return ", " + t("live.election.most", { took: duration(e.at - saw) });
  const how = { took: duration(e.took), name: page.reel.name(e.began.node) },
    took = t(e.vague ? "live.election.least" : "live.election.how", how);
  return ", " + took + words.because(e.reason);
}

const wall = (/** @type {number} */ at) => dated(page.reel.wall(at), true);

/** @type {Record<string, string>} what an event means for the cluster */
const tones = {};
for (const [tone, kinds] of Object.entries({
  up: "became_leader admitted peer_back repaired caught_up snapshot_installed data_agrees",
  vote: "became_candidate became_pre_candidate vote_granted vote_refused pre_vote_granted pre_vote_refused vote_received pre_vote_received",
  bad: "fault refused_disk leader_gone peer_lost truncated log_full removed damaged disk_stalled timing_differs data_differs outvoted held skipped spoiled gap",
}))
  for (const k of kinds.split(" ")) tones[k] = tone;

/** Lists what happened, in the order of the members' own clocks; what a server does again and again is counted. */
function events() {
  const all = [...page.reel.older, ...page.reel.events],
    every = $("every").checked,
    key = words.lang + every + all.length + "/" + all.at(-1)?.key;
  const list = $("events");
  if (list.dataset.key === key) return;
  list.dataset.key = key;
  /** @type {{e: import("../shared/recording.js").Event, times: number}[]} */
  const told = [];
  /** @type {Map<number, {e: import("../shared/recording.js").Event, times: number}>} */
  const last = new Map();
  for (let k = all.length - 1; k >= 0 && told.length < listed; k--) {
    const e = all[k],
      later = last.get(e.node);
    if (!every && chatter.test(e.kind)) continue;
    if (
      !every &&
      later?.e.kind === e.kind &&
      later.e.peer === e.peer &&
      later.e.reason === e.reason
    ) {
      later.times++;
      continue;
    }
    told.push({ e, times: 1 });
    last.set(e.node, told[told.length - 1]);
  }
  $("none").hidden = told.length > 0;
  /** @type {Map<string|undefined, Element>} */
  const there = new Map([...list.children].map((c) => [c.dataset.key, c]));
  const focused = /** @type {HTMLElement|null} */ (list.querySelector(":focus"));
  list.replaceChildren(
    ...told.map(({ e, times }) => {
      const id = words.lang + e.key + times,
        had = there.get(id);
      if (had) return had;
      const name = (/** @type {number} */ k) => (k ? page.reel.name(k) : t("live.nobody"));
      const text =
        e.kind === "gap"
          ? t(e.text === "-1" ? "live.anew" : "live.gap", { name: name(e.node), n: Number(e.text) })
          : has("event." + e.kind)
            ? say(e, name)
            : e.said;
      return el(
        "li",
        {
          className: tones[e.kind] ?? "",
          tabIndex: -1,
          "data-key": id,
          "data-at": String(e.at),
          title: t("live.clockOf", { name: name(e.node) }),
        },
        el("time", {}, wall(e.at)),
        el("p", {}, text, times > 1 ? el("small", {}, " ×" + times + (e.repeat ? "+" : "")) : ""),
      );
    }),
  );
  if (focused) (focused.isConnected ? focused : list).focus({ preventScroll: true });
}

// ---- what a person does

/** Shows another moment; the newest with -1. @param {number} at */
function seek(at) {
  const { frames, events, end } = page.reel,
    first = Math.min(frames[0]?.at ?? 0, events[0]?.at ?? Infinity);
  page.at = at < 0 || (!page.recording && at >= end) ? -1 : Math.max(first, Math.min(at, end));
  live.reel.pinned = page.at < 0 || page.recording ? -Infinity : page.at;
  show();
}

addTraffic($("cluster"));

async function speak(/** @type {string} */ l) {
  await setLang(l, "live");
  document.documentElement.lang = words.lang;
  localize();
  $("lang").textContent = words.lang === "ru" ? "EN" : "RU";
  $("lang").title = t("live.lang");
  for (const id of ["cluster", "logs", "figure4", "figure5", "matrix"]) $(id).words = words;
  $("filter").placeholder = t("live.leases.filter");
  faults.localize();
  drawTree();
  show();
}

function dress() {
  const chosen = kept.get("theme");
  document.documentElement.dataset.theme = chosen || (dark.matches ? "dark" : "light");
}

function save() {
  const { reel, viewer } = page,
    stamp = reel.wall(present()).toISOString().slice(0, 19).replace(/[:T]/g, "-");
  const url = URL.createObjectURL(
    new Blob(lines(reel, viewer, present()), { type: "application/x-ndjson" }),
  );
  el("a", { href: url, download: "veche-" + stamp + ".jsonl" }).click();
  setTimeout(() => URL.revokeObjectURL(url), 10_000);
}

/** What the tabs that were opened for it may ask for. @type {Map<MessageEventSource, {recording: Blob, at: number}>} */
const handed = new Map();

/** Hands what is known over to the model in a tab of its own, from the minute that is looked at; nothing is put on a disk. */
function hand() {
  for (const tab of handed.keys()) if (/** @type {Window} */ (tab).closed) handed.delete(tab);
  const { reel, viewer } = page,
    from = page.at < 0 ? reel.end - span : page.at;
  const tab = window.open($("model").href + "#recording");
  if (tab)
    handed.set(tab, {
      recording: new Blob(lines(reel, viewer, present())),
      at: reel.wall(from).getTime(),
    });
}

/** Shows a recording, or the live cluster again. @param {Recording|null} recording */
function turnTo(recording) {
  Object.assign(page, { recording, reel: (recording ?? live).reel, view: 0, selected: 0 });
  page.refusal = $("view").dataset.key = $("events").dataset.key = $("elections").dataset.key = "";
  $("events").replaceChildren(); // each reel has its own times
  $("name").textContent = page.viewer = recording?.name ?? live.viewer;
  faults.offer(recording ? "" : live.faults);
  $("figure5").whole();
  seek(recording?.start ?? -1);
}

/** @param {File} file */
async function load(file) {
  try {
    turnTo(await Recording.from(file));
  } catch (e) {
    const key = /** @type {Error} */ (e).message;
    page.refusal = has(key) ? key : "live.rec.notOne";
    clearTimeout(page.refusing);
    page.refusing = window.setTimeout(() => ((page.refusal = ""), show()), refusedFor);
    show();
  }
}

/** What the badge does: it pauses the page, goes back to the present, or closes a recording. */
function toggle() {
  if (alone && !page.recording) return $("file").click();
  if (page.recording) return live.reel.frames.length ? turnTo(null) : location.reload();
  seek(page.at < 0 ? page.reel.end - 1 : -1);
}

const faults = new Faults(
  $("faults"),
  () => page.state,
  () => page.selected,
  (id) => page.reel.full(id),
);

function listen() {
  $("figure5").clock = (/** @type {number} */ at) => timeOfDay(page.reel.wall(at));
  $("badge").onclick = toggle;
  $("view").onchange = () => {
    page.view = Number($("view").value);
    show();
  };
  $("lang").onclick = () => {
    const l = words.lang === "ru" ? "en" : "ru";
    kept.set("lang", l);
    speak(l);
  };
  $("theme").onclick = () => {
    kept.set("theme", document.documentElement.dataset.theme === "dark" ? "light" : "dark");
    dress();
  };
  $("save").onclick = save;
  $("hand").onclick = hand;
  addEventListener("message", (e) => {
    const it =
      e.origin === location.origin &&
      e.data === "veche-recording" &&
      e.source &&
      handed.get(e.source);
    if (it) e.source.postMessage(it, { targetOrigin: e.origin });
  });
  build().then((id) => ($("hand").hidden = !id)); // without the model there is nobody to hand it to
  $("every").onchange = events;
  $("load").onclick = () => $("file").click();
  document.addEventListener("dragover", (e) => e.preventDefault());
  document.addEventListener("drop", (e) => {
    e.preventDefault();
    const f = e.dataTransfer?.files[0];
    if (f) load(f);
  });
  $("file").onchange = () => {
    const f = $("file").files[0];
    if (f) load(f);
    $("file").value = ""; // so that the same file can be chosen again
  };
  $("filter").oninput = show;
  new ResizeObserver(() =>
    document.documentElement.style.setProperty("--bar", $("bar").offsetHeight + "px"),
  ).observe($("bar"));
  dark.addEventListener("change", dress);
  document.addEventListener("pick", (e) => {
    page.selected = /** @type {CustomEvent} */ (e).detail.server;
    show();
  });
  document.addEventListener("seek", (e) => seek(/** @type {CustomEvent} */ (e).detail.at));
  document.addEventListener("act", (e) =>
    faults.act(/** @type {CustomEvent} */ (e).detail.command),
  );
  $("members").onclick = (/** @type {MouseEvent} */ e) => {
    const id = Number(/** @type {HTMLElement} */ (e.target).closest("tr")?.dataset.id);
    if (id) {
      page.selected = id;
      show();
    }
  };
  for (const id of ["elections", "events"])
    $(id).onclick = (/** @type {MouseEvent} */ e) => {
      const at = Number(/** @type {HTMLElement} */ (e.target).closest("li")?.dataset.at);
      if (at > 0) seek(Math.min(page.reel.after(at), page.reel.end - (page.recording ? 0 : 1)));
    };
  $("events").onkeydown = (/** @type {KeyboardEvent} */ e) => {
    const way = { ArrowDown: 1, ArrowUp: -1 }[e.key],
      all = [...$("events").children];
    if (!way) return;
    all[Math.max(0, all.indexOf(e.target) + way)]?.focus();
    e.preventDefault();
  };
  document.addEventListener("keydown", (e) => {
    if (e.key === "Enter")
      /** @type {HTMLElement|null} */ (
        /** @type {HTMLElement} */ (e.target).closest("li[tabindex], tr[tabindex]")
      )?.click();
    if (
      /** @type {HTMLElement} */ (e.target).closest(
        "input, select, textarea, .scroll, #p-tree, v-cluster, v-figure5",
      ) ||
      e.ctrlKey ||
      e.metaKey ||
      e.altKey
    )
      return;
    if (e.key !== "ArrowLeft" && e.key !== "ArrowRight") return; // the other keys scroll
    seek(Math.max(0, moment() + (e.key === "ArrowLeft" ? -1000 : 1000)));
    e.preventDefault();
  });
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden) show();
  });
}

/** Follows the cluster through the server whose page this is. */
function follow() {
  const source = new EventSource("cluster");
  const data = (/** @type {Event} */ e) => JSON.parse(/** @type {MessageEvent} */ (e).data);
  source.addEventListener("hello", (e) => {
    const h = data(e);
    Object.assign(live, { viewer: h.viewer, faults: h.faults });
    page.zero = Infinity;
    if (page.recording) return;
    $("name").textContent = page.viewer = h.viewer;
    faults.offer(h.faults);
  });
  source.onerror = () => {
    if (source.readyState === EventSource.CLOSED) setTimeout(follow, 3000);
  }; // refused: too many pages look
  source.addEventListener("events", (e) => live.reel.tell(data(e)));
  source.addEventListener("frame", (e) => {
    const newest = live.reel.frames.at(-1);
    live.reel.add(data(e));
    if (live.reel.frames.at(-1) === newest) return;
    page.zero = Math.min(page.zero + 0.2, performance.now() - live.reel.end); // two clocks drift apart by less than 0.2 ms between two frames
    page.made = page.zero + live.reel.end;
    page.quiet = 0;
    page.fresh = true;
  });
}

/** Draws the newest frame, however many have come meanwhile, and lets the ring move between two. */
function tick() {
  const now = performance.now();
  if (page.at < 0 && !page.recording) {
    if (page.fresh) show();
    else if (page.state && !still.matches && now - page.drawn >= stroke) {
      page.drawn = now;
      draw((page.state = page.reel.state(moment(), page.view)));
    }
  }
  requestAnimationFrame(tick);
}

/** Lets ages grow while no frame is drawn. Unlike tick, it also runs in a hidden tab, whose title can be seen. */
function age() {
  const now = performance.now();
  page.quiet += Math.min(now - page.ticked, document.hidden ? 1000 : agesEvery + 50);
  page.ticked = now;
  if (page.state && !page.recording && now - page.shown >= 2 * agesEvery) show();
}

dress();
listen();
listenToTree();
await speak(kept.get("lang") || (navigator.language.startsWith("ru") ? "ru" : "en"));
if (alone) {
  $("own").hidden = true;
  $("model").href = "./";
} else follow();
setInterval(age, agesEvery);
requestAnimationFrame(tick);
