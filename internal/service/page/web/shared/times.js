// How the pages write the times of a real cluster: in the browser's zone, and in the order of ISO 8601.

import { num, t } from "./words.js";

const two = (/** @type {number} */ n) => String(n).padStart(2, "0");

/** Returns "2027-01-05". @param {Date} d */
export const day = (d) => `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())}`;

/** Returns "08:30:12", or "08:30:12.345". It is for an axis, whose heading has the rest. @param {Date} d */
export const timeOfDay = (d, exact = false) =>
  d.toTimeString().slice(0, 8) + (exact ? "." + String(d.getMilliseconds()).padStart(3, "0") : "");

/** Returns "+01:00". @param {Date} d */
export function zone(d) {
  const east = -d.getTimezoneOffset(),
    minutes = Math.abs(east);
  return (east < 0 ? "-" : "+") + two(Math.floor(minutes / 60)) + ":" + two(minutes % 60);
}

/** Returns "2027-01-05 08:30:12 +01:00". @param {Date} d */
export const dated = (d, exact = false) => `${day(d)} ${timeOfDay(d, exact)} ${zone(d)}`;

/** Returns a measured time in the unit that suits it. @param {number} ms */
export function duration(ms) {
  if (ms < 1000) return t("live.ms", { n: Math.round(ms) });
  if (ms < 120_000) return t("live.s", { n: num(ms / 1000, ms < 10_000 ? 1 : 0) });
  return t("live.min", { n: num(ms / 60_000, 1) });
}
