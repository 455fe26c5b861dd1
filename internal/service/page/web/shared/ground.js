// What lies under the servers: links that are not as they should be, territories
// of a split network, and the clients beside it.

import {
  kit,
  reached,
  make,
  set,
  write,
  show,
  r1,
  clamp,
  clip,
  fit,
  monoWide,
  paths,
  wide,
  Pool,
} from "./look.js";

/** @typedef {import("./types.js").State} State */
/** @typedef {import("./types.js").Link} Link */
/** @typedef {import("./look.js").Mark} Mark */
/** @typedef {import("./disc.js").Place} Place */
/** @typedef {Map<number, Place>} Places */
/** @typedef {(key: string, params?: Record<string, string|number>) => string} T */

/**
 * Who can still talk to whom, through others too: groups of ids, or one group.
 * A link that works one way joins.
 * @param {number[]} ids @param {Link[]} links
 */
export function groups(ids, links) {
  const cut = new Set(links.filter((l) => l.cut).map((l) => l.from + ">" + l.to));
  /** @type {number[][]} */
  const all = [];
  const left = new Set(ids);
  for (const first of ids) {
    if (!left.delete(first)) continue;
    const group = [first];
    for (const a of group)
      for (const b of left)
        if (!(cut.has(a + ">" + b) && cut.has(b + ">" + a))) {
          left.delete(b);
          group.push(b);
        }
    all.push(group.sort((a, b) => a - b));
  }
  return all;
}

/** @typedef {(p: {x: number, y: number}) => number} Border how far a point is beyond a line */

/**
 * The border of a group, just before the middle of the widest straight gap to another; none if
 * there is no such gap.
 * @param {Place[]} own @param {Place[]} other @returns {Border[]}
 */
function border(own, other) {
  /** @type {Border[]} */
  let best = [],
    widest = own[0].r * 2;
  for (let i = 0; i < 72; i++) {
    /** @type {Border} */
    const along = (p) => p.x * Math.cos((i * Math.PI) / 36) + p.y * Math.sin((i * Math.PI) / 36),
      end = Math.max(...own.map(along)),
      gap = Math.min(...other.map(along)) - end;
    if (gap > widest) [widest, best] = [gap, [(p) => along(p) - end - gap / 2 + 3]];
  }
  return best;
}

/**
 * The outline of circles: their hull, cut at borders.
 * @param {{x: number, y: number, r: number}[]} circles @param {Border[]} borders
 */
function outline(circles, borders) {
  /** @type {{x: number, y: number}[]} */
  const ring = [];
  for (const { x, y, r } of circles)
    for (let i = 0; i < 24; i++)
      ring.push({
        x: x + r * Math.cos((i * Math.PI) / 12),
        y: y + r * Math.sin((i * Math.PI) / 12),
      });
  ring.sort((a, b) => a.x - b.x || a.y - b.y);
  const half = (/** @type {{x: number, y: number}[]} */ from) => {
    /** @type {{x: number, y: number}[]} */
    const hull = [];
    for (const p of from) {
      for (
        let n = hull.length;
        n > 1 &&
        (hull[n - 1].x - hull[n - 2].x) * (p.y - hull[n - 2].y) <=
          (hull[n - 1].y - hull[n - 2].y) * (p.x - hull[n - 2].x);
        n--
      )
        hull.pop();
      hull.push(p);
    }
    return hull.slice(0, -1);
  };
  let corners = [...half(ring), ...half(ring.reverse())];
  for (const beyond of borders)
    corners = corners.flatMap((p, i, all) => {
      const q = all[(i + 1) % all.length],
        k = beyond(p) / (beyond(p) - beyond(q)),
        kept = beyond(p) > 0 ? [] : [p];
      if (k > 0 && k < 1) kept.push({ x: p.x + (q.x - p.x) * k, y: p.y + (q.y - p.y) * k });
      return kept;
    });
  return "M" + corners.map((p) => r1(p.x) + "," + r1(p.y)).join("L") + "Z";
}

/** Circles about the ends of what is written beside a server. @param {Place} p */
function named({ x, y, r: R, f, side, lift, room }) {
  const long = Math.min(room, f * 4),
    r = f * 2;
  const left = x + (side === "left" ? -R * 1.42 - long : side === "right" ? R * 1.42 : -long / 2);
  const middle =
    y +
    (side === "top"
      ? -R * 1.6 - f * 1.5
      : side === "bottom"
        ? R * 1.42 + f * 1.5
        : f * (lift * (lift < 0 ? 1.6 : 1) + 0.5));
  return [
    { x: left + f, y: middle, r },
    { x: left + long - f, y: middle, r },
  ];
}

