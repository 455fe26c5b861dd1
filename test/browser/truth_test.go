//go:build browser

package browser

import (
	"fmt"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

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
