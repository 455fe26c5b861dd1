//go:build browser

package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"veche/internal/dev/testenv"
	"veche/internal/sim/model/scenes"
)

// pause lets the page draw twice.
const pause = `new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`

// clashes are texts of a drawing that lie on one another or stick out of it. A box
// is as tall as its letters, not as its line; what flies may
// meet anything, and the flag of the moment in Figure 5 may hide ticks, not cut them.
const clashes = `(() => {
	const out = [];
	for (const d of document.querySelectorAll(".v-drawing")) {
		const svg = d.querySelector("svg.v-sheet"), edge = d.getBoundingClientRect();
		if (!svg || !d.offsetParent) continue;
		const all = [...svg.querySelectorAll("text")].filter((e) => e.textContent.trim() && e.getClientRects().length && !e.closest(".v-flight, .v-tick, .v-now")).map((e) => {
			const b = e.getBoundingClientRect();
			return {e, x0: b.left, x1: b.right, y0: b.top + b.height / 5, y1: b.bottom - b.height / 5};
		});
		const flag = d.querySelector(".v-now path")?.getBoundingClientRect();
		for (const e of flag?.width ? d.querySelectorAll(".v-tick text") : []) {
			const b = e.getBoundingClientRect();
			if (b.width && (b.left < flag.left - 1 && b.right > flag.left + 1 || b.right > flag.right + 1 && b.left < flag.right - 1)) out.push(d.id + ": the flag cuts " + e.textContent);
		}
		all.forEach((a, i) => {
			if (d.id !== "logs" && (a.x0 < edge.left - 1 || a.x1 > edge.right + 1 || a.y0 < edge.top - 1 || a.y1 > edge.bottom + 1)) out.push(d.id + ": " + a.e.textContent + " is cut");
			for (const b of all.slice(i + 1))
				if (Math.min(a.x1, b.x1) - Math.max(a.x0, b.x0) > 1.5 && Math.min(a.y1, b.y1) - Math.max(a.y0, b.y0) > 1) out.push(d.id + ": " + a.e.textContent + " lies on " + b.e.textContent);
		});
	}
	return out;
})()`

// size gives the window a size.
func (b *tab) size(width, height int64) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, chromedp.EmulateViewport(width, height)); err != nil {
		b.t.Fatal(err)
	}
	later[bool](b, pause)
}

// Goal: one can read every word of the drawings, also right after entries were
// thrown away, and when logs are not looked at while scenes change. Method: the
// boxes of all texts at the ends of scenes, in both languages, on a laptop and, one
// panel after the other, on a phone.
func TestDrawing_NoWordLiesOnAnother(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	b.rest()
	look := func(where string) {
		t.Helper()
		await(t, "the end of the story has its buttons, which need room", 5*shownMax, func() (bool, string) {
			return js[bool](b, `!!document.querySelector("#tries .done")`), where
		})
		await(t, where+": nothing is cut once all texts are there", 5*shownMax, func() (bool, string) {
			later[bool](b, pause)
			bad := js[[]string](b, `veche.frame(), `+clashes)
			return len(bad) == 0, fmt.Sprintf("%q", bad)
		})
	}
	tab := func(i int) {
		js[bool](b, fmt.Sprintf(`document.querySelectorAll("#tabs button")[%d].click(), true`, i))
	}
	for k, id := range []string{"master-crash", "two-masters", "figure-7", "figure-8", "even-sizes", "power-cut", "membership"} {
		for _, lang := range []string{"en", "ru"} {
			b.size(1280, 720)
			b.playThere(id, lang)
			look(id + " in " + lang)
			if lang == []string{"en", "ru"}[k%2] {
				b.size(390, 844)
				for i := range 4 {
					tab(i)
					look(fmt.Sprintf("%s in %s on a phone, panel %d", id, lang, i+1))
				}
			}
		}
	}
	for _, id := range []string{"figure-7", "figure-8"} { // the logs of the one are not seen to fall in the other
		tab(0)
		b.playThere(id, "en")
		tab(1)
		look(id + " after another scene, on a phone")
	}
	b.quietModel(origin)
}

