// claims() visits each second of what the dashboard has, and returns what it says of each: its date, whether the
// verdict calls it healthy, and whether Figure 5 draws normal operation there. The first is the moment that is shown.
() => {
  const $ = (id) => document.getElementById(id), figure = $("figure5");
  const seek = (at) => document.dispatchEvent(new CustomEvent("seek", { detail: { at } }));
  const covers = (rect, x) => rect.checkVisibility() && x >= rect.x.baseVal.value && x < rect.x.baseVal.value + rect.width.baseVal.value;
  const claim = (back = 0) => {
    if (!back) figure.draw();
    const x = figure.x(figure.now - 1000 * back) - 1, terms = [...figure.tops.live.values()].map((top) => top.item.normal);
    const gaps = [...figure.querySelectorAll(".v-unseen rect, .v-leaderless rect")];
    return {
      second: Date.parse($("when").textContent.replace(" ", "T").replace(" ", "")) / 1000 - back,
      verdict: $("verdict").textContent,
      healthy: !back && $("verdict").textContent.includes("is healthy"),
      normal: terms.some((rect) => covers(rect, x)) && !gaps.some((rect) => covers(rect, x)),
    };
  };
  let error; // of a listener, which dispatchEvent does not throw
  addEventListener("error", (e) => (error = e.error));
  const all = [claim()], was = $("badge").dataset.as, shown = figure.now, end = figure.history.end;
  // Figure 5 may draw moments that cannot be visited.
  for (let back = 1; shown - 1000 * back > figure.from; back++) all.push(claim(back));
  for (let at = end; at > end - 40_000; at -= 900) {
    seek(at);
    all.push(claim());
  }
  seek(was === "past" || was === "rec" ? shown : -1);
  if (error) throw error;
  return all;
}
