// The health of a cluster, decided from what its members report. This file draws nothing.

import { t, has } from "../shared/words.js";
import { vacancies } from "./masters.js";

/** @typedef {import("../shared/recording.js").LiveState} LiveState */
/** @typedef {import("../shared/recording.js").Reel} Reel */
/** @typedef {{id: string, name: string}} Named */
/** @typedef {{name: string, used: number, max: number, member: Named, full?: boolean, cramped?: boolean}} Limit */
/** @typedef {{member: Named, cause: string, waited_ms: number}} Wait work that has waited too long */
/**
 * The fields of /status that the console reads. Older members and recordings lack the optional ones.
 * @typedef {{role: string, standing: string, term: number, applied: number, leader: Named,
 *   removed?: boolean, fault?: string, held?: number, paused?: boolean, no_space?: boolean,
 *   fetching?: object, loading?: object, warnings?: string[], limits?: Limit[], no_space_cause?: string,
 *   confirmed?: boolean, witness?: {holder: string, cover_ms: number},
 *   progress?: {findings: Wait[], away: boolean, blocked: boolean},
 *   lacking?: {member: Named}[], values?: {damaged: number, lost: number, awaited?: string}}} Status
 */
/** @typedef {{id: string, name: string, trouble?: string, look?: {status: Status} & import("./masters.js").Held}} Member a member in a frame */
/** @typedef {"good"|"warn"|"bad"|"unknown"} Level */
/** @typedef {{level: Level, text: string, advice?: string}} Finding */
/** @typedef {{level: Level, title: string, summary: string, findings: Finding[]}} Health */

/** The part of a limit from which the console warns. */
const nearlyFull = 0.9;

/** The conditions in which a voter counts towards a majority. */
const working = new Set(["works", "repairs"]);

/** Returns the status of a member, if the member answers. @param {Member} m */
const current = (m) => (m.trouble ? undefined : m.look?.status);

/**
 * Returns the member whose view of the store is the newest: the leader, if one answers.
 * @template {Member} M
 * @param {M[]} members
 * @returns {M|undefined}
 */
export function bestInformed(members) {
  /** @param {Member} m */
  const rank = (m) => {
    const s = current(m);
    return !s ? 0 : s.paused || s.fault ? 1 : s.role === "leader" ? 3 + s.term : 2;
  };
  /** @param {Member} m */
  const applied = (m) => m.look?.status.applied ?? 0;
  return members
    .filter((m) => m.look)
    .sort((a, b) => rank(b) - rank(a) || applied(b) - applied(a))[0];
}

/**
 * Reports whether a member knows the present masters: it works as Raft's leader of the newest
 * term, and its cluster holds its witness if it has one.
 * @param {Member|undefined} m
 * @param {Member[]} members all of the frame
 */
export function knowsMasters(m, members) {
  if (!m) return false;
  const s = current(m);
  if (s?.role !== "leader" || !s.confirmed || s.paused || s.fault || waitOf(m, members))
    return false;
  if (s.witness?.holder && !s.witness.cover_ms) return false;
  return !members.some((x) => (current(x)?.term ?? 0) > s.term);
}

/**
 * Returns why a member makes no progress. If it does not answer, the others may know.
 * @param {Member} m
 * @param {Member[]} members all of the frame
 * @returns {Wait|undefined}
 */
const waitOf = (m, members) =>
  (current(m) ? [m] : members)
    .flatMap((x) => current(x)?.progress?.findings ?? [])
    .find((wait) => wait.member.id === m.id);

/**
 * Returns the condition of a member, as the last word of the texts live.is.* and live.why.*.
 * The reasons for "stuck" and "late" are live.cause.* instead.
 * @param {Member} m
 * @param {Member[]} members all of the frame
 * @returns {string}
 */
export function condition(m, members) {
  const s = current(m);
  if (!s) return m.trouble ? "silent" : "awaited";
  if (s.fault) return "halted";
  if (s.removed) return "removed";
  if (s.held) return "held";
  if (s.paused || bestInformed(members)?.look?.status.lacking?.some((r) => r.member.id === m.id))
    return s.values?.damaged ? "blocked" : "paused";
  const wait = waitOf(m, members);
  if (wait && wait.cause !== "behind" && wait.cause !== "slow") return "stuck";
  if (s.standing === "damaged") return "damaged";
  if (s.standing !== "admitted") return "fresh";
  if (s.fetching || s.loading) return "behind";
  if (wait) return "late";
  if (!s.leader?.name && members.some((x) => current(x)?.role === "leader")) return "apart";
  return s.values?.damaged ? "repairs" : "works";
}

/** Returns how close the store is to a limit. @param {Limit} limit @returns {Level} */
export const fullness = (limit) =>
  limit.full ? "bad" : limit.used >= nearlyFull * limit.max ? "warn" : "good";

/** Returns the name of a limit in the page's language. @param {Limit} limit */
export const limitName = (limit) =>
  has("live.limit." + limit.name) ? t("live.limit." + limit.name) : limit.name;

/** Returns the health of a cluster of which the page has no current data. @returns {Health} */
export const unknownHealth = () => ({
  level: "unknown",
  title: t("live.health.unknown"),
  summary: t("live.health.unknown.why"),
  findings: [],
});

