// What the page says, in the language of whoever looks at it: English or Russian.

import { json } from "./files.js";

/** @typedef {import("./types.js").Happening} Happening */

/** The languages that there are. */
export const langs = ["en", "ru"];

/** The language that is spoken now; change it with setLang. */
export let lang = "en";

/** @type {Record<string, string>} */
let texts = {};
let plural = new Intl.PluralRules("en");

/** Which texts are wanted beside those of every page: "live.", "lab.", "more." and "many.". @type {Set<string>} */
const parts = new Set([""]);

let wanted = "en"; // the language that was asked for last

/**
 * Speaks a language from now on; the promise is kept once its texts are there.
 * @param {string} l "en" or "ru"; "" adds texts to the language there is; anything else becomes English
 * @param {...("live"|"lab"|"more"|"many")} also texts that are wanted too
 */
export async function setLang(l, ...also) {
  if (l) wanted = langs.includes(l) ? l : "en";
  for (const part of also) parts.add(part + ".");
  const mine = wanted,
    folder = (/** @type {string} */ part) => (["", "live."].includes(part) ? "shared" : "model"),
    found = await Promise.all([...parts].map((p) => json(`${folder(p)}/text/${p}${mine}.json`)));
  if (mine !== wanted) return setLang(""); // another language was asked for meanwhile
  texts = Object.assign(mine === lang ? texts : {}, ...found);
  lang = mine;
  plural = new Intl.PluralRules(mine);
}

/**
 * The text of a key. {name} is replaced by that parameter, and {n:entry|entries}
 * by the form of the word that goes with the number n. A key that is not there is
 * given back as it is, so that one sees which it was.
 * @param {string} key
 * @param {Record<string, string|number>} [params]
 * @returns {string}
 */
export function t(key, params) {
  return (texts[key] ?? key).replace(/\{(\w+)(?::([^}]*))?\}/g, (all, name, forms) => {
    const v = params?.[name];
    return v === undefined
      ? all
      : forms
        ? form(Number(v), forms.split("|"))
        : typeof v === "number"
          ? comma(String(v))
          : v;
  });
}

/** A number with a fraction as the language writes it. @param {string} n */
const comma = (n) => (lang === "ru" ? n.replace(".", ",") : n);

/** A number with so many digits behind the point, or the comma. @param {number} v @param {number} digits */
export const num = (v, digits) => comma(v.toFixed(digits));

/** Whether there is a text of that key. @param {string} key */
export const has = (key) => key in texts;

/** The form of a word that goes with a number. @param {number} n @param {string[]} forms */
function form(n, forms) {
  const order = lang === "ru" ? ["one", "few", "many"] : ["one", "other"];
  const i = order.indexOf(plural.select(n));
  return forms[i < 0 ? Math.min(1, forms.length - 1) : i] ?? forms[forms.length - 1];
}

/**
 * A message's name as papers write it: "request_vote" is RequestVote. These stay
 * English in every language.
 * @param {string} kind
 */
export function rpc(kind) {
  if (kind === "append") return "AppendEntries";
  if (kind === "append_reply") return "AppendEntriesReply";
  return kind.replace(/(^|_)(\w)/g, (_, __, c) => c.toUpperCase());
}

/** Events whose sentence contains the reason. */
const explained = new Set(["started", "truncated", "removed", "claimed"]);

/** The rules that the shown run leaves out. A reason must not name one of them. @type {string[]} */
let without = [];

/** @param {string[]} rules */
export const leaveOut = (rules) => (without = rules);

/** Why a vote is granted: no rule speaks against it. @param {boolean} pre @param {Record<string, string|number>} p */
function grounds(pre, p) {
  const rules = [pre ? "checkquorum" : "one-vote-per-term", "election-restriction"];
  const kept = rules.filter((rule) => !without.includes(rule)).map((rule) => t("why." + rule, p));
  return ": " + (kept.join(t("why.and")) || t("why.none"));
}

/** A promise's name as a part of a key. @param {string} name */
const slug = (name) => name.toLowerCase().replace(/[^a-z]+/g, "-");

/** What it means that a promise is broken, in plain words; "" until the lab's texts are there. @param {string} name */
export const meaning = (name) => texts["breach." + slug(name)] ?? texts["breach.other"] ?? "";

/** How a promise was broken. The core has the details in English, so other languages get the servers that it names. @param {string} name @param {string} how */
export function breach(name, how) {
  const details = lang === "en" ? how : [...new Set(how.match(/\b[SC]\d+\b/g))].join(", ");
  return meaning(name) + (details ? ` (${details})` : "");
}

/**
 * Tells what happened in one sentence without a full stop.
 * @param {Happening} h
 * @param {(id: number) => string} [name] what a server is called; S1 … if it is not given
 * @returns {string}
 */
