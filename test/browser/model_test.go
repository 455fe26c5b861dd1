//go:build browser

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testenv"
	"veche/internal/service/page"
	"veche/internal/sim/model"
	"veche/internal/sim/model/scenes"
	"veche/raft"
)

// What the page is to reach. Times are of its own clock; a frame is its share of
// the main thread, and not how often a screen was refreshed. A machine that does
// something else meanwhile takes longer: the test prints what it measured, and
// make bench fails at slack times as much, which no other load explains.
const (
	firstStateMax = 2 * time.Second
	firstCrownMax = 30 * time.Second
	stepMax       = 1.0   // ms, p99 of running the world for a frame and handing its state over
	drawMax5      = 8.0   // ms, p99, with five servers
	drawMax9      = 14.0  // ms, p99, with nine
	seekMax       = 100.0 // ms, the slowest of many, anywhere in ten simulated minutes
	slack         = 4
)

// openModel opens the model's page, with what stands behind the address, and waits
// until it is alive. All panels are shown, unless it is a first visit: nothing behind
// the address.
func openModel(t *testing.T, behind string) (b *tab, origin string) {
	t.Helper()
	s := httptest.NewServer(page.Handler())
	t.Cleanup(s.Close)
	if r, err := http.Get(s.URL + "/model"); err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("the model is not in this test: run make model first (%v)", err)
	}
	b = open(t)
	b.visit(s.URL + "/model" + behind)
	await(t, "the model shows a state", 20*time.Second, func() (bool, string) {
		return js[bool](b, `typeof veche === "object" && veche.measures.firstState > 0`), "nothing yet"
	})
	if behind != "" {
		b.everything()
	}
	return b, s.URL
}

// everything shows all panels, in this profile from now on.
func (b *tab) everything() {
	b.t.Helper()
	js[bool](b, `localStorage.setItem("veche.all", "yes"), dispatchEvent(new Event("resize"))`)
}

// ending is how a scene ended in the page.
type ending struct {
	Beats  []string `json:"beats"`
	Broken []string `json:"broken"`
	Failed string   `json:"failed"`
	Hash   string   `json:"hash"`
	Now    float64  `json:"now"`
}

