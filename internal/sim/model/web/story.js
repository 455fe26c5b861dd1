// What is told: the texts of the scenes, the line that tells the beat and what may be
// tried at it, and the list of what happened.

import { json } from "../../web/shared/files.js";
import * as words from "../../web/shared/words.js";
import { $, el, clock, span } from "../../web/shared/dom.js";
import { chief } from "./run.js";

const { t, has } = words;

/** The texts of a scene. They are true only of its own run.
 * @typedef {{title: string, about: string, beats: Record<string, string>, notes: Record<string, string>, tries: Record<string, string>, spread?: string}} Telling */

/** Times slow enough to watch. */
export const eyes = ["election 150ms 300ms", "heartbeat 50ms", "wire 10ms 15ms", "fast off"];

/** @type {Map<string, Promise<Telling>>} */
const tellings = new Map();

/** The texts of a scene in the language that is spoken; its id where there are none. @param {string} id @returns {Promise<Telling>} */
export function telling(id) {
  const key = id + "." + words.lang;
  let p = tellings.get(key);
  if (!p) {
    const none = {
      title: has("scene." + id) ? t("scene." + id) : id,
      about: "",
      beats: {},
      notes: {},
      tries: {},
    };
    p = (
      id === "free" ? Promise.resolve({}) : json("model/scenes/" + key + ".json").catch(() => ({}))
    ).then((x) => ({ ...none, ...x }));
    tellings.set(key, p);
  }
  return p;
}

/** @typedef {import("../../web/shared/types.js").State} State */

/** The kinds of happenings that the line tells in a run without captions. */
const notable =
  /^(became_|committed|truncated|crashed|power_cut|paused|started|stopped|done|refused)/;

export class Line {
  /** @param {import("./model.js").Model} m */
  constructor(m) {
    this.m = m;
    this.said = ""; // what the line shows
    this.told = 0; // how often it was written
  }