// tangles plays a scene, and looks at its rings at every beat in several sizes: which
// line of a client, which client, word, vote, sign and message is on something that it
// should not be on, and which servers touch. It also returns the sizes of the words of
// roles, in radii.
const tangles = `(async (id, lang) => {
	await veche.open(id, {lang});
	const run = veche.run, ring = document.getElementById("cluster"), bad = new Set(), sizes = {};
	const box = (e) => { const b = e.getBoundingClientRect(); return {x0: b.left, x1: b.right, y0: b.top, y1: b.bottom}; };
	const meet = (a, b, by = 1) => Math.min(a.x1, b.x1) - Math.max(a.x0, b.x0) > by && Math.min(a.y1, b.y1) - Math.max(a.y0, b.y0) > by;
	const far = (b, p) => Math.hypot(Math.max(b.x0, Math.min(p.x, b.x1)) - p.x, Math.max(b.y0, Math.min(p.y, b.y1)) - p.y);
	const look = (c, at) => {
		const seen = (q) => [...c.querySelectorAll(q)].filter((e) => e.getClientRects().length && (e.textContent || e.localName !== "text"));
		const off = c.sheet.svg.getBoundingClientRect();
		const along = (line, each) => { for (let s = 0, long = line.getTotalLength(); s <= long; s += 4) { const p = line.getPointAtLength(s); each({x: p.x + off.left, y: p.y + off.top}); } };
		const discs = seen(".v-node").map((g) => { const b = box(g.querySelector(".v-disc")); return {id: +g.dataset.server, x: (b.x0 + b.x1) / 2, y: (b.y0 + b.y1) / 2, r: (b.x1 - b.x0) / 2}; });
		for (const a of discs) for (const b of discs) if (a.id < b.id && Math.hypot(a.x - b.x, a.y - b.y) < 2.45 * a.r) bad.add(at + "S" + a.id + " touches S" + b.id);
		const words = seen(".v-label text, .v-landword, .v-link text").map((e) => { const b = box(e), cut = (b.y1 - b.y0) / 5; return {e, ...b, y0: b.y0 + cut, y1: b.y1 - cut}; });
		for (const t of words) if (t.e.matches(".v-landword")) for (const d of discs) if (far(t, d) < d.r) bad.add(at + t.e.textContent + " is behind S" + d.id);
		const all = [...words, ...seen(".v-client text").map((e) => ({e, ...box(e)}))], signs = seen(".v-wiresign").map((e) => ({e, ...box(e)}));
		words.forEach((t, i) => {
			for (const b of words.slice(i + 1)) if (meet(t, b)) bad.add(at + t.e.textContent + " is on " + b.e.textContent);
			for (const b of signs) if (meet(t, b, 2)) bad.add(at + t.e.textContent + " is on the sign of a link");
		});
		for (const g of seen(".v-client")) {
			const name = g.querySelector(".v-clientname").textContent;
			const own = [...g.querySelectorAll("text, .v-clientbox")].map(box);
			for (const d of discs) for (const b of own) if (far(b, d) < d.r * 1.1) bad.add(at + name + " is on S" + d.id);
			for (const t of [...words, ...signs]) for (const b of own) if (meet(b, t, 2)) bad.add(at + name + " is on " + (t.e.textContent || "the sign of a link"));
			for (const l of seen(".v-cut .v-wireline, .v-oneway .v-wireline, .v-slow .v-wireline")) along(l, (p) => { for (const b of own) if (p.x > b.x0 && p.x < b.x1 && p.y > b.y0 && p.y < b.y1) bad.add(at + "a link passes through " + name); });
			along(g.querySelector(".v-clientwire"), ({x, y}) => {
				for (const d of discs) if (d.id !== g.what.from && Math.hypot(d.x - x, d.y - y) < d.r * 1.1) bad.add(at + "the line of " + name + " passes behind S" + d.id);
				for (const t of all) if (t.e.parentNode !== g && x > t.x0 && x < t.x1 && y > t.y0 + 2 && y < t.y1 - 2) bad.add(at + "the line of " + name + " passes through " + t.e.textContent);
			});
		}
		for (const g of seen(".v-node")) {
			const role = g.querySelector(".v-role"), r = g.querySelector(".v-disc").r.baseVal.value;
			if (!role.getClientRects().length) continue;
			sizes[g.dataset.as] = Math.round(parseFloat(role.getAttribute("font-size")) / r * 100);
			const word = box(role);
			for (const v of [...g.querySelectorAll(".v-pip")].filter((v) => v.getClientRects().length).map(box)) {
				if (far(word, {x: (v.x0 + v.x1) / 2, y: (v.y0 + v.y1) / 2}) < (v.x1 - v.x0) / 2 - 1) bad.add(at + "a vote is on the word " + role.textContent);
			}
			if (role.getBBox().width > r * 1.8) bad.add(at + role.textContent + " is wider than its server");
		}
		for (const e of seen("text")) if (/undefined|NaN|^[a-z]+\.[a-z]+$/.test(e.textContent)) bad.add(at + e.textContent + " is no word");
		const flying = seen(".v-sheet .v-flight .v-shape").map(box);
		for (const crown of seen(".v-crown").map(box)) for (const f of flying) if (meet(crown, f, 4)) bad.add(at + "a message is on a crown");
		for (const d of discs) for (const f of flying) if (far(f, d) < d.r * 1.03) bad.add(at + "a message is on S" + d.id);
		for (const b of seen(".v-basebody").map(box)) for (const d of discs) if (far(b, d) < d.r * 1.2) bad.add(at + "the database is on S" + d.id);
	};
	const beside = !ring.offsetParent;
	for (let i = 0; beside && i < 100 && !document.querySelector("v-ring .v-node"); i++) await new Promise((next) => setTimeout(next, 100));
	let last = "";
	for (let n = 0; n < 12 && !run.state.ended && !run.state.failed; n++) {
		for (let k = 0, beat = run.state.beat; k < 200 && run.state.beat === beat && !run.state.ended; k++) run.on(run.state.now + 100, {stop: true});
		if (run.state.beat === last) continue; // the end
		last = run.state.beat;
		veche.frame();
		if (beside) document.querySelectorAll("v-ring").forEach((c, i) => look(c, id + " at " + last + ", " + (i + 1) + " of several: "));
		else for (const [w, h, em] of [[674, 335, 14], [716, 650, 14], [950, 560, 15], [380, 500, 15]]) {
			ring.em = em;
			ring.toggleAttribute("termless", h === 650); // as before Figure 5 has come
			ring.resized(w, h + (ring.hasAttribute("plain") ? 0 : ring.legend.offsetHeight));
			ring.state = run.state;
			look(ring, id + " at " + last + ", " + w + " wide: ");
		}
	}
	return {bad: [...bad], sizes};
})`

