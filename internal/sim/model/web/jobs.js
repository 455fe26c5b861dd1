// What the leader does besides leading: a gear at its server, with the job's token, and
// a database in the middle of the ring, which remembers the largest token.

import "./more.js";
import { kit, make, set, show, write, hue, paths, wide, Pool } from "../../web/shared/look.js";

const wire = 25; // ms that a write takes to the database, as in model/jobs.go

/** Adds jobs to a cluster. @param {import("../../web/shared/cluster.js").Cluster} cluster */
export function addJobs(cluster) {
  const g = make("g", undefined, cluster.sheet.svg),
    base = kit(g, "v-base", {
      body: "path.v-basebody",
      name: "text.v-name v-mid2",
      seen: "text.v-mid2",
      no: "text.v-mid2 v-baseno",
    }),
    writes = new Pool(() => kit(g, "v-write", { box: "rect", text: "text.v-name v-mid2" })),
    gears = new Pool(() => kit(g, "v-job", { gear: "path", text: "text.v-name v-mid2" }));
  cluster.jobs = (s) => {
    const j = s.jobs,
      p = cluster.places.values().next().value;
    show(g, !!(j && p));
    if (!j || !p) return;
    const { x, y } = cluster.middle,
      { r: R, f } = p,
      w = Math.max(R * 0.95, wide(cluster.t("job.seen", { n: 2 }), f * 0.9) / 2 + f * 0.6),
      h = R * 0.75,
      e = w * 0.22;
    set(base.body, {
      d: `M${x - w},${y - h}v${2 * h}a${w},${e} 0 0 0 ${2 * w},0v${-2 * h}a${w},${e} 0 0 0 ${-2 * w},0a${w},${e} 0 0 0 ${2 * w},0`,
    });
    const line = (
      /** @type {import("../../web/shared/look.js").Mark} */ at,
      /** @type {string} */ text,
      /** @type {number} */ dy,
    ) => {
      write(at, text);
      set(at, { x, y: y + dy, "font-size": f * 0.9 });
    };
    line(base.name, cluster.t("job.base"), h * 0.05);
    line(base.seen, j.seen ? cluster.t("job.seen", { n: j.seen }) : "", h * 0.05 + f * 1.2);
    line(base.no, j.refused ? cluster.t("job.refused", { n: j.refused }) : "", h + e + f * 1.3);
    gears.begin();
    writes.begin();
    s.servers.forEach((v, i) => {
      const at = cluster.places.get(v.id),
        { token, write: sent, arrives } = j.all[i];
      if (!at) return;
      if (token) {
        const k = gears.get(v.id),
          side = at.x < x ? 1 : -1, // towards the middle, where no name is
          u = R * 0.42;
        set(k.g, {
          transform: `translate(${at.x + side * R * 0.95},${at.y + R * 0.72})`,
          class: "v-job" + (v.paused ? " v-still" : ""),
        });
        set(k.gear, { d: gear, transform: `scale(${u})`, fill: hue(token) });
        write(k.text, String(token));
        set(k.text, { y: u * 0.36, "font-size": u });
      }
      if (!sent) return;
      const k = writes.get(v.id),
        d = Math.hypot(x - at.x, y - at.y) || 1,
        from = (at.r * 1.35) / d,
        left = Math.min(1, Math.max(0, (arrives - s.now) / wire)),
        q = from + (1 - (w * 0.9) / d - from) * (1 - left),
        u = R * 0.26;
      set(k.g, { transform: `translate(${at.x + (x - at.x) * q},${at.y + (y - at.y) * q})` });
      set(k.box, { x: -u, y: -u, width: 2 * u, height: 2 * u, rx: u * 0.3, fill: hue(sent) });
      write(k.text, String(sent));
      set(k.text, { y: u * 0.5, "font-size": u * 1.4 });
    });
    writes.end();
    gears.end();
  };
  cluster.redraw();
}

/** The rim of the gear without its hole. */
const gear = paths.gear.slice(0, paths.gear.indexOf("Z") + 1);