  /** Nothing goes on: that is not broken, but it is worth saying. @param {State} s */
  #gauge(s) {
    const parts = [];
    if (s.leaderless > 0 && s.now > s.leaderless)
      parts.push(t("ui.leaderless", { d: span(s.leaderless) }));
    if (s.stuck > 300) parts.push(t("ui.stuck", { d: span(s.stuck) }));
    const lead = chief(s) ?? s.servers.find((v) => v.up && v.outgoing.length),
      names = (/** @type {number[]} */ ids) => ids.map((id) => "S" + id).join(" ");
    if (lead?.outgoing.length)
      parts.push(t("ui.joint", { old: names(lead.outgoing), next: names(lead.voters) }));
    const text = parts.join(" · "),
      gauge = $("gauge");
    if (text === gauge.textContent) return;
    gauge.hidden = !text;
    gauge.classList.toggle("joint", Boolean(lead?.outgoing.length)); // the simple view shows that too
    gauge.textContent = text;
  }

  /** The line that tells the beat. @param {State} s */
  show(s) {
    this.#gauge(s);
    const b = this.m.run.branch,
      text = this.#text(s, b);
    if ($("beat-text").textContent !== text) $("beat-text").textContent = text;
    const key = [
      this.m.presenter && text,
      s.beat,
      s.left,
      s.ended,
      s.failed,
      b.id,
      b.actions.length,
      words.lang,
      this.m.link.scene,
    ].join("|");
    if (key === this.said) return;
    this.said = key;
    this.told++;
    const beats = this.m.info?.beats ?? [];
    const n = beats.indexOf(s.beat) + 1;
    const free = this.m.link.scene === "free";
    $("beat-count").textContent = beats.length ? n + " / " + beats.length : "";
    this.m.panels.look(s.look);
    this.#tries(s, b);
    $("scene-title").textContent = free ? t("ui.free") : this.m.telling.title;
    document.title = (free ? t("ui.free") : this.m.telling.title) + " · Raft";
    this.m.presenter?.tell({
      lang: words.lang,
      title: this.m.telling.title,
      count: n + " / " + beats.length,
      text,
      note: (this.m.own() && this.m.telling.notes[s.beat]) || "",
      next: this.m.caption(beats[n]) ?? "",
    });
  }

  /** Returns the scene's caption in its own run, and otherwise what really happens. @param {State} s @param {Branch} b */
  #text(s, b) {
    const { m } = this,
      free = m.link.scene === "free";
    if (m.own() && !free && !s.failed) return m.caption(s.beat) ?? m.telling.about;
    const what = b.actions
      .slice(b.own)
      .slice(-2)
      .map((a) => words.command(a.command));
    const why = free ? "ui.free.hint" : s.failed ? "ui.failed" : s.left ? "ui.left" : "ui.other";
    const meanings = [...new Set(s.broken.map((x) => words.meaning(x.promise)))].join("; ");
    const task = m.link.scene === "challenge",
      harmless = !free && s.without.length && !meanings && (s.ended || s.failed);
    return [
      t(task ? "ui.task" : why, { what: what.join("; ") }),
      ...(!free && !s.failed && !m.info?.beside.length ? this.#facts(s, b) : []),
      ...(harmless ? [t("ui.unbroken")] : []),
      ...(meanings ? [t("say.broken", { text: meanings }) + "."] : []),
    ].join(" ");
  }

  /** Returns who leads and, in a pause, what has happened last. @param {State} s @param {Branch} b */
  #facts(s, b) {
    const last = b.happenings.findLast((h) => h.n < this.m.run.heard && notable.test(h.kind)),
      leads = s.servers
        .filter((v) => v.up && v.role === "leader")
        .map((v) => t("ui.facts.leads", { name: v.name, term: v.term })),
      voters = (chief(s) ?? s.servers.find((v) => v.up))?.voters ?? [],
      n = s.servers.filter((v) => v.up && !v.paused && voters.includes(v.id)).length;
    return [
      ...(leads.length ? leads : [t("ui.facts.nobody")]),
      ...(n && 2 * n <= voters.length ? [t("ui.facts.few", { n, of: voters.length })] : []),
      ...(last && !this.m.playing ? [t("ui.facts.last", { text: this.m.tell(last) })] : []),
    ];
  }

  /** What may be tried at this beat. @param {State} s @param {Branch} b */
  #tries(s, b) {
    const kids = [];
    if (b.parent)
      kids.push(
        el(
          "button",
          { click: () => this.m.take(/** @type {Branch} */ (b.parent), false) },
          "↩ " + t("ui.branch.back"),
        ),
        el("button", { click: () => this.m.compare() }, t("ui.branch.compare")),
      );
    else if (s.failed || (this.m.info && !this.m.own()))
      kids.push(el("button", { click: () => this.m.asTold() }, "↩ " + t("ui.failed.back")));
    else {
      for (const x of this.m.info?.tries ?? []) {
        if (x.beat !== s.beat) continue;
        const e = el(
          "button",
          {
            click: () => {
              this.m.act(x.do);
              if (!this.m.playing) this.m.play();
            },
            mouseenter: () => this.#whatIf(e, x.do),
            focus: () => this.#whatIf(e, x.do),
            mouseleave: () => this.#unshadow(),
            blur: () => this.#unshadow(),
          },
          "↳ " + (this.m.telling.tries[x.id] ?? x.do.join(", ")),
        );
        kids.push(e);
      }
    }
    if (this.m.link.scene === "challenge")
      kids.push(el("button", { click: () => this.m.lab() }, t("ui.lab")));
    const { spread } = this.m.telling;
    if (spread) kids.push(el("button", { click: () => this.m.find(true) }, spread));
    $("tries").replaceChildren(...kids);
    if (s.ended && !s.left && !b.parent && !this.m.run.refuse) this.#end(this.told);
  }

  /** The story is over: what now? @param {number} told */
  async #end(told) {
    const parts = await this.m.ending();
    if (told === this.told) $("tries").append(...parts);
  }

  /** Shows what would come of it. @param {HTMLElement} e @param {string[]} lines */
  async #whatIf(e, lines) {
    const [menu, second] = await Promise.all([import("./menu.js"), this.m.aside()]);
    if (this.m.playing || (e !== document.activeElement && !e.matches(":hover"))) return;
    const o = second.ghost(lines);
    e.title = menu.outcome(o, this.m.state.now).join("\n");
    this.m.shadow = o.error ? null : o.state;
    this.m.soon();
  }

  #unshadow() {
    this.m.shadow = null;
    this.m.soon();
  }
}

/** @typedef {import("../../web/shared/types.js").Happening} Happening */
/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Branch} Branch */

