// How a story ends: with what one may try now, and with the next story.

import { after } from "./boxes.js";
import { chief } from "./run.js";
import { t } from "../../web/shared/words.js";
import { el } from "../../web/shared/dom.js";
import { link } from "./links.js";
import { telling } from "./story.js";

/** The buttons at the end of a scene. @param {import("./model.js").Model} m @returns {Promise<HTMLElement[]>} */
export async function ending(m) {
  const own = m.own() && m.info?.tries.find((x) => x.beat !== m.state.beat),
    lead = chief(m.state),
    next = after(m.link.scene, m.scenes),
    parts = [];
  const now = (/** @type {string} */ what, /** @type {string[]} */ lines, beat = "") =>
    el(
      "button",
      {
        click: () => {
          const h = m.run.branch.happenings.find((h) => h.what === "beat" && h.text === beat);
          if (h) m.seekTo(h);
          m.act(lines);
          if (!m.playing) m.play();
        },
      },
      t("end.now", { what: what.replace(/^.(?![A-Z\d])/, (c) => c.toLowerCase()) }),
    );
  if (own) parts.push(now(m.telling.tries[own.id] ?? "", own.do, own.beat));
  else if (lead) parts.push(now(t("end.crash", { n: lead.name }), ["crash " + lead.name]));
  if (next) {
    const { title } = await telling(next);
    parts.push(
      el(
        "button",
        { className: "done", click: () => m.begin(link({ scene: next })) },
        t("end.next", { title }) + " →",
      ),
    );
  }
  return parts;
}
