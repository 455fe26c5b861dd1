// Stopping at a joint configuration, which can begin and end between two frames.

import { chief } from "./run.js";

/** @typedef {import("./types.js").Shown} Shown */

/** For how long after the reader's change one may come, in ms. */
const expectedFor = 1000;

/** @param {import("./types.js").State} s */
export const joint = (s) => Boolean(chief(s)?.outgoing.length);

/** Whether the reader has just asked for a change of members. @param {Shown} run */
export const changing = (run) =>
  !joint(run.state) &&
  run.branch.actions.some(
    (a) =>
      a.command.startsWith("change") && a.at <= run.state.now && run.state.now < a.at + expectedFor,
  );

/**
 * Runs on by single events, and comes back at a joint configuration or at a flag.
 * @param {Shown} run @param {number} until ms @param {{stop: boolean, lazy: boolean}} how @returns {number} flags
 */
export function onToJoint(run, until, how) {
  for (;;) {
    const { steps } = run.state,
      flags = run.on(until, { ...how, steps: 1 });
    if (flags || joint(run.state) || run.state.steps === steps) return flags;
  }
}