/** The voters by which some servers count a majority. @param {State["servers"]} servers */
function votersOf(servers) {
  return (servers.find((v) => v.role === "leader" && v.up) ?? servers.find((v) => v.voters.length))
    ?.voters;
}

let grounds = 0; // so far; each needs an id of its own

/** The ground on a sheet. */
export class Ground {
  /** @param {import("./look.js").Sheet} sheet */
  constructor(sheet) {
    const at = sheet.svg;
    this.sheet = sheet;
    const id = "v-spared" + ++grounds,
      spared = { "clip-path": `url(#${id})` };
    this.spared = make("path", { "clip-rule": "evenodd" }, make("clipPath", { id }, at));
    this.landG = make("g", { class: "v-lands" }, at);
    this.linkG = make("g", undefined, at);
    this.lands = new Pool(() => {
      const land = kit(this.landG, "", {
        edge: "path",
        area: "path",
        count: "text.v-landword",
        text: "text.v-landword",
      });
      set(land.edge, spared);
      return land;
    });
    this.links = new Pool(() => {
      const link = kit(
        this.linkG,
        "v-link",
        {
          hit: "path.v-hit v-wire",
          line: "path.v-wireline",
          sign: "path.v-wiresign",
          text: "text.v-small v-mid",
        },
        reached,
      );
      set(link.line, spared);
      return link;
    });
    this.key = "";
    /** Where there are words. @type {Box[]} */ this.words = [];
    /** Links that one sees. @type {Line[]} */ this.lines = [];
  }

  /** @param {State} s @param {Places} places @param {T} t @param {Map<number, string>} names */
  draw(s, places, t, names) {
    const key =
      s.links.map((l) => [l.from, l.to, l.cut, r1(l.slow)].join()).join(";") +
      [...places].map(([id, p]) => id + ":" + r1(p.x) + "," + r1(p.y)).join() +
      s.servers.map((v) => v.voters.length + v.part + v.up + v.paused).join() +
      t("role.leader");
    if (key === this.key) return;
    this.key = key;
    this.words = [];
    this.lines = [];
    const ids = s.servers
      .filter((v) => places.has(v.id) && (v.part === "in" || v.part === "lost"))
      .map((v) => v.id);
    const all = groups(ids, s.links);
    this.drawLands(s, all, places, t);
    this.drawLinks(s, all, places, t, names);
  }

  /** Interrupts links and outlines where they would cross words. @param {Box[]} words */
  spare(words) {
    /** @type {Box[]} */ const apart = []; // where two holes overlap, there would be none
    for (let b of words) {
      for (let k; (k = apart.findIndex((a) => meet(a, b))) >= 0;) {
        const [a] = apart.splice(k, 1),
          { min, max } = Math;
        b = { x0: min(a.x0, b.x0), y0: min(a.y0, b.y0), x1: max(a.x1, b.x1), y1: max(a.y1, b.y1) };
      }
      apart.push(b);
    }
    const holes = apart.map((b) => `M${r1(b.x0)},${r1(b.y0)}H${r1(b.x1)}V${r1(b.y1)}H${r1(b.x0)}Z`);
    set(this.spared, { d: `M0,0H${this.sheet.w}V${this.sheet.h}H0Z` + holes.join("") });
  }

  /** @param {State} s @param {number[][]} all @param {Places} places @param {T} t */
  drawLands(s, all, places, t) {
    this.lands.begin();
    const placed = all.map((group) => group.flatMap((id) => places.get(id) ?? []));
    if (all.length > 1)
      all.forEach((group, i) => {
        const land = this.lands.get(group.join()),
          at = placed[i],
          borders = placed.flatMap((other) => border(at, other)),
          voters =
            votersOf(s.servers.filter((v) => group.includes(v.id))) ?? votersOf(s.servers) ?? [];
        const R = at[0].r,
          f = at[0].f;
        const n = s.servers.filter(
            (v) => v.up && !v.paused && group.includes(v.id) && voters.includes(v.id),
          ).length,
          most = n * 2 > voters.length;
        const word = voters.length ? t(most ? "cluster.most" : "cluster.few") : "",
          half = wide(word, f * 0.82, 600) / 2,
          { x: wx, y: wy } = this.free(at, [...places.values()], half, f, borders),
          ends = [f - half, half - f].map((x) => ({ x: wx + x, y: wy, r: f * 1.8 }));
        const d = outline(
          [
            ...at.flatMap((p) => [{ x: p.x, y: p.y, r: R * 1.62 }, ...(p.room ? named(p) : [])]),
            ...ends,
          ],
          borders,
        );
        set(land.area, { d, class: "v-land v-land" + (i % 3) + (most ? " v-most" : "") });
        set(land.edge, { d, class: "v-landedge" + (most ? " v-most" : "") });
        write(land.count, voters.length ? t("cluster.of", { n, all: voters.length }) : "");
        write(land.text, word);
        this.words.push({ x0: wx - half, y0: wy - f, x1: wx + half, y1: wy + f * 1.2 });
        set(land.count, { x: wx, y: wy, "font-size": f * 1.1 });
        set(land.text, { x: wx, y: wy + f, "font-size": f * 0.82 });
      });
    this.lands.end();
  }

