// The masters of the applications' elections on the dashboard: who rules, since when,
// and why that changed. Names and values are users' text, and never become markup.

import { $, cell, el } from "../shared/dom.js";
import { dated, duration } from "../shared/times.js";
import { has, lang, t } from "../shared/words.js";

/** A lock or an election; older recordings have no value, token and next.
 * @typedef {{name: string, lease: string, waiting: number, value?: string, token?: string, next?: string[],
 *   master?: boolean, since_ms?: number, ended?: Change}} Queue */

/** A time without a leader, which ends at a Unix time. @typedef {{until: number, took: number}} Outage */

/** The text of the filter. */
const filter = () => $("filter").value.trim().toLowerCase();

/** Reports whether one of the names matches the filter. @param {(string|undefined)[]} names */
const matches = (names) => names.some((x) => x?.toLowerCase().includes(filter()));

/** @typedef {{leases?: number, queues?: Queue[], queues_cut?: boolean, vacant?: Change[], vacant_cut?: boolean}} Held */

/** Returns the last changes of the elections that have no master. @param {Held} [look] */
export const vacancies = (look) =>
  (look?.vacant ?? []).filter((c) => !look?.queues?.some((q) => q.name === c.election));

/** A date, which may be only an upper bound. @param {number} [ms] @param {boolean} [before] */
const date = (ms, before) =>
  !ms ? "" : before ? t("live.before", { when: dated(new Date(ms)) }) : dated(new Date(ms));

/**
 * Shows what clients hold by their leases.
 * @param {Held|undefined} look of the best informed member
 * @param {boolean} led whether the cluster serves, and that look is current
 * @param {Outage[]} outages
 */
export function showMasters(look, led, outages) {
  const queues = look?.queues ?? [],
    vacant = (/** @type {boolean} */ unplanned) =>
      vacancies(look)
        .filter((c) => !!c.unplanned === unplanned)
        .map((c) => ({ name: c.election, lease: "", waiting: 0, since_ms: c.at_ms, ended: c }));
  /** @type {Queue[]} */
  const known = [...vacant(true), ...queues, ...vacant(false)],
    wanted = filter(),
    master = (/** @type {Queue} */ q) => (queues.includes(q) ? q.value : t("live.leases.vacant")),
    all = known.filter((q) => matches([q.name, master(q), ...(q.next ?? [])])),
    body = $("queues");
  $("p-leases").hidden = look?.leases === undefined; // older recordings have none
  if (look?.leases === undefined) return;
  body.classList.toggle("stale", !led);
  $("filter").hidden = known.length < 2 && !wanted;
  $("queues-note").textContent = [
    !known.length ? t("live.leases.none") : !all.length ? t("live.leases.unmatched") : "",
    look.queues_cut && wanted ? t("live.leases.oldest", { n: queues.length }) : "",
    look.vacant_cut ? t("live.leases.vacant.cut", { n: look.vacant?.length ?? 0 }) : "",
    known.length && !led ? t("live.leases.stale") : "",
  ]
    .join(" ")
    .trim();
  $("leased").textContent =
    t("live.leases.n", { n: look.leases }) + (look.queues_cut ? " " + t("live.leases.cut") : "");
  let k = 0;
  /** Fills the next row. @param {string} kind @param {(string|number)[]} texts */
  const add = (kind, texts) => {
    const row = body.children[k++] ?? body.appendChild(el("tr"));
    if (row.childElementCount !== texts.length)
      row.replaceChildren(...(texts.length > 1 ? columns() : [el("td", { colSpan: 7 })]));
    row.className = kind;
    texts.forEach((x, i) => cell(row, i, x));
  };
  for (const q of all) {
    const since = date(q.since_ms, !queues.includes(q) && q.ended?.before),
      holder = [q.name, master(q) ?? "", since, q.token ?? "", q.lease];
    add(led && q.master ? "rules" : "", [...holder, q.waiting, successors(q)]);
    const why = q.ended && date(q.ended.at_ms, q.ended.before) + " " + cause(q.ended, outages);
    if (why) add(q.ended?.unplanned ? "why bad" : "why", [why]);
  }
  while (body.childElementCount > k) body.lastElementChild.remove();
}

const columns = () => ["", "", "", "n", "", "n", ""].map((className) => el("td", { className }));

/** The values of those that wait, oldest first; the keys of a lock have none. @param {Queue} q */
function successors(q) {
  const shown = (q.next ?? []).slice(0, q.waiting).map((value) => value || "–");
  return (shown.length && q.waiting > shown.length ? [...shown, "…"] : shown).join(", ");
}

/** The beginning of a term, which has a token; the end of one, which has a reason; or both.
 * @typedef {{at_ms: number, election: string, to: string, token?: string,
 *   from: string, reason?: string, detail?: string, unplanned?: boolean, ttl_ms?: number, before?: boolean}} Change */

/** Lists the last changes of master that match the filter. @param {Change[]} known the newest first @param {Outage[]} outages */
export function showMasterChanges(known, outages) {
  const list = $("changes"),
    all = known.filter((c) => matches([c.election, c.from, c.to])),
    key = lang + JSON.stringify([all, outages]);
  if (list.dataset.key === key) return;
  list.dataset.key = key;
  $("master-history").hidden = !all.length;
  list.replaceChildren(
    ...all.map((c) =>
      el(
        "li",
        { className: c.unplanned ? "bad" : "" },
        el("time", {}, date(c.at_ms, c.before)),
        el("p", {}, el("b", {}, outcome(c)), c.reason ? " " + cause(c, outages) : ""),
      ),
    ),
  );
}

/** @param {Change} c */
const outcome = (c) =>
  c.token
    ? t("live.change.began", { election: c.election, name: c.to || "–", token: c.token })
    : t("live.change.vacant", { election: c.election });

/** A shorter time without a leader is an ordinary election, in ms. */
const outageMin = 900;

/** A later release may have more reasons. @param {Change} c @param {Outage[]} outages */
function cause(c, outages) {
  const kind = has("live.ended." + c.reason) ? t("live.ended." + c.reason) : String(c.reason);
  let why = c.detail ? `${kind} (${c.detail})` : kind;
  // A term is dated by its last renewal, or by the end of the lease that the new leader has granted anew.
  const near = (c.ttl_ms ?? 0) + 1000,
    outage = outages.find(
      (o) => o.took > outageMin && c.at_ms > o.until - o.took - near && c.at_ms < o.until + near,
    );
  if (outage && (c.reason === "lost" || c.reason === "stalled"))
    why = t("live.ended.outage", { took: duration(outage.took), until: date(outage.until) });
  return t("live.change.ended", { name: c.from || "–", why });
}