// later computes an expression that is a promise.
func later[T any](b *tab, expression string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// rest stops what plays.
func (b *tab) rest() {
	b.t.Helper()
	js[bool](b, `(() => { const p = document.getElementById("play"); if (p.getAttribute("aria-pressed") === "true") p.click(); return true; })()`)
}

// playThere plays a scene to its end in the page.
func (b *tab) playThere(id, lang string) (e ending) {
	b.t.Helper()
	out := later[string](b, fmt.Sprintf(`(async () => {
		await veche.open(%q, {lang: %q});
		const run = veche.run;
		for (let at = 0; at < 1200000 && !run.state.ended && !run.state.failed; ) run.on((at += 100));
		veche.frame();
		return JSON.stringify({beats: run.branch.happenings.filter((h) => h.what === "beat").map((h) => h.text),
			broken: run.state.broken.map((b) => b.promise), failed: run.state.failed, hash: run.hash(), now: run.state.now});
	})()`, id, lang))
	if err := json.Unmarshal([]byte(out), &e); err != nil {
		b.t.Fatalf("%s: %v in %s", id, err, out)
	}
	return e
}

// playHere plays a scene natively, up to the moment at which the page stood, and
// gives its hash.
func playHere(t *testing.T, id string, ms float64) string {
	t.Helper()
	s, err := model.Begin(scenes.All(), "scene "+id)
	if err != nil {
		t.Fatal(err)
	}
	for until := raft.Time(ms * 1e6); s.Run(until, ^uint64(0))&model.AtBeat != 0 || s.Now() < until; {
	}
	return fmt.Sprintf("%016x", s.Hash())
}

// Goal: every scene plays to its end in a real browser, in both languages, with
// the promises kept or broken as it says, and it is the very run that Go gives
// natively. Method: each scene in the page; beats, broken promises and hashes
// compared with the Go value and a native run. Scenes that leave rules out are
// played by the lab's build, which a native production build cannot repeat; their
// beats and promises are compared all the same.
func TestModel_EveryScenePlaysToItsEnd(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	hashes, lawless := 0, 0
	for k, scene := range scenes.All() {
		e := b.playThere(scene.ID, []string{"en", "ru"}[k%2])
		var beats []string
		for _, s := range scene.Steps {
			if s.Beat != "" {
				beats = append(beats, s.Beat)
			}
		}
		if !slices.Equal(e.Beats, beats) || e.Failed != "" {
			t.Errorf("%s: reached the beats %q of %q; %s", scene.ID, e.Beats, beats, e.Failed)
		}
		if scene.Breaks == "" && len(e.Broken) > 0 || scene.Breaks != "" && !slices.Contains(e.Broken, string(scene.Breaks)) {
			t.Errorf("%s: breaks %q, and %q was to break", scene.ID, e.Broken, scene.Breaks)
		}
		if shown := js[bool](b, `document.body.innerText.includes("MODIFIED RAFT")`); shown != (len(scene.Without) > 0) {
			t.Errorf("%s leaves out %q, and MODIFIED RAFT is shown: %v", scene.ID, scene.Without, shown)
		}
		if len(scene.Without) > 0 {
			lawless++
			continue
		}
		hashes++
		if here := playHere(t, scene.ID, e.Now); here != e.Hash {
			t.Errorf("%s: the browser's run has the hash %s, the native one %s", scene.ID, e.Hash, here)
		}
	}
	b.quietModel(origin)
	t.Logf("%d scenes: %d with the native run's hash, %d in a lab", hashes+lawless, hashes, lawless)
}

// quietModel fails when the page complained, or asked anybody but its own server.
func (b *tab) quietModel(origin string) {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.said {
		b.t.Errorf("the console says: %s", m)
	}
	for _, u := range b.asked {
		if !strings.HasPrefix(u, origin+"/") && !strings.HasPrefix(u, "blob:") && !strings.HasPrefix(u, "data:") {
			b.t.Errorf("the page asked for %s, which is not of %s", u, origin)
		}
	}
	if p := b.policies[origin+"/model"]; !strings.Contains(p, "default-src 'self'") || !strings.Contains(p, "'wasm-unsafe-eval'") {
		b.t.Errorf("the page came with the Content-Security-Policy %q", p)
	}
}

// Goal: a newcomer who opens the page for the first time sees an election, with a
// sentence that explains it, within half a minute and without a click.
func TestModel_FirstVisitShowsAnElection(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "")
	first := js[float64](b, `veche.measures.firstState`)
	if first > float64(firstStateMax.Milliseconds()) {
		testenv.TooSlow(t, "the first state came after %.0f ms", first)
	}
	took := await(t, "a second leader is seen, and a sentence with it", firstCrownMax, func() (bool, string) {
		said := js[string](b, `document.getElementById("beat").innerText`)
		led := js[bool](b, `veche.run.branch.happenings.some((h) => h.kind === "became_leader" && h.term > 1)`)
		return led && len(said) > 20, said
	})
	t.Logf("first state after %.0f ms, an election after %v: %q", first, took.Round(100*time.Millisecond), js[string](b, `document.getElementById("beat").innerText`))
	b.picture(artifacts(t), "first-visit", "light", 1600)
	b.quietModel(origin)
}

// Goal: a story begins with the ring and one sentence; panels come with the beats that
// need them; one key shows all of them, and is remembered; nothing is selected that was
// not clicked. In the end there is something to try, and the next story, from which the
// browser's Back leads here. Method: a scene that needs all panels, by its buttons.
func TestModel_StoryBringsInWhatItNeeds(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "")
	b.size(1366, 768)
	b.rest()
	later[bool](b, `veche.open("cluster-start", {lang: "en"}).then(() => true)`)
	panels := func() string {
		return js[string](b, `(veche.frame(), [...document.querySelectorAll("[data-panel]")].filter((p) => p.offsetParent).map((p) => p.dataset.panel).join(" "))`)
	}
	steps := func(n int) {
		js[bool](b, fmt.Sprintf(`(() => { for (let i = 0; i < %d; i++) veche.run.on(veche.run.state.now + 2000, {stop: true}); veche.frame(); return true; })()`, n))
	}
	const all = "cluster logs figure4 figure5 happened"
	for _, c := range []struct {
		steps int
		want  string
	}{{1, "cluster"}, {1, "cluster figure4"}, {2, all}, {1, all}} {
		if steps(c.steps); panels() != c.want {
			t.Errorf("at %s one sees %q, want %q", js[string](b, `veche.run.state.beat`), panels(), c.want)
		}
		if b.key("0"); panels() != all {
			t.Errorf("after the key 0 one sees %q", panels())
		}
		if b.key("0"); panels() != c.want {
			t.Errorf("after another 0 one sees %q", panels())
		}
	}
	if js[bool](b, `[...document.querySelectorAll(".v-halo")].some((e) => e.getClientRects().length)`) {
		t.Error("a server is selected that was not clicked")
	}
	steps(1)
	title := `document.getElementById("scene-title").textContent`
	was, offered := js[string](b, title), ""
	await(t, "the end offers something to try and the next story", 5*shownMax, func() (bool, string) {
		offered = js[string](b, `document.getElementById("tries").innerText`)
		return strings.Contains(offered, "Now you: ") && strings.Contains(offered, "Next: "), offered
	})
	b.press("#tries .done")
	await(t, "the next story is open", 5*shownMax, func() (bool, string) {
		now := js[string](b, title)
		return now != was && strings.Contains(offered, now), now
	})
	js[bool](b, `(setTimeout(() => history.back()), true)`)
	await(t, "the browser's Back leads to the scene before", 5*shownMax, func() (bool, string) {
		now := js[string](b, title)
		return now == was, now
	})
	b.quietModel(origin)
}

