// What everything needs that is opened on demand: its words, its looks, and the one
// dialog.

import { style } from "../../web/shared/files.js";
import { setLang, t } from "../../web/shared/words.js";
import { $, el } from "../../web/shared/dom.js";

await Promise.all([setLang("", "more"), style("model/more.css")]);

/** Opens the one dialog with these in it, and a button to close it. @param {string} title @param {...(Node|string)} kids @returns {HTMLDialogElement} */
export function box(title, ...kids) {
  const d = $("box");
  d.replaceChildren(
    el("button", { className: "icon x", click: () => d.close(), "aria-label": t("ui.close") }, "✕"),
    el("h1", {}, title),
    ...kids,
  );
  d.setAttribute("aria-label", title);
  if (!d.open) d.showModal();
  return d;
}
