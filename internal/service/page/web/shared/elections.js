// Finds Raft's elections in the events of all members. The winner's own do not suffice:
// it may have been down for most of the outage, and a restart loses them.

/** @typedef {import("./recording.js").Event} Event */

/**
 * began is the first sign of a missing leader, if there is one. It is vague if there may have been earlier ones.
 * votes is 0 if only others tell of the election. They may have learned of it late, so at is then an upper bound.
 * @typedef {{at: number, node: number, term: number, votes: number, took: number, reason: string,
 *   began?: Event, vague: boolean}} Election
 */

/** @param {Event} e */
const missesLeader = (e) =>
  /^(leader_gone|became_(pre_)?candidate)$/.test(e.kind) || e.reason === "no_quorum";

/** Returns the elections, oldest first. @param {Event[]} events */
export function electionsOf(events) {
  /** @type {Map<number, Election>} by term */ const all = new Map();
  /** @type {Map<number, number>} by member: the last term of which its events are whole */
  const terms = new Map();
  /** @type {Map<number, Event>} by member */ const missing = new Map();
  /** @type {Set<number>} those that the leader has lost, which miss it for their own reasons */
  const apart = new Set();
  /** @type {Set<number>} those that were restarted, and may have been down when the outage began */
  const restarted = new Set();
  /** @type {Map<string, Set<number>>} by candidate and term */ const votes = new Map();
  let led = 0; // the last term with a leader; a member that wakes up may still miss an earlier one
  for (const e of events) {
    const leader = e.kind === "became_leader" ? e.node : e.kind === "leader_known" ? e.peer : 0,
      ballot = e.node + "/" + e.term;
    if (e.kind === "started" && e.term > 0 && !missing.has(e.node)) restarted.add(e.node);
    if (e.kind === "started") terms.set(e.node, e.term);
    else if (e.kind === "gap" && e.text !== "-1") terms.delete(e.node);
    else if (e.kind === "peer_lost") apart.add(e.peer);
    else if (e.kind === "peer_back") apart.delete(e.peer);
    else if (e.kind === "vote_received" && !e.reason)
      votes.set(ballot, (votes.get(ballot) ?? new Set()).add(e.peer));
    else if (missesLeader(e) && e.term >= led && !missing.has(e.node)) missing.set(e.node, e);
    if (!leader) continue;
    led = Math.max(led, e.term);
    if (!all.has(e.term) && (leader === e.node || e.term > (terms.get(e.node) ?? Infinity))) {
      const began = [...missing.values()].find((x) => x.node === leader || !apart.has(x.node)),
        vague = !!began && (began.repeat || !terms.has(began.node) || restarted.has(began.node)),
        reason = began?.repeat || began?.reason === "pre_votes" ? "" : (began?.reason ?? ""),
        took = e.at - (began ?? e).at;
      all.set(e.term, {
        at: e.at,
        node: leader,
        term: e.term,
        votes: 0,
        took,
        reason,
        began,
        vague,
      });
      missing.clear();
      apart.clear();
    }
    const won = leader === e.node && all.get(e.term);
    if (won) won.votes = (votes.get(ballot)?.size ?? 0) + 1;
    missing.delete(e.node);
    restarted.delete(e.node);
    terms.set(e.node, e.term);
  }
  return [...all.values()];
}