// Goal: everything can be done without a mouse. Method: keys alone open a scene,
// play it, step forwards and backwards, crash the leader through its menu, change
// the past and come back.
func TestModel_KeyboardAlone(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	press := func(keys string) {
		t.Helper()
		if err := chromedp.Do(b.ctx, chromedp.KeyEvent(keys)); err != nil {
			t.Fatal(err)
		}
	}
	b.rest()
	playing := `document.getElementById("play").getAttribute("aria-pressed") === "true"`
	js[bool](b, `veche.run.seek(900), true`)
	before := js[float64](b, `veche.run.state.steps`)
	press(kb.ArrowRight)
	if after := js[float64](b, `veche.run.state.steps`); after != before+1 {
		t.Errorf("the right arrow went from event %v to %v", before, after)
	}
	press(kb.ArrowLeft)
	if after := js[float64](b, `veche.run.state.steps`); after != before {
		t.Errorf("the left arrow came to event %v instead of %v", after, before)
	}
	press(" ")
	await(t, "the space bar plays", shownMax, func() (bool, string) { return js[bool](b, playing), "it rests" })
	press(" ")
	reached := map[string]bool{}
	for range 80 {
		press(kb.Tab)
		reached[js[string](b, `document.activeElement.id || document.activeElement.localName`)] = true
		if js[bool](b, `document.activeElement !== document.body && getComputedStyle(document.activeElement).outlineStyle === "none" && !document.activeElement.matches(":focus-visible")`) {
			t.Errorf("one does not see that %s has the focus", js[string](b, `document.activeElement.outerHTML.slice(0, 80)`))
		}
	}
	for _, id := range []string{"scene", "play", "speed"} {
		if !reached[id] {
			t.Errorf("the tabulator does not come to #%s", id)
		}
	}
	for key, panel := range map[string]string{"1": "cluster", "2": "logs", "3": "figure4", "4": "figure5"} {
		press(key)
		shown := js[string](b, `[...document.querySelectorAll("[data-panel]")].filter((p) => p.offsetParent && p.offsetHeight > 40).map((p) => p.dataset.panel).join(" ")`)
		if !strings.Contains(shown, panel) {
			t.Errorf("after the key %s one sees %q", key, shown)
		}
	}
	press("0")
	// The leader's menu, by the keyboard: the cluster is focused, the leader chosen.
	js[bool](b, `veche.run.seek(900), veche.frame(), true`)
	leader := js[int](b, `veche.run.state.servers.find((s) => s.role === "leader").id`)
	await(t, "the leader in the picture takes the focus", shownMax, func() (bool, string) {
		return js[bool](b, fmt.Sprintf(`(() => { const e = document.querySelector('v-cluster [data-server="%d"]'); e?.focus(); return !!e && document.activeElement === e; })()`, leader)),
			js[string](b, `document.activeElement.outerHTML.slice(0, 200)`)
	})
	press("m")
	await(t, "the server's menu opens", shownMax, func() (bool, string) {
		return js[bool](b, `document.activeElement.getAttribute("role") === "menuitem"`), js[string](b, `document.activeElement.outerHTML.slice(0, 200)`)
	})
	press(kb.Enter) // the first entry: crash
	await(t, "the leader is down, in a branch beside", shownMax, func() (bool, string) {
		return js[bool](b, fmt.Sprintf(`!veche.run.state.servers[%d].up && veche.run.branches.length === 2`, leader-1)),
			js[string](b, `JSON.stringify(veche.run.branches.map((b) => [b.name, b.at]))`)
	})
	b.quietModel(origin)
}

