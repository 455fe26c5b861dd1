// What the dashboard says before all else: whether it shows the present, and what stops the cluster.

import { $, el } from "../shared/dom.js";
import { ms } from "./matrix.js";
import { oldAfter } from "../shared/recording.js";
import { dated } from "../shared/times.js";
import * as words from "../shared/words.js";

const { t } = words;

/** @typedef {import("../shared/recording.js").LiveState} LiveState */
/** @typedef {{of: number, answer: number, need: number, lost: number[]}} Quorum */

/**
 * How the shown moment relates to the present. Times are in ms.
 * @typedef {Object} Standpoint
 * @property {"alone"|"wait"|"rec"|"past"|"late"|"lost"|"live"} as
 * @property {string} viewer the server through which the cluster is seen
 * @property {Date} when the shown moment
 * @property {number} ago since that moment, while the page is paused
 * @property {number} old the age of the newest frame
 * @property {number} unheard the same if the server has fallen silent, and otherwise 0
 * @property {number} silent for how long nothing had been heard at the shown moment, or 0; Infinity before the first frame
 * @property {boolean} cut whether a recording lacks its end
 */

const seconds = (/** @type {number} */ v) => ms(v < 1000 ? v : Math.floor(v / 1000) * 1000, words);

/** @param {Standpoint} p */
export function showBadge(p) {
  const b = $("badge"),
    text = t("live.badge." + p.as, {
      name: p.viewer,
      ago: p.as === "past" ? seconds(p.ago) : ms(p.old, words),
    });
  b.dataset.as = { alone: "wait", late: "lost" }[/** @type {string} */ (p.as)] ?? p.as;
  b.title = p.as === "live" ? t("live.badge.tip") : "";
  if (b.textContent !== text) b.textContent = text;
}

/** Names the tab. It claims a role only while that is current. @param {Standpoint} p @param {string} name @param {string} role */
export function showTitle(p, name, role) {
  const state = p.unheard ? "lost" : p.as;
  document.title = `${name} · ${state === "live" ? role : t("live.title." + state)} · Veche`;
}

/** Returns a verdict that cannot be taken for the present one. @param {Standpoint} p @param {import("./health.js").Health} h */
export function dateHealth(p, h) {
  if (p.as !== "past" && p.as !== "rec") return h;
  const title = t("live.health." + p.as, { ago: seconds(p.ago), when: dated(p.when) });
  const then = h.level === "unknown" ? h.title : t("live.health.then", { title: h.title });
  return { ...h, level: /** @type {const} */ ("unknown"), title, summary: then + " " + h.summary };
}

/**
 * @param {Standpoint} p
 * @param {string[][]} troubles of the shown moment, each a sentence and its advice
 * @param {string} refusal why a file was not opened, or ""
 */
export function showBanner(p, troubles, refusal) {
  const earlier = p.as === "past" || p.as === "rec",
    mute = p.unheard || (earlier ? 0 : p.silent),
    last = p.silent < Infinity ? t("live.unseen.last", { ago: seconds(p.silent) }) : "",
    says = [
      ...(p.as === "rec" ? [[t("live.rec"), t("live.rec.noBranch")]] : []),
      ...(p.cut ? [[t("live.rec.cut"), t("live.rec.cut.do")]] : []),
      ...(mute
        ? [[t("live.mute", { ago: seconds(mute) }), t("live.mute.do", { name: p.viewer })]]
        : []),
      ...(!p.silent ? troubles : earlier ? [[t("live.unseen"), t("live.unseen.do"), last]] : []),
      ...(refusal ? [[t(refusal)]] : []),
    ];
  document.body.classList.toggle("silent", mute > 0 || p.silent > 0);
  const key = says.flat().join("\n"),
    box = $("banner");
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  box.hidden = !says.length;
  box.replaceChildren(
    ...says.map(([first, ...rest]) =>
      el("p", {}, el("strong", {}, first), ...rest.map((x) => " " + x)),
    ),
  );
}

/**
 * Returns what is wrong with the cluster, by what its members say.
 * @param {import("../shared/recording.js").Reel} reel @param {LiveState} s @param {Quorum[]} quorums
 */
export function troubles(reel, s, quorums) {
  /** @type {string[][]} */
  const says = [];
  const names = (/** @type {number[]} */ ids) => ids.map((id) => reel.name(id)).join(", ");
  const lost = s.leaderless > oldAfter; // who is not reached from here may still be led, and lead
  const outage = lost ? reel.outage(s.now) : undefined,
    when = outage?.began && dated(reel.wall(outage.began.at)),
    since = when ? [t(outage?.vague ? "live.since.vague" : "live.since", { when })] : [];
  for (const q of quorums)
    if (lost && q.answer < q.need)
      says.push([
        t("live.quorum", { a: q.answer, b: q.of, need: q.need }),
        ...since,
        t("live.quorum.do", { lost: names(q.lost), n: q.need - q.answer }),
        t("live.quorum.last"),
      ]);
  const leaders = s.servers
    .filter((v) => v.role === "leader" && v.up && !v.age)
    .sort((a, b) => a.term - b.term);
  if (leaders.length > 1) {
    const same = new Set(leaders.map((v) => v.term)).size < leaders.length;
    says.push([
      t("live.leaders", {
        list: leaders.map((v) => t("live.leaders.one", { name: v.name, term: v.term })).join(", "),
      }),
      t(same ? "live.leaders.same" : "live.leaders.safe", {
        term: leaders[leaders.length - 1].term,
      }),
    ]);
  }
  for (const d of reel.differences(s.now))
    says.push(
      d.from.name
        ? [
            t("live.differs.two", { name: d.member.name, from: d.from.name, index: d.index }),
            t("live.differs.two.do"),
          ]
        : [t("live.differs", { name: d.member.name, index: d.index }), t("live.differs.do")],
    );
  const ago = seconds(Math.max(s.leaderless, outage?.took ?? 0));
  if (!says.length && lost)
    says.push([t("live.leaderless", { ago }), ...since, t("live.leaderless.do")]);
  return says;
}