// Goal: in no scene does a client's line pass behind a server or through words, a vote
// lie on a candidate's name, or a message on a crown; no words lie on one another, and a
// role's word is as large in each language. Method: the ring of every scene, at every
// beat, in several sizes, and the small rings of scenes side by side.
func TestDrawing_NothingIsInTheWay(t *testing.T) {
	testenv.Parallel(t)
	sizes := map[string]float64{}
	for k, lang := range []string{"en", "ru", "en", "ru", "en", "ru"} {
		t.Run(fmt.Sprint(lang, k), func(t *testing.T) { // in a browser of its own, since a test has two minutes
			b, origin := openModel(t, "#s=cluster-start")
			b.rest()
			b.size(1366, 768)
			for n, scene := range scenes.All() {
				if n%6 != k {
					continue
				}
				got := later[struct {
					Bad   []string
					Sizes map[string]float64
				}](b, fmt.Sprintf(`%s(%q, %q)`, tangles, scene.ID, lang))
				for _, bad := range got.Bad {
					t.Error(bad)
				}
				for role, size := range got.Sizes {
					if known, ok := sizes[role]; ok && size != known {
						t.Errorf("%s: the word of the role %s has the size %v, and %v elsewhere", scene.ID, role, size, known)
					}
					sizes[role] = size
				}
			}
			b.quietModel(origin)
		})
	}
	t.Logf("sizes of the words of roles, in hundredths of a radius: %v", sizes)
}