/**
 * Returns the health of the cluster. It is good only if there is no finding at all.
 * @param {Reel} reel
 * @param {LiveState} state as each member reports itself
 * @param {{of: number, need: number, voters: number[]}[]} quorums two while the voters change
 * @param {boolean} unled whether no member has known a leader for longer than an election takes
 * @returns {Health}
 */
export function health(reel, state, quorums, unled) {
  /** @type {Member[]} */
  const members = reel.frame(state.now).members.toSorted((a, b) => reel.id(a.id) - reel.id(b.id)),
    reports = members.flatMap((m) => current(m) ?? []);
  if (!members.some((m) => m.look) || !quorums.length) return unknownHealth();
  const works = new Set(
    members.filter((m) => working.has(condition(m, members))).map((m) => reel.id(m.id)),
  );
  const [weakest] = quorums
    .map((q) => ({ ...q, work: q.voters.filter((id) => works.has(id)).length }))
    .sort((a, b) => a.work - a.need - (b.work - b.need));
  const spare = weakest.work - weakest.need,
    leaders = reports.filter((s) => s.role === "leader"),
    led = reports.some((s) => s.leader?.name),
    lost = Math.max(0, ...reports.map((s) => s.values?.lost ?? 0)),
    informed = bestInformed(members)?.look,
    limits = informed?.status.limits ?? [];

  /** @type {Finding[]} */
  const findings = limits.flatMap(limitFindings);
  if (lost)
    findings.push({
      level: "bad",
      text: t("live.health.lost.n", { n: lost }),
      advice: t("live.health.lost.do"),
    });
  const full = limits.some((limit) => limit.full);
  for (const m of members) findings.push(...memberFindings(m, members, full));
  for (const { from, to } of state.links)
    findings.push({
      level: "warn",
      text: t("live.health.deaf", { a: reel.full(to), b: reel.full(from) }),
    });

  /** @type {[boolean, Level, string][]} the first that holds is the headline */
  const verdicts = [
    [new Set(leaders.map((s) => s.term)).size < leaders.length, "bad", "live.health.leaders"],
    [spare < 0 && !led, "bad", "live.health.noMajority"],
    [unled, "bad", "live.health.noLeader"],
    [leaders.some((s) => s.progress?.blocked), "bad", "live.health.blocked"],
    [reel.differences(state.now).length > 0, "bad", "live.health.differs"],
    [lost > 0, "bad", "live.health.lost"],
    [full, "bad", "live.health.full"],
    [spare < 0, "warn", "live.health.fewVoters"],
    [!led || leaders.length > 1, "warn", "live.health.electing"],
    [findings.length > 0, "warn", "live.health.attention"],
    [vacancies(informed).length > 0, "good", "live.health.vacant"], // its job may have been retired
  ];
  const [, level, title] = verdicts.find(([holds]) => holds) ?? [true, "good", "live.health.good"];
  const margin =
    spare < 0 ? "live.health.short" : spare ? "live.health.spare" : "live.health.noSpare";
  return {
    level,
    title: t(title),
    summary:
      t("live.health.voters", { a: weakest.work, b: weakest.of }) +
      " " +
      t(margin, { n: spare, need: weakest.need }),
    findings,
  };
}

/** @param {Limit} limit @returns {Finding[]} */
function limitFindings(limit) {
  const level = fullness(limit),
    params = { limit: limitName(limit), name: limit.member.name || limit.member.id },
    remedy = "live.remedy." + limit.name;
  if (level === "good") return [];
  return [
    {
      level,
      text: t(limit.full ? "live.health.reached" : "live.health.near", params),
      advice: limit.cramped
        ? t("live.remedy.cramped", params)
        : t("live.health.free") + (has(remedy) ? " " + t(remedy, params) : ""),
    },
  ];
}

/**
 * @param {Member} m
 * @param {Member[]} members
 * @param {boolean} full whether a limit of the whole store explains why puts are refused
 * @returns {Finding[]}
 */
function memberFindings(m, members, full) {
  const is = condition(m, members),
    s = current(m),
    wait = waitOf(m, members),
    name = m.name || m.id;
  /** @type {Finding[]} */
  const all = [];
  if (!["works", "stuck", "late"].includes(is))
    all.push({
      level: "warn",
      text: t("live.why." + is, { name, index: s?.held ?? 0 }),
      advice: s?.values?.awaited
        ? t("live.health.lastCopy", { names: s.values.awaited })
        : s?.fault,
    });
  if (wait) {
    const key = "live.cause." + (has("live.cause." + wait.cause) ? wait.cause : "behind"),
      n = Math.max(1, Math.floor(wait.waited_ms / 1000));
    all.push({ level: "warn", text: t(key, { name, n }), advice: t(key + ".do") });
  }
  if (s?.progress?.away) all.push({ level: "warn", text: t("live.health.away", { name }) });
  if (s?.no_space && !full && is !== "paused")
    all.push({
      level: "warn",
      text: t("live.health.noSpace", { name }),
      advice: s.no_space_cause ?? t("live.health.noSpace.do"),
    });
  for (const text of s?.warnings ?? [])
    all.push({ level: "warn", text: t("live.health.warning", { name }), advice: text });
  return all;
}