// Goal: the figures to reach, in this browser on this machine. Method: 300 frames
// with a write in every twentieth, five times over; the best of the five counts,
// because what else the machine does takes some frames, and not all of a round.
// Seeking is tried all over ten simulated minutes with a client that writes, and must arrive
// at its moment. Only make bench runs all five rounds and judges the times.
func TestModel_IsFast(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=cluster-start")
	for _, c := range []struct {
		nodes   int
		drawMax float64
	}{{5, drawMax5}, {9, drawMax9}} {
		out := later[string](b, fmt.Sprintf(`(async () => {
			await veche.openFree({nodes: %d, seed: 3});
			const run = veche.run, rounds = [];
			for (let round = 0; round < %d; round++) {
				const step = [], draw = [];
				for (let i = 0; i < 300; i++) {
					if (i %% 20 === 0) run.act("put x " + i + " @S1");
					const began = performance.now();
					run.on(run.state.now + 16.7, {lazy: true}); // as playing does
					const ran = performance.now();
					setTimeout(() => run.rest());
					veche.frame();
					draw.push(performance.now() - ran);
					step.push(ran - began);
					await new Promise((next) => requestAnimationFrame(next));
				}
				const at = (list, q) => list.sort((a, b) => a - b)[Math.floor(q * list.length)];
				rounds.push([at(step, 0.5), at(step, 0.99), at(draw, 0.5), at(draw, 0.99)]);
			}
			return JSON.stringify(rounds);
		})()`, c.nodes, testenv.Pick(1, 5)))
		var rounds [][4]float64
		if err := json.Unmarshal([]byte(out), &rounds); err != nil || len(rounds) == 0 {
			t.Fatalf("%v in %s", err, out)
		}
		best := rounds[0]
		for _, r := range rounds {
			for k := range r {
				best[k] = min(best[k], r[k])
			}
		}
		t.Logf("%d servers: step and state %.2f ms, p99 %.2f; drawing %.2f ms, p99 %.2f; best of %.1f", c.nodes, best[0], best[1], best[2], best[3], rounds)
		if best[1] > slack*stepMax {
			testenv.TooSlow(t, "with %d servers the p99 of a step is %.2f ms, at most %.1f were wanted", c.nodes, best[1], stepMax)
		}
		if best[3] > slack*c.drawMax {
			testenv.TooSlow(t, "with %d servers the p99 of drawing is %.2f ms, at most %.1f were wanted", c.nodes, best[3], c.drawMax)
		}
	}
	seeks := later[[]float64](b, `(async () => {
		await veche.openFree({nodes: 5, seed: 3});
		const run = veche.run, out = [];
		for (let at = 2000; at <= 600000; at += 2000) { run.seek(at); run.act("put x " + at + " @S1"); }
		let dice = 12345;
		for (let i = 0; i < 200; i++) {
			dice = (dice * 1103515245 + 12345) % 2147483648;
			const began = performance.now();
			run.seek(dice % 600000);
			out.push(performance.now() - began);
			if (Math.abs(run.state.now - dice % 600000) > 0.001) throw new Error("a seek to " + dice % 600000 + " ended at " + run.state.now);
		}
		return out; // the first of a place may have to be computed, and later ones not: all count
	})()`)
	sort.Float64s(seeks)
	t.Logf("seeking in ten minutes, 200 times: median %.0f ms, p99 %.0f, slowest %.0f; key frames hold %.0f MB",
		seeks[len(seeks)/2], seeks[len(seeks)*99/100], seeks[len(seeks)-1], js[float64](b, `veche.run.memory / 1e6`))
	if worst := seeks[len(seeks)-1]; worst > slack*seekMax {
		testenv.TooSlow(t, "the slowest seek took %.0f ms", worst)
	}
}