export function say(h, name = (id) => "S" + id) {
  const p = {
    node: name(h.node),
    peer: name(h.peer),
    term: h.term,
    index: h.index,
    text: h.text,
    rest: "",
    kind: h.kind,
    rpc: rpc(h.kind),
    client: h.client,
    value: h.value,
  };
  switch (h.what) {
    case "event": {
      let key = "event." + h.kind;
      if (h.peer && has(key + ".peer")) key += ".peer";
      if (h.reason && has(key + ".not")) key += ".not";
      if (h.kind.endsWith("vote_granted")) return t(key, p) + grounds(h.kind.startsWith("pre_"), p);
      return t(has(key) ? key : "say.other", p) + (explained.has(h.kind) ? "" : because(h.reason));
    }
    case "did":
      return command(h.text);
    case "asked":
      return t("say.asked", { ...p, text: request(h.text) });
    case "broken":
      return t("say.broken", { text: promise(h.kind) + ": " + breach(h.kind, h.text) });
    case "beat":
      return h.text;
    case "answered":
      return (
        t(
          "say." +
            (h.client ? (h.kind === "done" && h.value ? "read" : h.kind) : "change." + h.kind),
          { ...p, text: request(h.text), key: h.text.split(" ")[1] ?? "" },
        ) + because(h.reason)
      );
    case "fault":
      return t("fault." + h.kind, p);
  }
  return t("say." + h.what, p);
}

/** The second half of a sentence, or nothing without a reason. @param {string} reason */
export const because = (reason) =>
  reason
    ? ": " + (has("reason." + reason) ? t("reason." + reason) : reason.replaceAll("_", " "))
    : "";

/** What a promise is called; those without a name of their own keep the core's. @param {string} name */
export const promise = (name) => {
  const key = "promise." + slug(name);
  return has(key) ? t(key) : name;
};

/** A client's request in words: "put x 1" is "write x = 1". @param {string} line */
export function request(line) {
  const [verb, key = "", value = ""] = line.split(" ");
  return has("ask." + verb) ? t("ask." + verb, { key, value }) : line;
}

/** The kinds of messages that commands name otherwise than rpc does. @type {Record<string, string>} */
const kinds = {
  vote: "request_vote",
  offer: "install_snapshot",
  fetch: "snapshot_fetch",
  chunk: "snapshot_chunk",
};

/** The arguments of a command in words: servers, links, times and changes. @param {string[]} args */
function listed(args) {
  const out = [];
  const rest = args.map((a) => a.replace(/,$/, ""));
  for (let a; (a = rest.shift()) !== undefined;) {
    const [from, to] = a.split(">"),
      time = /^([\d.]+)(ms|s)$/.exec(a);
    if (to) {
      const back = rest.indexOf(to + ">" + from),
        end = (/** @type {string} */ e) => (e === "*" ? t("arg.all") : e);
      if (back >= 0) rest.splice(back, 1);
      out.push(end(from) + (back >= 0 || from === to ? " ↔ " : " → ") + end(to));
    } else if (time) out.push(t("unit." + time[2], { n: Number(time[1]) }));
    else if (a[0] === "@") out.push(t("arg.at", { n: a.slice(1) }));
    else if (/^x[\d.]+$/.test(a)) out.push(t("arg.rate", { n: Number(a.slice(1)) }));
    else if (has("arg.of." + a)) out.push(t("arg.of." + a, { n: rest.shift() ?? "" }));
    else out.push(has("arg." + a) ? t("arg." + a) : a);
  }
  return out.join(", ");
}

/**
 * A command in words: "crash S1" is "S1: the process is killed".
 * @param {string} line
 */
export function command(line) {
  const [verb, ...args] = line.trim().split(/\s+/);
  if (has("ask." + verb)) {
    const node = args.find((a) => a[0] === "@")?.slice(1) ?? "";
    return t("did.ask", { node, text: request(line) });
  }
  let rest = listed(args) || (verb === "heal" ? "" : t("arg.everyone"));
  if (verb === "split") {
    const sides = args.join(" ").split("|");
    rest = new Intl.ListFormat(lang).format(
      sides.map((side) => "(" + listed(side.match(/S\d+/g) ?? []) + ")"),
    );
  } else if (verb === "end") rest = args[0];
  else if (["hold", "drop", "double"].includes(verb)) {
    const kind = args[0] === "all" ? "" : rpc(kinds[args[0]] ?? args[0].replaceAll("-", "_"));
    rest = (kind + " " + listed(args.slice(1))).trim();
  }
  const key = "did." + verb + (verb === "heal" && rest ? ".some" : "");
  return has(key) ? t(key, { rest }) : line;
}
