// captions(scene, rule, lang) plays a scene without a rule. At each step it compares the caption with the scene's own
// texts and with the checker. It returns its complaints, and the number of steps at which a guarantee was broken.
async (scene, rule, lang) => {
  const $ = (id) => document.getElementById(id);
  const words = await import("/web/shared/words.js");
  const told = await (await import("/built/model/story.js")).telling(scene);
  await words.setLang(lang, "lab");
  await veche.open(scene, { without: [rule] });
  const run = veche.run, complaints = new Set(), own = [told.about, ...Object.values(told.beats)];
  let broken = 0;
  for (let steps = 0; steps < 30 && !run.state.ended && !run.state.failed; steps++) {
    run.on(run.state.now + 30_000, { stop: true });
    veche.frame();
    const caption = $("beat-text").textContent, list = $("events").textContent;
    if (own.some((text) => caption.includes(text) || list.includes(text))) complaints.add("the scene's own text: " + caption);
    const says = caption.includes(words.t("say.broken", { text: "" })), red = !!document.querySelector("#promises span.v-broken:not([hidden])");
    if (says !== red || (run.state.broken.length && !says)) complaints.add(`a mark is red: ${red}; the caption: ${caption}`);
    for (const { promise } of run.state.broken) {
      const plain = words.meaning(promise);
      if (plain === words.t("breach.other") || !caption.includes(plain)) complaints.add("no plain words for " + promise);
    }
    if (lang === "ru" && /\b[a-z]{3}/.test(caption.split("НАРУШЕНО")[1] ?? "")) complaints.add("English: " + caption);
    if (says) broken++;
  }
  return { complaints: [...complaints], broken };
}
