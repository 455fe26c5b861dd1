//go:build browser

package browser

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/sim"
	"veche/internal/sim/model/scenes"
)

//go:embed testdata/ticks.js
var ticks string

// Goal: without a rule, no guarantee has a tick that the picture contradicts. Method: play the scene of each rule, and
// judge the logs and roles anew at each moment.
func TestPromises_TickNothingThatThePictureBreaks(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&l=en")
	b.size(1440, 900)
	b.key("5") // the other panels would only take time
	b.press("#promises summary")
	b.mustSay("#promises ul", "Majority Of Disks")
	contradicted := 0
	for _, rule := range sim.Rules {
		got := js[struct {
			Wrong          []string
			Contradictions int
		}](b, fmt.Sprintf("(%s)(%q)", ticks, rule.Name))
		if contradicted += min(got.Contradictions, 1); len(got.Wrong) > 0 {
			t.Errorf("without %s, these have a tick: %q", rule.Name, got.Wrong)
		}
	}
	if contradicted <= len(sim.Rules)/2 { // some rules cost only availability, and two leaders may be gone at once
		t.Errorf("the picture has contradicted a guarantee in only %d scenes", contradicted)
	}
}

// Goal: no guarantee has a tick that is broken, or that a lying disk keeps from being checked.
func TestPromises_TickOnlyWhatIsChecked(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=amnesia-lie&l=en")
	b.playThere("amnesia-lie", "en")
	b.press("#promises summary")
	b.mustSay("#promises ul", `(?s)✗ Election Safety.*\? Vote Once Per Term: not checked.*\? A Disk Comes Up`)
	b.playThere("master-crash", "en")
	const list = `document.querySelector("#promises ul").textContent` // which the simple view hides while all hold
	b.until(`/✓ Vote Once Per Term.*✓ A Disk Comes Up/.test(`+list+`)`, list)
}

// Goal: the list names a lost PreVote so, and blames no rule that is on.
func TestStory_NamesWhatHasHappened(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=master-crash&l=en")
	b.size(1440, 900)
	b.playThere("master-crash", "en")
	b.mustSay("#events", `(?s)PreVote from S3 to S1 is lost.*RequestVote from S3 to S1 is lost`)
	b.address("#s=two-masters-one-term&t=209&l=en")
	b.mustSay("#events", "Vote Once Per Term")
	if list := b.text("#events"); strings.Contains(list, "On Disk Before") || strings.Contains(list, "Of Voters") {
		t.Errorf("the list blames the disks, or the count of votes: %s", list)
	}
}

// Goal: a removed server's menu promises a replacement only while there is one.
func TestFreePlay_PromisesOnlyASpare(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&l=en")
	for _, spares := range []int{1, 0} {
		later[bool](b, fmt.Sprintf(
			`veche.openFree({nodes: 3, seed: 1, settings: ["fast off", "spares %d"].slice(0, 1 + %[1]d)}).then(() => true)`, spares))
		b.runFor(2000)
		removed := js[int](b, `((lead, other) => (veche.run.act("change remove " + other.name + " @" + lead.name), other.id))(
			...["leader", "follower"].map(role => veche.run.state.servers.find(s => s.up && s.role === role)))`)
		b.runFor(5000)
		b.menuOf(removed)
		if b.mustSay("#menu", "never returns"); strings.Contains(b.text("#menu"), "take its place") != (spares > 0) {
			t.Errorf("with %d spares, the menu says %s", spares, b.text("#menu"))
		}
	}
}

