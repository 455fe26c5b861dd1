// walk(seed, steps) uses random controls of the model's page, and returns its complaints and what it has used.
async (seed, steps) => {
  const random = (n) => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) % 65521 % n;
  const $ = (id) => document.getElementById(id);
  const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
  const complaints = new Set(), used = [];
  const complain = (what) => complaints.add(what + "; after " + used.slice(-4).join(" > ") + ", at " + veche.link());
  // A drawing may change a size while it adapts to one. The browser reports that as an error, and lets it adapt again in
  // the next frame. That is only a fault if the size does not settle.
  let resizes = 0;
  addEventListener("error", (e) => {
    if (!e.message.startsWith("ResizeObserver loop") || ++resizes > 5) complain("script error: " + e.message);
  });
  addEventListener("unhandledrejection", (e) => complain("script error: " + e.reason));

  // These open a dialog of the browser, or leave the page. Full screen needs a real click, and has its own test.
  const foreign = "a[href]:not([href^='#']), input[type=file], [data-do=recording]";
  document.documentElement.requestFullscreen = async () => {};
  const inEffect = "[aria-selected=true], [aria-current=true]";
  const controls = () => {
    const scope = $("box").open ? $("box") : $("menu").hidden ? document.body : $("menu");
    const all = scope.querySelectorAll("button, a[href], select, summary, input[type=checkbox], input[type=range], [data-server]");
    return [...all].filter((e) => e.checkVisibility({ visibilityProperty: true }) && !e.disabled && !e.matches(foreign + "," + inEffect));
  };
  const picture = () =>
    [document.documentElement.outerHTML, location.hash, veche.run.state.now, veche.run.state.steps, veche.run.heard,
      ...[...document.querySelectorAll("input, select")].map((e) => e.value + e.checked)].join();
  const use = (e) => {
    const box = e.getBoundingClientRect(), at = { bubbles: true, clientX: box.x + box.width / 2, clientY: box.y + box.height / 2 };
    if (e.matches("[data-server]")) return dispatchEvent(new CustomEvent("aim", { detail: { kind: "server", id: Number(e.dataset.server), x: at.clientX, y: at.clientY } }));
    if (e.matches("select")) e.selectedIndex = (e.selectedIndex + 1) % e.length;
    else if (e.matches("[type=range]")) e.value = e.value === e.max ? e.min : Number(e.value) + 1;
    else return e.click();
    for (const kind of ["input", "change"]) e.dispatchEvent(new Event(kind, { bubbles: true }));
  };
  const read = () => {
    const texts = ["beat-text", "toast", "menu", "box"].map((id) => ($(id).checkVisibility() ? $(id).innerText : ""));
    for (const text of [...texts, ...[...$("events").children].map((e) => e.lastChild.textContent)]) {
      if (/does not come about|\{\w+\}|undefined|NaN|\[object|\b(ui|menu|say|event|reason)\.[a-z]/.test(text)) complain("raw text: " + text.slice(0, 200));
      if (/could not be loaded|[Нн]е загрузил|This cannot be done:|Так нельзя:/.test(text)) complain("a failure: " + text.slice(0, 200));
    }
    for (const e of $("events").children) {
      const text = e.lastChild.textContent, needs = e.matches(".vote_granted, .vote_refused, .pre_vote_granted, .pre_vote_refused, .answered.refused");
      if (/:\s*$/.test(text) || (needs && !text.includes(": "))) complain("no reason: " + text);
    }
  };

  for (let k = 0; k < steps; k++) {
    if ($("play").getAttribute("aria-pressed") === "true") {
      await sleep(random(300));
      if ($("play").getAttribute("aria-pressed") === "true" && !$("box").open) $("play").click();
    }
    // A talk shows few controls, and only a key ends it.
    if (document.documentElement.matches(".talk") && !random(6))
      document.body.dispatchEvent(new KeyboardEvent("keydown", { code: "Escape", bubbles: true }));
    await sleep(30);
    $("toast").hidden = true;
    const all = controls(), e = all[random(all.length)];
    if (!e) {
      $("menu").dispatchEvent(new KeyboardEvent("keydown", { key: "Escape" })); // a menu that only explains
      continue;
    }
    used.push(e.id || e.dataset.tip || e.textContent.trim().slice(0, 40) || e.localName);
    const before = picture();
    use(e);
    let waited = 0;
    for (; picture() === before && waited < 10_000; waited += 25) await sleep(25);
    if (waited >= 10_000) complain("nothing happens");
    await sleep(60);
    read();
  }
  return { complaints: [...complaints], used };
}