// Goal: the sides of a partition do not overlap, and each counts a majority of the members that it
// knows. Method: scenes with partitions in a small ring; each outline is followed.
func TestDrawing_SidesOfAPartition(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	b.rest()
	b.size(1366, 768)
	for id, want := range map[string]string{"disruptive-return": "1 of 5, 4 of 5", "membership-by-hand": "2 of 3, 3 of 5"} {
		got := later[string](b, fmt.Sprintf(`(async () => {
			await veche.open(%q, {lang: "en"});
			veche.run.seek(210);
			veche.frame();
			const lands = [...document.querySelectorAll("#cluster .v-land")].filter((e) => e.getClientRects().length);
			for (const a of lands) for (let s = 0; s < a.getTotalLength(); s += 4)
				if (lands.some((b) => b !== a && b.isPointInFill(a.getPointAtLength(s)))) return "they overlap";
			return lands.map((e) => e.nextSibling.textContent).sort().join(", ");
		})()`, id))
		if got != want {
			t.Errorf("%s: %s; want %s", id, got, want)
		}
	}
	b.quietModel(origin)
}

// Goal: nothing covers the button that plays on a phone. Method: the page says something,
// in the simple view and with all panels; what is at the corners of the button is looked up.
func TestDrawing_PlayIsFreeOnAPhone(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "")
	b.size(390, 844)
	b.rest()
	for _, view := range []string{"simple", "full"} {
		later[bool](b, `veche.open("no-such-scene").then(() => true)`)
		await(t, "the page says that there is no such scene", 5*shownMax, func() (bool, string) {
			return !js[bool](b, `document.getElementById("toast").hidden`), "nothing is said"
		})
		over := js[[]string](b, `(() => {
			const play = document.getElementById("play"), r = play.getBoundingClientRect();
			return [[r.left + 4, r.top + 4], [r.right - 4, r.top + 4], [r.left + 4, r.bottom - 4], [r.right - 4, r.bottom - 4]]
				.map(([x, y]) => document.elementFromPoint(x, y)).filter((e) => !play.contains(e)).map((e) => e?.id || e?.localName || "outside of the screen");
		})()`)
		if len(over) > 0 {
			t.Errorf("in the %s view the button is covered by %q", view, over)
		}
		b.everything()
	}
	b.quietModel(origin)
}

// Goal: servers stand apart, whatever their number, and messages pass below crowns.
// Method: the circles of the rings of timers with seven and nine servers, and no
// ring on the words of another server; the order in the drawing.
func TestDrawing_ServersStandApart(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	b.rest()
	for _, nodes := range []int{5, 7, 9} {
		later[bool](b, fmt.Sprintf(`veche.openFree({nodes: %d, seed: 3}).then(() => { veche.run.on(900); veche.run.act("put x 1 @S1"); veche.run.on(1500); return true; })`, nodes))
		for _, size := range [][2]int64{{1280, 720}, {1600, 900}, {390, 844}} {
			b.size(size[0], size[1])
			bad := js[[]string](b, `(() => {
				veche.frame();
				const all = [...document.querySelectorAll("v-cluster .v-node")].map((g) => {
					const [, x, y] = g.getAttribute("transform").match(/([-\d.]+),([-\d.]+)/).map(Number);
					return {id: g.dataset.server, x, y, r: g.querySelector("circle.v-disc").r.baseVal.value * 1.2, words: [...g.querySelectorAll(".v-label text")].filter((e) => e.getClientRects().length && e.textContent).map((e) => e.getBBox())};
				});
				const out = [];
				for (const a of all) for (const c of all) if (a !== c) {
					if (Math.hypot(a.x - c.x, a.y - c.y) < a.r + c.r) out.push("S" + a.id + " touches S" + c.id);
					for (const w of c.words) {
						const dx = a.x - Math.max(c.x + w.x, Math.min(a.x, c.x + w.x + w.width)), dy = a.y - Math.max(c.y + w.y, Math.min(a.y, c.y + w.y + w.height));
						if (Math.hypot(dx, dy) < a.r) out.push("S" + a.id + " touches the words of S" + c.id);
					}
				}
				return out;
			})()`)
			if len(bad) > 0 {
				t.Errorf("%d servers at %d×%d: %q", nodes, size[0], size[1], bad)
			}
		}
	}
	b.playThere("master-crash", "en")
	if !js[bool](b, `(() => { veche.run.seek(veche.run.branch.happenings.find((h) => h.kind === "became_leader").at); veche.frame();
		const bird = document.querySelector("v-cluster .v-flight"), crown = document.querySelector("v-cluster [data-as=leader] .v-crown");
		return !!bird && !!crown && !!(bird.compareDocumentPosition(crown) & Node.DOCUMENT_POSITION_FOLLOWING); })()`) {
		t.Error("a message is drawn over a crown")
	}
	b.quietModel(origin)
}

