// Goes to where a link says: carries out what it has, in slices, so that the page
// lives meanwhile, and says how far it has come.

import { $ } from "../../web/shared/dom.js";
import { Flag } from "./run.js";

/** @typedef {import("./model.js").Model} Model */
/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./links.js").Link} Link */

const slice = 200; // ms of computing

/** Carries out what a link has, and goes to its moment. @param {Model} m @param {Link} l */
export async function wind(m, l) {
  const run = m.run;
  const all = l.at ?? l.actions.at(-1)?.at ?? 0;
  let refused = null;
  for (const [i, a] of l.actions.entries()) {
    await goTo(m, run, a.at, all);
    if (run !== m.run) return;
    const why = run.act(a.command);
    if (why) {
      refused = { n: i + 1, command: a.command, why };
      break;
    }
  }
  if (l.at !== null) await goTo(m, run, l.at, all);
  if (refused && run === m.run) m.warn("ui.bad.action", refused, 12000); // last, or the progress would replace it
}

/** Goes to a moment, unless another run is opened meanwhile. @param {Model} m @param {Run} run @param {number} at @param {number} all ms */
async function goTo(m, run, at, all) {
  let said = "";
  if (at === 0) run.on(0); // a run begins before the steps of its first moment
  while (run === m.run && !run.main.reached(at)) {
    const { now, steps } = run.state;
    const beat = run.on(at, { wall: slice }) & Flag.beat;
    const standsStill = !beat && run.state.now === now && run.state.steps === steps;
    if (standsStill || run.main.reached(at)) break;
    await m.warn("ui.winding", { percent: Math.floor((100 * run.state.now) / all) }, 1500);
    said = $("toast").textContent;
    await new Promise((next) => setTimeout(next, 9));
  }
  if (said && $("toast").textContent === said) $("toast").hidden = true;
  if (run === m.run) run.seek(at);
}