// Goal: the simple view opens with what its first caption speaks of, and without the votes of an earlier election.
// A what-if gets an answer.
func TestStory_SimpleViewShowsItsSubject(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "")
	b.size(1366, 768)
	for _, c := range []struct{ scene, beat, panels string }{
		{"node-start", "away", "cluster logs"}, {"master-crash", "calm", "cluster"},
		{"replica-crash", "five", "cluster logs"},
	} {
		later[bool](b, fmt.Sprintf(`veche.open(%q, {lang: "en"}).then(() => true)`, c.scene))
		b.runToBeat(c.beat)
		panels := js[string](b, `(veche.frame(), [...document.querySelectorAll("[data-panel]")]
			.filter(p => p.offsetParent).map(p => p.dataset.panel).join(" "))`)
		if panels != c.panels || js[bool](b, `document.getElementById("cluster").hasAttribute("termless")`) {
			t.Errorf("%s opens with %q, or without terms", c.scene, panels)
		}
	}
	b.runToBeat("crashed")
	b.choose("#tries", "S3 and S5")
	b.mustSay("#beat-text", "Only 2 of 5 voters run")
	b.picture(artifacts(t), "what-if", "light", 1366)
}

// Goal: without a rule, the challenge keeps its task, and a run that breaks nothing says so.
func TestLab_KeepsTheChallenge(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=challenge&l=en")
	later[bool](b, `veche.open("challenge", {without: ["election-restriction"]}).then(() => true)`)
	b.runFor(5000)
	b.mustSay("#beat-text", `^Your task: .*No guarantee has broken in this run\. “Show it”`)
}

// Goal: a narrow screen has the controls for another run, and for the pauses.
func TestPhone_HasAnotherRunAndThePauses(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=two-masters&l=en")
	b.size(390, 844)
	for _, way := range []string{"Play without pauses", "Pause at each step", "New random run"} {
		b.press("#scene")
		b.choose("#box", way)
	}
	b.until(`/[#&]seed=\d/.test(location.hash)`, "location.hash")
}

// Goal: the challenge states its task and offers its control, and its winner is told also if another guarantee has
// broken first.
func TestLab_TellsTheWinnerOfTheChallenge(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=challenge&l=en")
	b.size(375, 553)
	b.runToBeat("yours")
	b.mustSay("#beat-text", "apply different values.*Break it")
	b.choose("#tries", "Break it")
	b.mustSay("#box", "Election restriction")
	later[bool](b, `veche.open("challenge", {without: ["election-restriction"]}).then(() => true)`)
	b.runToBeat("yours")
	for _, lines := range []string{`"split {S1 S2 S3}|{S4 S5}", "put x 2 @S1"`, `"crash S1", "crash S2", "heal"`} {
		js[bool](b, `[`+lines+`].every(line => !veche.run.act(line))`)
		b.runFor(100)
	}
	first := js[string](b, `(r => {
		for (let k = 0; k < 2000 && !r.state.broken.length; k++) k % 200 || r.act("elect S5"), r.on(r.state.now + 1);
		veche.frame();
		return r.state.broken.map(x => x.promise).join();
	})(veche.run)`)
	if first != "Leader Completeness" {
		t.Fatalf("these have broken first: %q", first)
	}
	b.runFor(500)
	b.mustSay("#toast", "Two servers applied different values")
}

// Goal: a side of a split counts neither a dead server nor a paused one.
func TestDrawing_CountsNoDeadServer(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&l=en&seed=7&a=0:start;1000:split+{S1+S2}|{S3+S4+S5}&t=1100")
	const sides = `[...document.querySelectorAll("#cluster .v-land")].filter(e => e.getClientRects().length)
		.map(e => e.nextSibling.textContent).sort().join(", ")`
	b.until(sides+` === "2 of 5, 3 of 5"`, sides)
	js[bool](b, `!veche.run.act("crash S3")`)
	b.runFor(10)
	b.until(sides+` === "2 of 5, 2 of 5" && !document.querySelector("#cluster .v-most")`, sides)
	js[bool](b, `!veche.run.act("pause S4 800ms")`)
	b.runFor(10)
	b.until(sides+` === "1 of 5, 2 of 5"`, sides)
}

// Goal: the caption counts the servers that run as the sides of a split do.
func TestStory_CountsNoPausedServer(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=challenge&l=en")
	for _, action := range []string{"crash S4", "crash S5", "pause S3 10s"} {
		js[bool](b, fmt.Sprintf(`!veche.run.act(%q)`, action))
	}
	b.runFor(10)
	b.mustSay("#beat-text", "Only 2 of 5 voters run")
}