// Goal: however much was tried, Figure 5 keeps its height; the lanes scroll.
// Method: seven branches, and the figure measured before and after.
func TestDrawing_LanesLeaveRoomForFigure5(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.rest()
	b.size(1280, 720)
	b.playThere("master-crash", "en")
	later[bool](b, pause)
	before := js[int](b, `document.getElementById("figure5").offsetHeight`)
	js[bool](b, `(() => { for (let i = 1; i < 8; i++) { veche.run.seek(300 + i, veche.run.branches[0]); veche.run.act("power-cut S" + (2 + i % 4)); } veche.frame(); return true; })()`)
	await(t, "the lanes are there", shownMax, func() (bool, string) {
		js[bool](b, `veche.frame(), true`)
		return js[int](b, `document.querySelectorAll("#branches .lane").length`) == 8, js[string](b, `document.getElementById("branches").innerText`)
	})
	after := js[int](b, `document.getElementById("figure5").offsetHeight`)
	if after < before-8 {
		t.Errorf("Figure 5 was %d pixels high, and is %d beside eight lanes", before, after)
	}
	if !js[bool](b, `(() => { const e = document.getElementById("branches"); return e.scrollHeight > e.clientHeight && e.clientHeight > 40; })()`) {
		t.Error("the lanes do not scroll")
	}
	b.quietModel(origin)
}

// Goal: a finger, which cannot hover, sees what would come of an entry of the menu
// before it is done. Method: real touches: the first on an entry leaves the run as
// it is and tells the outcome, the second acts.
func TestDrawing_TouchShowsBeforeItActs(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.rest()
	b.playThere("master-crash", "en")
	tap := func() {
		t.Helper()
		at := js[[]float64](b, `(() => { const r = document.querySelector("#menu [role=menuitem]").getBoundingClientRect(); return [r.left + r.width / 2, r.top + r.height / 2]; })()`)
		if err := chromedp.Do(b.ctx, chromedp.TapXY(at[0], at[1])); err != nil {
			t.Fatal(err)
		}
	}
	js[bool](b, `document.getElementById("act").click(), true`)
	await(t, "the menu opens", shownMax, func() (bool, string) {
		return js[bool](b, `!!document.querySelector("#menu:not([hidden]) [role=menuitem]")`), "it is shut"
	})
	tap()
	said := ""
	await(t, "the first touch tells what would come of it, and how to do it", shownMax, func() (bool, string) {
		said = js[string](b, `document.querySelector("#menu aside").innerText`)
		return strings.Contains(said, "Two seconds later") && strings.Contains(said, "Tap once more"), said
	})
	if n := js[int](b, `veche.run.branches.length`); n != 1 {
		t.Fatalf("the first touch has acted: there are %d branches", n)
	}
	tap()
	await(t, "the second touch acts", shownMax, func() (bool, string) {
		return js[bool](b, `document.getElementById("menu").hidden && veche.run.branches.length === 2 || !veche.run.state.servers[0].up`), said
	})
	b.quietModel(origin)
}

