// Plays the scene of a rule, and returns the guarantees that have a tick although the picture contradicts them, and
// how often the picture has contradicted any.
async (rule) => {
  const rules = await (await fetch("built/model/rules.json")).json();
  await veche.open(rules.find((r) => r.name === rule).scene, { lang: "en" });
  const { run } = veche,
    committed = new Map(), // the term of each entry that a server has known to be committed
    wrong = new Set();
  let contradictions = 0;
  const termAt = (v, index) => v.log.find((e) => e.index === index)?.term,
    lacks = (v, index, term) => index >= (v.log[0]?.index ?? 1) && termAt(v, index) !== term;
  while (!run.state.ended && !run.state.failed) {
    run.on(run.state.now + 10);
    const servers = run.state.servers.filter((v) => v.part === "in"),
      pairs = servers.flatMap((a) => servers.filter((b) => a !== b).map((b) => [a, b])),
      leads = (v) => v.up && v.role === "leader",
      newest = Math.max(...servers.map((v) => v.term));
    for (const v of servers)
      for (const e of v.log) if (e.index <= v.commit && !committed.has(e.index)) committed.set(e.index, e.term);
    const shown = {
      "Election Safety": pairs.some(([a, b]) => leads(a) && leads(b) && a.term === b.term),
      "Log Matching": pairs.some(([a, b]) =>
        a.log.some(
          (e) => termAt(b, e.index) === e.term && a.log.some((x) => x.index < e.index && lacks(b, x.index, x.term)),
        ),
      ),
      "Leader Completeness": servers.some(
        (v) => leads(v) && v.term === newest && [...committed].some(([i, term]) => lacks(v, i, term)),
      ),
      "State Machine Safety": pairs.some(([a, b]) =>
        a.log.some((e) => e.index <= Math.min(a.applied, b.applied) && lacks(b, e.index, e.term)),
      ),
      "A Committed Entry Is On A Majority Of Disks": [...committed].some(
        ([i, term]) => 2 * servers.filter((v) => !lacks(v, i, term)).length <= servers.length,
      ),
    };
    veche.frame();
    document.getElementById("promises").draw();
    const ticked = [...document.querySelectorAll("#promises li.v-holds")].map((e) => e.textContent.slice(2));
    for (const name of ticked) if (shown[name]) wrong.add(name);
    if (ticked.length > 6) wrong.add(ticked.at(-1)); // only those with a chip are checked at each step
    contradictions += Object.values(shown).includes(true);
  }
  return { wrong: [...wrong], contradictions };
}