  /**
   * The place for the words of a group: near its middle, on no server and no words, and
   * if possible not where its messages pass.
   * @param {Place[]} group @param {Place[]} all @param {number} half their width @param {number} f
   * @param {Border[]} borders
   */
  free(group, all, half, f, borders) {
    const x0 = group.reduce((m, p) => m + p.x / group.length, 0),
      y0 = group.reduce((m, p) => m + p.y / group.length, 0),
      names = all.flatMap((p) => (p.room ? named(p) : [])),
      lanes = group.flatMap((p, i) =>
        group.slice(i + 1).map((q) => ({ x1: p.x, y1: p.y, x2: q.x, y2: q.y })),
      );
    let best = { x: x0, y: y0 },
      least = Infinity;
    for (let i = -16; i <= 16; i++)
      for (let j = -16; j <= 16; j++) {
        const x = x0 + i * f,
          y = y0 + j * f,
          box = { x0: x - half, y0: y - f, x1: x + half, y1: y + f * 1.2 },
          to = (/** @type {{x: number, y: number}} */ p) =>
            Math.hypot(clamp(p.x, box.x0, box.x1) - p.x, clamp(p.y, box.y0, box.y1) - p.y);
        let cost = Math.hypot(i, j) * f;
        if (box.x0 < 0 || box.y0 < 0 || box.x1 > this.sheet.w || box.y1 > this.sheet.h) cost += 1e5;
        for (const p of all) if (to(p) < p.r * 1.25) cost += 1e5;
        for (const c of names) if (to(c) < c.r * 0.8) cost += 1e4;
        for (const b of this.words) if (meet(b, box)) cost += 1e5;
        for (const l of lanes) if (through(l, box)) cost += f * 5;
        for (const beyond of borders)
          if (Math.max(beyond({ x: box.x0, y }), beyond({ x: box.x1, y })) > -f) cost += f * 12;
        const near = all.reduce((a, p) => (to(p) < to(a) ? p : a));
        if (!group.includes(near)) cost += f * 12;
        if (cost < least) [least, best] = [cost, { x, y }];
      }
    return best;
  }