// Goal: what the page says about a scene goes with it; the gauge does not call a
// cluster stuck of which only a cut off minority waits; our own promises stand apart from
// the paper's. Method: a wrong link's toast and the next scene; a client that
// asked beyond a cut; a scene that breaks promises of both kinds.
func TestDrawing_SaysWhatIsTrueHere(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.rest()
	later[bool](b, `veche.open("no-such-scene").then(() => true)`)
	toast := `document.getElementById("toast").hidden ? "" : document.getElementById("toast").textContent`
	await(t, "the page says that there is no such scene", shownMax, func() (bool, string) {
		return js[string](b, toast) != "", "nothing is said"
	})
	later[bool](b, `veche.open("split-majority", {lang: "en"}).then(() => true)`)
	if said := js[string](b, toast); said != "" {
		t.Errorf("over the next scene one still reads %q", said)
	}
	gauge := `(veche.frame(), document.getElementById("gauge").hidden ? "" : document.getElementById("gauge").textContent)`
	state := js[string](b, `(() => { const run = veche.run;
		for (let at = 0; at < 60000; ) {
			run.on((at += 10));
			const s = run.state, led = s.servers.some((v) => v.role === "leader" && v.confirmed);
			const waits = s.clients.filter((c) => c.outcome === "waiting" && s.now - c.since > 320);
			if (led && waits.length && s.links.some((l) => l.cut)) return "split";
		}
		return "never"; })()`)
	if said := js[string](b, gauge); state != "split" || said != "" {
		t.Errorf("%s: while only the minority waits, the gauge says %q", state, said)
	}
	b.playThere("break-step-down", "en")
	await(t, "our own promise is told apart from the paper's", shownMax, func() (bool, string) {
		return js[bool](b, `(veche.frame(), (() => { const e = document.querySelector(".v-also"); return !e.hidden && e.textContent.startsWith("also: ") && e.title.includes("paper") && e.tabIndex === 0; })())`),
			js[string](b, `document.querySelector(".v-promises").innerText`)
	})
	b.playThere("master-crash", "en")
	if js[bool](b, `(veche.frame(), !document.querySelector(".v-also").hidden)`) {
		t.Error("the promise of another scene is still called broken")
	}
	b.quietModel(origin)
}

// Goal: a link to a late moment tells how far it has come, and the page lives
// meanwhile. Method: a link to half an hour; what is said and how many frames the
// page draws are noted on the way.
func TestDrawing_LateMomentTellsItsProgress(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.rest()
	js[bool](b, `(() => {
		globalThis.noted = {said: [], frames: 0};
		new MutationObserver(() => noted.said.push(document.getElementById("toast").textContent)).observe(document.getElementById("toast"), {childList: true});
		const frame = () => { noted.frames++; requestAnimationFrame(frame); };
		frame();
		location.hash = "#s=master-crash&t=1800000";
		return true;
	})()`)
	await(t, "the moment is reached", 60*time.Second, func() (bool, string) {
		return js[bool](b, `veche.run.state.now === 1800000`), js[string](b, toastNow)
	})
	if n := js[int](b, `new Set(noted.said.filter((x) => /\d+ %/.test(x))).size`); n < 2 {
		t.Errorf("on the way one reads %q", js[[]string](b, `noted.said`))
	}
	t.Logf("%d frames on the way; said: %q", js[int](b, `noted.frames`), js[[]string](b, `[...new Set(noted.said)]`))
	if n := js[int](b, `noted.frames`); n < 3 {
		t.Errorf("the page drew %d frames on the way", n)
	}
	b.quietModel(origin)
}

// Goal: on a slow machine, the progress goes on after a slice that only reaches a beat of the scene.
// Method: each slice ends as early as it can.
func TestDrawing_ProgressOutlastsAnEmptySlice(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=master-crash")
	b.rest()
	js[bool](b, `(() => {
		globalThis.slices = [];
		const all = Object.getPrototypeOf(veche.run), on = all.on;
		all.on = function (until, how) {
			if (!how?.wall) return on.call(this, until, how);
			const before = this.state.steps, flags = on.call(this, until, { ...how, wall: 0 });
			slices.push({ steps: this.state.steps - before, now: this.state.now });
			return flags;
		};
		location.hash = "#s=master-crash&t=20000";
		return true;
	})()`)
	b.until(`veche.run.state.now === 20000`, toastNow)
	if !js[bool](b, `slices.some((s) => s.steps === 0) && slices.at(-1).now === 20000`) {
		t.Errorf("the slices must include an empty one, and reach the moment: %s", js[string](b, `JSON.stringify(slices)`))
	}
}

const toastNow = `document.getElementById("toast").textContent`