const shownMax = 400; // lines; older ones are on the time line

/** What is told by something else already. */
const minor = new Set([
  "vote_received",
  "pre_vote_received",
  "config_committed",
  "resumed",
  "crashed",
  "power_cut",
  "wiped",
  "paused",
]);

/** The list of what happened. */
export class Story {
  /**
   * @param {HTMLElement} list
   * @param {(h: Happening) => void} seek
   * @param {(h: Happening) => string} tell
   */
  constructor(list, seek, tell) {
    this.list = list;
    this.tell = tell;
    /** @type {{h: Happening, e: HTMLElement}[]} */
    this.lines = [];
    this.at = 0;
    /** @type {Branch|null} */
    this.branch = null;
    this.parts = -1;
    /** @type {HTMLElement|null} */
    this.current = null;
    list.addEventListener("click", (e) => {
      const line = this.lines.find(
        (l) => l.e === /** @type {HTMLElement} */ (e.target).closest("li"),
      );
      if (line) seek(line.h);
    });
    list.addEventListener("keydown", (e) => {
      const way = { ArrowDown: 1, ArrowUp: -1 }[e.key];
      if (!way) return;
      e.preventDefault();
      const i = this.lines.findIndex((l) => l.e === this.current);
      const to = this.lines[i + way];
      if (to) seek(to.h);
    });
  }

  /** Begins anew, for another branch or language. */
  clear() {
    this.branch = null;
  }

  /**
   * @param {Branch} branch
   * @param {number} heard how many have come to pass
   * @param {Branch|null} beside another branch: the first difference is marked
   * @param {number} parts where that is, or -1
   */
  show(branch, heard, beside, parts) {
    if (branch !== this.branch || parts !== this.parts) {
      this.branch = branch;
      this.parts = parts;
      this.lines = [];
      this.list.replaceChildren();
      this.at = Math.max(0, branch.happenings.length - shownMax);
    }
    for (; this.at < branch.happenings.length; this.at++)
      this.#add(branch.happenings[this.at], parts, beside);
    while (this.lines.length > shownMax) this.lines.shift()?.e.remove();
    const past = this.lines.filter((l) => l.h.n < heard),
      term = Math.max(0, ...past.map((l) => (l.h.kind === "became_candidate" ? l.h.term : 0)));
    for (const l of this.lines) {
      l.e.classList.toggle("later", l.h.n >= heard);
      l.e.classList.toggle("earlier", l.h.term < term);
    }
    const current = past.findLast((l) => l.e.offsetParent)?.e ?? null; // the simple view hides most
    if (current === this.current) return;
    this.current?.removeAttribute("aria-current");
    current?.setAttribute("aria-current", "true");
    this.current = current;
    if (current) {
      const box = this.list.getBoundingClientRect();
      const r = current.getBoundingClientRect();
      if (r.bottom > box.bottom) this.list.scrollTop += r.bottom - box.bottom + 4;
      else if (r.top < box.top) this.list.scrollTop += r.top - box.top - 4;
    }
  }

  /** @param {Happening} h @param {number} parts @param {Branch|null} beside */
  #add(h, parts, beside) {
    const first = parts >= 0 && h.n >= parts && !((this.lines.at(-1)?.h.n ?? -1) >= parts);
    const stage = h.scripted && /^(hold|drop|double|release)\b/.test(h.text) ? "stage" : "";
    if (
      h.kind === "config_appended" &&
      this.lines.some((l) => l.h.kind === h.kind && l.h.index === h.index)
    )
      return; // each server says so
    if (
      minor.has(h.kind) ||
      (h.scripted && /^(draw|pass|logs)\b/.test(h.text)) ||
      (h.what === "did" && /^(put|get|delete)\b/.test(h.text))
    )
      return;
    const text = this.tell(h);
    const e = el(
      "li",
      { className: [h.what, h.kind, stage, first ? "parts" : ""].join(" ") },
      el("span", { className: "at" }, clock(h.at)),
      el("span", {}, text),
    );
    if (first && beside) {
      const other = beside.happenings[parts];
      e.lastChild.append(
        el(
          "span",
          { className: "else" },
          " — " + t("ui.beside", { text: other ? this.tell(other) : t("ui.nothing") }),
        ),
      );
    }
    this.lines.push({ h, e });
    this.list.append(e);
  }
}