  /** @param {State} s @param {number[][]} all @param {Places} places @param {T} t @param {Map<number, string>} names */
  drawLinks(s, all, places, t, names) {
    const of = new Map(
      all.flatMap((group, i) => group.map((id) => /** @type {[number, number]} */ ([id, i]))),
    );
    const by = new Map(s.links.map((l) => [l.from + ">" + l.to, l]));
    const list = [...places],
      labels = list.flatMap(([, p]) => [{ ...p, r: p.r * 1.3 }, ...(p.room ? named(p) : [])]);
    this.links.begin();
    for (let i = 0; i < list.length; i++)
      for (let j = i + 1; j < list.length; j++) {
        const [a, p] = list[i],
          [b, q] = list[j];
        const there = by.get(a + ">" + b),
          back = by.get(b + ">" + a);
        const cuts = (there?.cut ? 1 : 0) + (back?.cut ? 2 : 0),
          slow = Math.max(there?.slow ?? 0, back?.slow ?? 0);
        const apart = cuts === 3 && of.get(a) !== of.get(b);
        const link = this.links.get(a + "-" + b),
          d = Math.hypot(q.x - p.x, q.y - p.y) || 1,
          ux = (q.x - p.x) / d,
          uy = (q.y - p.y) / d;
        const g0 = p.r * 1.3,
          x1 = p.x + ux * g0,
          y1 = p.y + uy * g0,
          x2 = q.x - ux * g0,
          y2 = q.y - uy * g0;
        const straight = `M${r1(x1)},${r1(y1)}L${r1(x2)},${r1(y2)}`;
        const as = apart ? "apart" : cuts === 3 ? "cut" : cuts ? "oneway" : slow ? "slow" : "fine";
        set(link.g, {
          class: "v-link v-" + as,
          "aria-label": t("link." + as, {
            a: names.get(cuts === 2 ? b : a) ?? "",
            b: names.get(cuts === 2 ? a : b) ?? "",
            ms: slow,
          }),
        });
        link.g.what = { kind: "link", id: 0, from: a, to: b };
        set(link.hit, { d: straight });
        set(link.line, { d: as === "slow" ? wavy(x1, y1, x2, y2) : straight });
        const mx = (x1 + x2) / 2,
          my = (y1 + y2) / 2,
          u = p.r * 0.24,
          turn = (Math.atan2(uy, ux) * 180) / Math.PI;
        show(link.sign, as === "cut" || as === "oneway");
        if (as !== "fine" && as !== "apart") this.lines.push({ x1, y1, x2, y2 });
        if (as === "cut" || as === "oneway")
          this.words.push({ x0: mx - u, y0: my - u, x1: mx + u, y1: my + u }); // in no client's way
        if (as === "cut")
          set(link.sign, {
            d: paths.cross,
            transform: `translate(${r1(mx)},${r1(my)}) scale(${r1(u)})`,
            "stroke-width": 0.35,
          });
        // cuts 1: only from b to a; the arrow shows the way that is open, the bar the one that is shut.
        if (as === "oneway")
          set(link.sign, {
            d: "M-1.5,0H1.5M.6,-.8 1.5,0 .6,.8M-1.5,-1V1",
            transform: `translate(${r1(mx)},${r1(my)}) rotate(${r1(turn + (cuts === 1 ? 180 : 0))}) scale(${r1(u)})`,
            "stroke-width": 0.35,
          });
        show(link.text, slow > 0 && cuts !== 3);
        if (slow > 0) {
          const word = "+" + t("unit.ms", { n: Math.round(slow) }),
            size = p.f * 0.8,
            half = wide(word, size) / 2,
            spots = [0.5, 0.35, 0.65, 0.25, 0.75, 0.1, 0.9].map((k) => ({
              x0: x1 + (x2 - x1) * k - half,
              y0: y1 + (y2 - y1) * k - u * 1.2 - size * 0.8,
              x1: x1 + (x2 - x1) * k + half,
              y1: y1 + (y2 - y1) * k - u * 1.2 + size * 0.2,
            })),
            clear = (/** @type {Box} */ s) =>
              Math.min(
                this.words.some((b) => meet(b, s)) ? -Infinity : 0,
                ...labels.map(
                  (c) =>
                    Math.hypot(clamp(c.x, s.x0, s.x1) - c.x, clamp(c.y, s.y0, s.y1) - c.y) - c.r,
                ),
              ),
            box = spots.reduce((best, s) => (clear(s) > clear(best) ? s : best));
          this.words.push(box);
          write(link.text, word);
          set(link.text, { x: box.x0 + half, y: box.y1 - size * 0.2, "font-size": size });
        }
      }
    this.links.end();
  }
}

/** A wave from one point to another. @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 */
function wavy(x1, y1, x2, y2) {
  const d = Math.hypot(x2 - x1, y2 - y1),
    n = Math.max(2, Math.round(d / 22)),
    ux = (x2 - x1) / n,
    uy = (y2 - y1) / n;
  const a = 9 / (d / n || 1);
  let path = `M${r1(x1)},${r1(y1)}`;
  for (let i = 0; i < n; i++)
    path += `q${r1(ux / 2 - (i % 2 ? -1 : 1) * uy * a)},${r1(uy / 2 + (i % 2 ? -1 : 1) * ux * a)} ${r1(ux)},${r1(uy)}`;
  return path;
}

/** @typedef {import("./disc.js").Box} Box */
/** @typedef {{x: number, left: boolean, x1: number, y1: number, x2: number, y2: number, box: Box}} Seat where a client and its words are, its square in it, whether the words are left of that, and its line */

/** @typedef {{x1: number, y1: number, x2: number, y2: number}} Line */

/** Whether a line passes through a box. @param {Line} l @param {Box} b */
function through(l, b) {
  const dx = l.x2 - l.x1 || 1e-9,
    dy = l.y2 - l.y1 || 1e-9,
    ax = (b.x0 - l.x1) / dx,
    bx = (b.x1 - l.x1) / dx,
    ay = (b.y0 - l.y1) / dy,
    by = (b.y1 - l.y1) / dy;
  return (
    Math.max(0, Math.min(ax, bx), Math.min(ay, by)) <=
    Math.min(1, Math.max(ax, bx), Math.max(ay, by))
  );
}

