// Shows ZooKeeper's tree and sessions, a page at a time and only when asked. Names and data become text, never markup.

import { $, el } from "../shared/dom.js";
import { dated } from "../shared/times.js";
import { t } from "../shared/words.js";
import { size } from "./console.js";

/** @typedef {{bytes: number, children: number, session?: string, ttl_ms?: number, container?: boolean}} Summary */
/** @typedef {Summary & {name: string, cut?: boolean, protected?: boolean}} Child */
/** @typedef {{address: string, closed?: boolean, silent_ms: number}} Client */
/** @typedef {{id: string, timeout_s: number, nodes?: string[], more?: boolean, client?: Client, member?: string}} Session */
/** A page: of the children of a path, or without one of the sessions. "earlier" has the "from" of the pages before it.
 * @typedef {{path?: string, from: string, earlier: string[]}} Place */

/** @type {{place: Place, status: number, page: any, at: Date}|null} what is shown; the status is 0 without an answer */
let shown = null;
/** @type {AbortController|null} */
let asking = null;

/** @type {Record<number, string>} */
const refusals = {
  400: "live.zk.badId",
  401: "live.zk.forbidden",
  403: "live.zk.forbidden",
  404: "live.zk.missing",
  431: "live.zk.tooLong",
};

/**
 * Shows the size of the tree, if there is one.
 * @param {{nodes: number, sessions: number, size: number}|undefined} tree
 * @param {boolean} present whether a member can be asked for pages
 */
export function showTree(tree, present) {
  $("p-tree").hidden = !tree?.nodes;
  $("tree-browser").hidden = !present;
  if (!tree?.nodes) return;
  const text = t("live.zk.size", {
    nodes: Number(tree.nodes),
    sessions: Number(tree.sessions),
    size: size(tree.size),
  });
  if ($("tree-size").textContent !== text) $("tree-size").textContent = text;
}

/** Makes the panel's buttons work. */
export function listenToTree() {
  $("tree-nodes").onclick = () => visit("/");
  $("tree-sessions").onclick = () => visit(undefined);
}

/** @param {string|undefined} path @param {string} from */
const visit = (path, from = "") => load({ path, from, earlier: from ? [""] : [] });

/** @param {Place} place */
async function load(place) {
  asking?.abort();
  const { signal } = (asking = new AbortController()),
    { path, from } = place,
    url = path
      ? "zookeeper/nodes?" + new URLSearchParams({ path, from })
      : "zookeeper/sessions?" + new URLSearchParams({ from });
  let status = 0,
    page = null;
  $("tree-page").ariaBusy = "true";
  try {
    const answer = await fetch(url, { signal });
    page = answer.ok ? await answer.json() : null;
    status = answer.status;
  } catch {
    // The page says that there was no answer.
  }
  if (signal.aborted) return;
  const focused = /** @type {HTMLElement|null} */ (document.activeElement),
    within = $("tree-page").contains(focused);
  shown = { place, status, page, at: new Date() };
  drawTree();
  if (within) ($(focused?.id ?? "") ?? $("tree-page")).focus({ preventScroll: true });
}

/** Draws the page that was loaded last. */
export function drawTree() {
  if (!shown) return;
  const { place, status, page, at } = shown;
  $("tree-page").ariaBusy = "false";
  $("tree-nodes").ariaPressed = String(!!place.path);
  $("tree-sessions").ariaPressed = String(!place.path);
  const body = !page
    ? [note(t(refusals[status] ?? "live.zk.silent"))]
    : page.protected
      ? [note(t("live.zk.protected"))]
      : place.path
        ? node(place.path, page)
        : [sessions(page.rows ?? [])];
  $("tree-page").replaceChildren(
    place.path ? trail(place.path) : "",
    ...body,
    page?.unanswered ? note(t("live.zk.unanswered", { names: page.unanswered.join(", ") })) : "",
    pager(place, page),
    page ? el("p", { className: "hint" }, t("live.zk.hint", { time: dated(at) })) : "",
  );
}

/** @param {string} text */
const note = (text) => el("p", { role: "status" }, text);

/** @param {string} text @param {string|undefined} path @param {string} [from] */
const link = (text, path, from) =>
  el("button", { className: "link", click: () => visit(path, from) }, text);

/** The way from the root to a node. @param {string} path */
function trail(path) {
  const names = path.split("/").filter(Boolean);
  return el(
    "nav",
    {},
    link("/", "/"),
    ...names.flatMap((name, k) => [
      k ? "/" : "",
      link(name, "/" + names.slice(0, k + 1).join("/")),
    ]),
  );
}