// Goal: on a small phone, each step of each scene leaves the cluster 200 px, and all controls can be scrolled to.
func TestPhone_LeavesTheClusterItsRoom(t *testing.T) {
	testenv.Parallel(t)
	for _, view := range []struct{ lang, all string }{{"ru", ""}, {"en", "yes"}} {
		b, _ := openModel(t, "#s=challenge")
		b.size(375, 553)
		lang := view.lang
		js[bool](b, fmt.Sprintf(`localStorage.setItem("veche.all", %q), true`, view.all))
		for _, scene := range scenes.All() {
			if len(scene.Beside) > 0 {
				continue // it shows several small rings
			}
			cramped := js[string](b, fmt.Sprintf(`veche.open(%q, {lang: %q}).then(() => {
				for (const r = veche.run; !r.state.ended && !r.state.failed; ) {
					r.on(Infinity, {stop: true});
					veche.frame();
					const height = document.getElementById("cluster").getBoundingClientRect().height;
					scrollTo(0, 1e6);
					const below = document.getElementById("play").getBoundingClientRect().bottom - innerHeight;
					if (height < 200 || below >= 1 || getComputedStyle(document.body).overflowY !== "auto")
						return r.state.beat + " leaves " + height + " px, and the controls are " + below + " px below the window";
				}
				return "";
			})`, scene.ID, lang))
			if cramped != "" {
				t.Errorf("%s in %v: %s", scene.ID, view, cramped)
			}
		}
		b.playThere(map[string]string{"": "master-crash", "yes": "challenge"}[view.all], lang)
		b.screen("small-phone-" + lang + view.all)
	}
}

// Goal: without a keyboard, a reader compares two branches, and finds the way back from all panels.
func TestPhone_ComparesAndShowsLess(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=replica-crash&l=en")
	b.size(375, 553)
	const easy = `document.documentElement.classList.contains("easy")`
	b.until("!"+easy, easy)
	b.runToBeat("crashed")
	b.choose("#tries", "S3 and S5")
	b.choose("#tries", "Compare")
	b.until(`document.querySelector("#branches .beside")`, `document.getElementById("branches").innerHTML`)
	b.press("#scene")
	b.choose("#box", "Show less")
	b.until(easy, easy)
}

// Goal: before there is a cluster, no menu offers to start a new server, which could not start and would be blamed on
// a guarantee.
func TestMenu_OffersNoNewServerTooEarly(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=free&seed=7&n=5&set=spares+2&a=0:start&t=0&l=en")
	b.rest()
	b.menuOf(7)
	b.mustSay("#menu", "A new server can join once")
	b.menuOf(1)
	if text := b.text("#menu"); !strings.Contains(text, "Kill") || strings.Contains(text, "Start the new server") {
		t.Errorf("before there is a cluster, a server offers: %s", text)
	}
	b.runFor(1000)
	b.menuOf(7)
	b.mustSay("#menu", "Start the new server S7")
	b.quietModel(origin)
}

// Goal: a removed server stops in good order, so the caption must not say that it has crashed.
func TestStory_RemovedServerHasNotCrashed(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=membership&a=1500:change+remove+S3+@S2&t=2100&l=en")
	b.rest()
	b.mustSay("#beat-text", `Last event: S3 stops\.$`)
	b.address("#s=membership&a=1500:change+remove+S3+@S2;2100:crash+S1&t=2101&l=en")
	b.rest()
	b.mustSay("#beat-text", `Last event: S1 has crashed\.$`)
}

// Goal: if an action of a link is refused, the run goes on without the rest of them, and the message says so.
func TestLink_SaysWhatItLeavesOut(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&l=en")
	b.address("#s=free&seed=7&n=3&set=spares+2&a=0:start;0:join+S4;20:crash+S1&t=60000&l=en")
	b.mustSay("#toast", `^Action 2 of the link .* It and all later actions are left out\.`)
	b.until(`veche.run.state.now === 60000 && veche.run.state.servers[0].up`, `String(veche.run.state.now)`)
}