/** Whether a line comes near a point. @param {Line} l @param {{x: number, y: number}} p @param {number} r */
function near(l, p, r) {
  const dx = l.x2 - l.x1,
    dy = l.y2 - l.y1,
    k = clamp(((p.x - l.x1) * dx + (p.y - l.y1) * dy) / (dx * dx + dy * dy || 1), 0, 1);
  return Math.hypot(l.x1 + k * dx - p.x, l.y1 + k * dy - p.y) < r;
}

/** @param {Box} a @param {Box} b */
const meet = (a, b) => a.x0 < b.x1 && b.x0 < a.x1 && a.y0 < b.y1 && b.y0 < a.y1;

/** The clients: squares beside the servers that they ask. */
export class Clients {
  /** @param {Element} parent */
  constructor(parent) {
    this.root = make("g", undefined, parent);
    this.pool = new Pool(() =>
      kit(
        this.root,
        "v-client",
        {
          wire: "path.v-clientwire",
          hit: "rect.v-hit",
          box: "rect.v-clientbox",
          name: "text.v-clientname",
          asked: "text.v-small v-mono",
          told: "text.v-small",
        },
        reached,
      ),
    );
    this.key = "";
    /** @type {Map<number, Seat>} */ this.seats = new Map();
    /** Where their words are. @type {Box[]} */ this.words = [];
  }

  /**
   * Seats the clients where neither they nor their lines are on a server, on words,
   * or on one another; if possible not in the way of messages, near their servers, and
   * where they were.
   * @param {import("./types.js").Client[]} clients @param {Places} places
   * @param {Set<string>} cut ways that no message takes
   * @param {Box[]} words
   * @param {{w: number, h: number, f: number, lines: Line[]}} room
   */
  seat(clients, places, cut, words, { w, h, f, lines }) {
    const list = [...places],
      all = [...places.values()],
      long = Math.min(f * 8.8, w * 0.35),
      step = Math.max(f * 0.8, w / 60);
    const lanes = list.flatMap(([a, p], i) =>
      list
        .slice(i + 1)
        .filter(([b]) => !cut.has(a + ">" + b) || !cut.has(b + ">" + a))
        .map(([, q]) => ({ x1: p.x, y1: p.y, x2: q.x, y2: q.y })),
    );
    /** @type {{box: Box, cost: number}[]} */ const free = [];
    for (let y = 1; y < h - 2.2 * f - 2; y += step)
      for (let x = 6; x < w - long - 5; x += step) {
        const box = { x0: x, y0: y, x1: x + long, y1: y + 2.2 * f };
        let cost = lanes.some((l) => through(l, box)) ? 2e3 : 0;
        for (const l of lines) if (through(l, box)) cost += 4e3;
        for (const b of words) if (meet(b, box)) cost += 1e5;
        for (const q of all)
          if (Math.hypot(clamp(q.x, x, box.x1) - q.x, clamp(q.y, y, box.y1) - q.y) < q.r * 1.4)
            cost += 1e5;
        free.push({ box, cost });
      }
    // Where they were may leave no room for the last one; then all are seated anew.
    const stay = this.assign(clients, places, words, free, this.seats, f);
    this.seats = stay.crossed
      ? this.assign(clients, places, words, free, new Map(), f).seats
      : stay.seats;
  }