/** @param {Summary} n @returns {(Node|string)[]} */
function kind(n) {
  if (n.session) return [t("live.zk.ephemeral") + " ", link(n.session, undefined, n.session)];
  if (n.ttl_ms) return [t("live.zk.ttl", { s: n.ttl_ms / 1000 })];
  return [t(n.container ? "live.zk.container" : "live.zk.persistent")];
}

/** @param {string} path @param {any} n */
function node(path, n) {
  const date = (/** @type {number} */ ms) => (ms ? dated(new Date(ms)) : "–");
  /** @type {[string, ...(Node|string)[]][]} */
  const facts = [
    ["live.zk.kind", ...kind(n)],
    ["live.zk.created", date(n.created)],
    ["live.zk.modified", date(n.modified) + ", " + t("live.zk.version", { n: n.version })],
    ["live.zk.acl", n.acl.join(", ") + (n.acl_cut ? ", …" : "")],
    ["live.zk.children", String(n.children)],
    [
      "live.zk.data",
      size(n.bytes) +
        (n.hex ? ", " + t("live.zk.hex") : "") +
        (n.data_cut ? ", " + t("live.zk.cut") : ""),
    ],
  ];
  const child = (/** @type {Child} */ c) => [
    [c.cut ? c.name + "…" : link(c.name, path.replace(/\/$/, "") + "/" + c.name)],
    ...(c.protected
      ? [[t("live.zk.closed")], [], []]
      : [kind(c), [size(c.bytes)], [String(c.children)]]),
  ];
  return [
    el("dl", {}, ...facts.flatMap(([key, ...is]) => [el("dt", {}, t(key)), el("dd", {}, ...is)])),
    n.data ? el("pre", { tabIndex: 0 }, n.hex ? n.data.replace(/../g, "$& ") : n.data) : "",
    n.children
      ? table(
          ["live.q.name", "live.zk.kind", "live.zk.data", "live.zk.children"],
          (n.rows ?? []).map(child),
        )
      : "",
  ];
}

/** @param {Session} session @returns {string} */
function connection({ client, member = "" }) {
  if (!client) return "–";
  const s = Math.round(client.silent_ms / 1000);
  return t(client.closed ? "live.zk.disconnected" : "live.zk.connected", { member, s });
}

/** @param {Session[]} all */
function sessions(all) {
  return table(
    ["live.zk.session", "live.zk.client", "live.zk.connection", "live.zk.timeout", "live.zk.owned"],
    all.map((s) => [
      [link(s.id, undefined, s.id)],
      [s.client?.address ?? t("live.zk.unknown")],
      [connection(s)],
      [t("live.zk.seconds", { s: s.timeout_s })],
      [...(s.nodes ?? []).flatMap((path) => [link(path, path), el("br", {})]), s.more ? "…" : ""],
    ]),
  );
}

/** @param {string[]} heads @param {(Node|string)[][][]} rows */
function table(heads, rows) {
  if (!rows.length) return note(t("live.zk.none"));
  const line = (/** @type {(Node|string)[][]} */ cells, tag = "td") =>
    el("tr", {}, ...cells.map((parts) => el(tag, {}, ...parts)));
  const head = heads.map((key) => [t(key)]);
  return el(
    "div",
    { className: "scroll" },
    el(
      "table",
      {},
      el("thead", {}, line(head, "th")),
      el("tbody", {}, ...rows.map((cells) => line(cells))),
    ),
  );
}

/** @param {Place} place @param {{next?: string}|null} page */
function pager(place, page) {
  const { path, from, earlier } = place,
    next = page?.next,
    start = el("input", { id: "tree-from", value: from, spellcheck: false });
  /** @param {string} id @param {string} key @param {Place|false} to */
  const button = (id, key, to) =>
    el("button", { id, type: "button", disabled: !to, click: () => to && load(to) }, t(key));
  const paged = next || from;
  return el(
    "form",
    {
      submit: (/** @type {Event} */ e) => {
        e.preventDefault();
        visit(path, start.value.trim());
      },
    },
    button("tree-again", "live.zk.again", place),
    ...(paged
      ? [
          button(
            "tree-back",
            "live.zk.back",
            earlier.length > 0 && {
              path,
              from: earlier.at(-1) ?? "",
              earlier: earlier.slice(0, -1),
            },
          ),
          button(
            "tree-next",
            "live.zk.next",
            !!next && { path, from: next, earlier: [...earlier, from] },
          ),
          el("label", {}, t("live.zk.from") + " ", start),
        ]
      : []),
  );
}