// Goal: nothing is cut off or runs over, in either language, at any size, light
// and dark. Method: the panels at sizes from a phone to a projector; whatever is
// wider than the window, or a control whose words do not fit, is an error; the
// pictures are kept.
func TestModel_FitsEveryScreen(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=two-masters")
	dir := artifacts(t)
	for _, lang := range []string{"en", "ru"} {
		b.playThere("two-masters", lang)
		js[bool](b, `veche.run.seek(veche.run.state.now * 0.55), veche.frame(), true`)
		for _, size := range []struct {
			name          string
			width, height int64
			scheme        string
		}{{"wide", 1600, 900, "light"}, {"projector", 1920, 1080, "dark"}, {"laptop", 1280, 720, "dark"}, {"phone", 390, 844, "light"}} {
			if err := chromedp.Do(b.ctx, chromedp.EmulateViewport(size.width, size.height)); err != nil {
				t.Fatal(err)
			}
			if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: size.scheme}}}); err != nil {
				t.Fatal(err)
			}
			later[bool](b, `new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`)
			over := js[[]string](b, `[...document.querySelectorAll("button, [role=tab], h1, h2, #beat, label, summary")]
				.filter((e) => e.offsetParent && (e.scrollWidth > e.clientWidth + 1 && getComputedStyle(e).overflow !== "auto" && getComputedStyle(e).textOverflow !== "ellipsis" && e.clientWidth > 0))
				.map((e) => e.outerHTML.slice(0, 100))
				.concat(document.documentElement.scrollWidth > innerWidth ? ["the page: " + document.documentElement.scrollWidth] : [])`)
			if len(over) > 0 {
				t.Errorf("%s at %d×%d runs over: %q", lang, size.width, size.height, over)
			}
			png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
			if err == nil {
				err = os.WriteFile(dir+"/model-"+lang+"-"+size.name+".png", png, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	b.quietModel(origin)
	t.Logf("the pictures are in %s", dir)
}

// Goal: a panel that has the screen for itself fills it, in a talk too. Method: each
// panel's key at the size of a small projector; the panel and the controls below it
// are measured.
func TestModel_PanelAloneFillsTheScreen(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=two-masters")
	b.rest()
	js[bool](b, `veche.run.seek(448), veche.frame(), true`)
	if err := chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 720)); err != nil {
		t.Fatal(err)
	}
	press := func(keys string) {
		t.Helper()
		if err := chromedp.Do(b.ctx, chromedp.KeyEvent(keys)); err != nil {
			t.Fatal(err)
		}
	}
	for _, talk := range []bool{false, true} {
		if talk {
			press("p")
			await(t, "the talk begins", shownMax, func() (bool, string) {
				return js[bool](b, `document.documentElement.classList.contains("talk")`), "it has not begun"
			})
		}
		for _, key := range []string{"1", "2", "3", "4", "5"} {
			press(key)
			high := js[[]float64](b, `[...document.querySelectorAll(".panel")].filter((p) => p.offsetParent).map((p) => p.offsetHeight)`)
			if len(high) != 1 || high[0] < 500 || high[0] > 720 {
				t.Errorf("key %s (talk: %v) shows panels that are %v pixels high; wanted one that fills the 720 there are", key, talk, high)
			}
			press("0")
		}
	}
	b.quietModel(origin)
}

// Goal: a link gives the same run again, changed past included.
func TestModel_LinkRepeatsARun(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=two-masters&seed=9")
	b.rest()
	js[bool](b, `veche.run.seek(700), veche.run.act("crash S2"), veche.run.seek(2600), veche.frame(), true`)
	hash := js[string](b, `veche.run.hash()`)
	link := js[string](b, `veche.link()`)
	b.visit("about:blank") // so that the page begins anew
	b.visit(origin + "/model" + link[strings.Index(link, "#"):])
	await(t, "the link gives the same moment of the same run", 20*time.Second, func() (bool, string) {
		now := js[string](b, `globalThis.veche?.run?.hash?.() ?? ""`)
		return now == hash, now + " instead of " + hash + " by " + link
	})
	if acts := js[int](b, `veche.run.branch.actions.length`); acts != 1 {
		t.Errorf("the run has %d actions", acts)
	}
	b.visit("about:blank")
	b.visit(origin + "/model#s=no-such-scene&t=x")
	await(t, "a link that is wrong says so", 20*time.Second, func() (bool, string) {
		text := js[string](b, `document.body?.innerText ?? ""`)
		return strings.Contains(text, "no-such-scene"), text
	})
	b.quietModel(origin)
}

// Goal: the one file works from a laptop's disk, without any server.
func TestModel_OneFileWorksWithoutServer(t *testing.T) {
	testenv.Parallel(t)
	dir := t.TempDir()
	write := exec.Command(testenv.Veche(t), "model", "--file", dir+"/veche-model.html")
	if out, err := write.CombinedOutput(); err != nil {
		t.Fatalf("write the file: %v\n%s", err, out)
	}
	b := open(t)
	b.visit("file://" + dir + "/veche-model.html#s=master-crash")
	await(t, "the file shows a state", 20*time.Second, func() (bool, string) {
		return js[bool](b, `typeof veche === "object" && veche.measures.firstState > 0`), js[string](b, `document.body.innerText`)
	})
	e := b.playThere("master-crash", "ru")
	if e.Failed != "" || len(e.Beats) == 0 || playHere(t, "master-crash", e.Now) != e.Hash {
		t.Errorf("%+v", e)
	}
	js[any](b, `document.getElementById("help").click()`)
	await(t, "the help has its words and its looks", 20*time.Second, func() (bool, string) {
		return js[bool](b, `document.querySelector("#box[open] .keys")?.computedStyleMap().get("display").value === "grid" && veche.run.state.ended`), js[string](b, `document.body.innerText`)
	})
}
