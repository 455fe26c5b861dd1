// The changes of members that a server's menu offers.

import { chief } from "./run.js";
import { t } from "../../web/shared/words.js";

/** @typedef {import("../../web/shared/types.js").State} State */
/** @typedef {import("../../web/shared/types.js").Server} Server */
/** @typedef {import("./menu.js").Item} Item */

/**
 * Returns the changes that concern a server, and those that bring in others. Two voters in one step need a joint
 * configuration. Only a leader takes a change, so without one there are none.
 * @param {State} s @param {Server} v @returns {Item[]}
 */
export function changesOf(s, v) {
  const lead = chief(s);
  /** @type {Item[]} */
  const items = [];
  for (const x of s.servers)
    if (x.part === "unused" && s.commit)
      items.push({ label: t("menu.join", { n: x.name }), lines: ["join " + x.name] });
  if (!lead) return items;
  const offer = (/** @type {string} */ kind, /** @type {Server[]} */ who, key = kind) => {
    const names = who.map((x) => x.name);
    items.push({
      label: t("menu." + key, { n: names[0], a: names[0], b: names[1] ?? "" }),
      lines: [`change ${names.map((n) => kind + " " + n).join(", ")} @${lead.name}`],
    });
  };
  const among = (/** @type {number[]} */ ids) => s.servers.filter((x) => ids.includes(x.id)),
    [voters, learners] = [among(lead.voters), among(lead.learners)],
    outside = s.servers.filter(
      (x) => x.part === "in" && x.up && !voters.includes(x) && !learners.includes(x),
    );
  for (const x of outside) for (const kind of ["add-learner", "add-voter"]) offer(kind, [x]);
  if (outside.length > 1) offer("add-learner", outside.slice(0, 2), "add-both");
  if (learners.length > 1) offer("promote", learners.slice(0, 2), "promote-both");
  if (learners.includes(v)) offer("promote", [v]);
  if (voters.includes(v) && voters.length > 1) offer("demote", [v]);
  if (learners.includes(v) || (voters.includes(v) && voters.length > 1)) offer("remove", [v]);
  const other = voters.findLast((x) => x !== v && x !== lead);
  if (voters.includes(v) && voters.length > 2 && other) offer("remove", [v, other], "remove-both");
  return items;
}
