// Draws the health of the cluster and its space. What the cluster reports becomes text, never markup.

import { $, el } from "../shared/dom.js";
import { t, num } from "../shared/words.js";
import { fullness, limitName } from "./health.js";

/** @type {Record<import("./health.js").Level, string>} signs that do not depend on colour */
const signs = { good: "✓", warn: "!", bad: "✕", unknown: "?" };

/**
 * Replaces the children of an element only if they differ, so that selected text stays selected.
 * @param {HTMLElement} box
 * @param {HTMLElement[]} children
 */
function update(box, children) {
  const same =
    box.childElementCount === children.length &&
    children.every((child, k) => child.isEqualNode(box.children[k]));
  if (!same) box.replaceChildren(...children);
}

/** @param {import("./health.js").Health} health */
export function showHealth(health) {
  $("health").hidden = false;
  $("health").dataset.as = health.level;
  update($("verdict"), [
    el("i", { "aria-hidden": "true" }, signs[health.level]),
    el("strong", {}, health.title),
    el("span", {}, health.summary),
  ]);
  update(
    $("findings"),
    health.findings.map((f) =>
      el("li", { "data-as": f.level }, el("b", {}, f.text), f.advice ? " " + f.advice : ""),
    ),
  );
}

/** Shows the use of each limit of the store. @param {import("./health.js").Limit[]} [limits] none if no member has answered */
export function showSpace(limits) {
  $("no-limits").hidden = limits?.length !== 0;
  update(
    $("limits"),
    (limits ?? []).map((limit) => {
      const max = limit.max > 1 ? limit.max : 0, // 1 stands for no room, since 0 is no limit
        percent = max ? Math.floor((100 * limit.used) / max) : 100,
        name = limitName(limit);
      return el(
        "li",
        { "data-as": fullness(limit) },
        el("b", {}, name),
        el(
          "span",
          {},
          t(limit.full ? "live.space.full" : "live.space.used", {
            used: size(limit.used),
            max: size(max),
            percent,
          }),
        ),
        el("small", {}, limit.member.name ? t("live.space.by", { name: limit.member.name }) : ""),
        el("progress", { max: 100, value: percent || 0, "aria-label": name }),
      );
    }),
  );
}

/** Returns a size for people: "512 B", "1.5 MiB". @param {number} bytes */
export function size(bytes) {
  const units = t("live.space.units").split(" ");
  let k = 0;
  for (; bytes >= 1024 && k < units.length - 1; k++) bytes /= 1024;
  return num(Number(bytes), k ? 1 : 0) + " " + units[k];
}