  /**
   * Seats one client after the other, each where it costs least.
   * @param {import("./types.js").Client[]} clients @param {Places} places @param {Box[]} words
   * @param {{box: Box, cost: number}[]} free @param {Map<number, Seat>} was @param {number} f
   * @returns {{seats: Map<number, Seat>, crossed: boolean}} crossed: something is in the way of another
   */
  assign(clients, places, words, free, was, f) {
    const all = [...places.values()],
      seats = new Map();
    /** @type {Seat[]} */ const taken = [];
    let crossed = false;
    for (const c of clients) {
      const p = /** @type {import("./disc.js").Place} */ (places.get(c.server)),
        old = was.get(c.id);
      /** @type {Seat|undefined} */ let best;
      let least = Infinity;
      for (const { box, cost: known } of free)
        for (const left of [false, true]) {
          const x = left ? box.x1 - 2 * f : box.x0,
            x1 = clamp(p.x, x, x + 2 * f),
            y1 = clamp(p.y, box.y0, box.y1),
            d = Math.hypot(p.x - x1, p.y - y1) || 1,
            k = Math.max(0, d - p.r * 1.3) / d,
            stays = old && old.left === left && old.box.x0 === box.x0 && old.box.y0 === box.y0;
          let cost = known + d - (stays ? 4 * f : 0);
          if (cost >= least) continue;
          const s = { x, left, x1, y1, x2: x1 + (p.x - x1) * k, y2: y1 + (p.y - y1) * k, box };
          const own = left ? { ...box, x1: x - 1 } : { ...box, x0: x + 2 * f + 1 };
          if (through(s, own)) cost += 1e4;
          for (const q of all) if (q !== p && near(s, q, q.r * 1.3)) cost += 1e4;
          for (const b of words) if (through(s, b)) cost += 1e4;
          for (const o of taken) {
            if (meet(o.box, box)) cost += 1e5;
            if (through(s, o.box) || through(o, box)) cost += 1e4;
          }
          if (cost < least) [least, best] = [cost, s];
        }
      if (!best) continue;
      taken.push(best);
      seats.set(c.id, best);
      crossed ||= least >= 1e4;
    }
    return { seats, crossed };
  }

  /**
   * @param {State} s @param {Places} places
   * @param {T} t
   * @param {Box[]} words of the servers and the ground
   * @param {{w: number, h: number, narrow: boolean, f: number, lines: Line[]}} room
   */
  draw(s, places, t, words, room) {
    const { f } = room,
      square = f * 2,
      size = f * 0.84,
      max = Math.min(f * 8.8, room.w * 0.35) - f * 2.5,
      clients = s.clients.slice(0, room.narrow ? 4 : 6).filter((c) => places.has(c.server)),
      cut = new Set(s.links.filter((l) => l.cut).map((l) => l.from + ">" + l.to));
    const key = clients.length
      ? [room.w, room.h, f, clients.map((c) => c.id + ">" + c.server), ...cut].join() +
        [...places.values(), ...words]
          .map((p) => Math.round("x" in p ? p.x : p.x1 + p.x0 + p.y1))
          .join()
      : "";
    if (key !== this.key) this.seat(clients, places, cut, words, room);
    this.key = key;
    this.words = [];
    this.pool.begin();
    for (const c of clients) {
      const seat = this.seats.get(c.id);
      if (!seat) continue;
      const { x, left, box } = seat,
        y = box.y0,
        it = this.pool.get(c.id);
      const waiting = c.outcome === "waiting",
        told = t("client." + c.outcome, {
          ms: Math.round(s.now - c.since),
          index: c.index,
          value: c.value,
        });
      set(it.g, {
        class: "v-client v-" + c.outcome,
        "aria-description": "C" + c.id + ": " + c.asked + ", " + told,
      });
      it.g.what = { kind: "client", id: c.id, from: c.server, to: 0 };
      set(it.hit, {
        x: box.x0,
        y: y - 4,
        width: box.x1 - box.x0,
        height: Math.max(44, square + 8),
      });
      set(it.box, { x, y, width: square, height: square });
      const sign = waiting ? "…" : c.outcome === "done" ? "✓" : c.outcome === "refused" ? "–" : "?";
      write(it.name, "C" + c.id + sign);
      set(it.name, {
        x: x + f,
        y: y + f * 1.26,
        "font-size": fit("C" + c.id + sign, f * 0.8, square - 5, 700),
      });
      const line = (
        /** @type {Mark} */ e,
        /** @type {string} */ text,
        /** @type {number} */ dy,
      ) => {
        write(e, clip(text, size, max));
        set(e, {
          x: left ? x - f * 0.4 : x + square + f * 0.4,
          y: y + f * dy,
          "font-size": size,
          "text-anchor": left ? "end" : "start",
        });
      };
      const asked = c.asked.replace("get-unchecked", "get"), // the leader omits the check, not the client
        answer = c.outcome === "done" && c.value ? c.value : told,
        long = f * 0.6 + Math.max(monoWide(asked, size), wide(answer, size)),
        x0 = left ? x - long : x + square;
      line(it.asked, asked, 0.85);
      line(it.told, answer, 1.95);
      this.words.push({ x0, y0: box.y0, x1: x0 + long, y1: box.y1 });
      set(it.wire, { d: `M${r1(seat.x1)},${r1(seat.y1)}L${r1(seat.x2)},${r1(seat.y2)}` });
    }
    this.pool.end();
  }
}
