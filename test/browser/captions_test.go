//go:build browser

package browser

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/sim"
	"veche/internal/sim/model"
	"veche/internal/sim/model/scenes"
)

//go:embed testdata/captions.js
var captions string

// Goal: for each scene with each rule switched off, no caption contradicts the checker, and each violation has plain
// words. Method: play them all, in English and Russian by turns.
func TestCaptions_AgreeWithTheChecker(t *testing.T) {
	testenv.Parallel(t)
	for k, rule := range sim.Rules {
		t.Run(rule.Name, func(t *testing.T) {
			lang := []string{"en", "ru"}[k%2]
			b, origin := openModel(t, "#s=free&l="+lang)
			b.size(1440, 900)
			b.key("5") // the other panels would only take time
			broken := 0
			for _, scene := range scenes.All() {
				if slices.Contains(scene.Without, rule.Name) {
					continue // that is its own run
				}
				got := js[struct {
					Complaints []string
					Broken     int
				}](b, fmt.Sprintf("(%s\n)(%q, %q, %q)", captions, scene.ID, rule.Name, lang))
				for _, complaint := range got.Complaints {
					t.Errorf("%s: %s", scene.ID, complaint)
				}
				broken += got.Broken
			}
			if broken == 0 {
				t.Error("no guarantee was broken")
			}
			b.quietModel(origin)
		})
	}
}

// switchRule changes one rule in "Break it", and runs that.
func (b *tab) switchRule(name string) {
	b.t.Helper()
	b.press("#lab")
	b.until(`document.querySelector("#box[open] input")`, `"no switch"`)
	b.press("#box input[value=" + name + "]")
	js[bool](b, `window.was = veche.run, true`)
	b.choose("#box", "Run it")
	b.until(`veche.run !== was`, `location.hash`)
}

// Goal: Figure 8 without its rule ends on its violations, and the rule of a scene can be switched on again.
func TestLab_SwitchesARuleOffAndOn(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=figure-8")
	b.size(1440, 900)
	b.switchRule("current-term-commit")
	b.runToBeat("end")
	b.mustSay("#beat-text", `BROKEN: .*a leader lacks an entry that was committed.*two servers have applied different entries`)
	b.screen("figure-8-without-its-rule")
	for _, scene := range scenes.All() {
		for _, rule := range scene.Without {
			b.address("#s=" + scene.ID)
			b.switchRule(rule)
			want := slices.DeleteFunc(slices.Clone(scene.Without), func(r string) bool { return r == rule })
			if got := js[[]string](b, `veche.run.state.without`); !slices.Equal(got, want) {
				t.Errorf("%s with %s lacks %q", scene.ID, rule, got)
			}
		}
	}
}

// Goal: the dialog promises a red mark only for the rules without which one turns red.
func TestLab_SaysWhatStaysGreen(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free")
	b.size(1440, 900)
	for _, rule := range sim.Rules {
		b.press("#lab")
		row := "#box[open] .rule:has([value=" + rule.Name + "])"
		b.mustSay(row, "Show it")
		green := strings.Contains(b.text(row), "stay green")
		js[bool](b, `window.was = veche.run, true`)
		b.choose(row, "Show it")
		b.until(`veche.run !== was`, `location.hash`)
		b.runToBeat("the end")
		if red := js[bool](b, `!!document.querySelector("#promises span.v-broken:not([hidden])")`); red == green {
			t.Errorf("without %s, a mark is red: %v; the dialog says that all stay green: %v", rule.Name, red, green)
		}
	}
}

// Goal: the link of each step of each scene opens the same state. Method: compare the hash, the step and the caption.
func TestLink_OfEachStepOpensIt(t *testing.T) {
	testenv.Parallel(t)
	for some := range slices.Chunk(scenes.All(), 20) { // a browser has a bounded time
		t.Run(some[0].ID, func(t *testing.T) { checkLinks(t, some) })
	}
}

func checkLinks(t *testing.T, some []model.Scene) {
	b, _ := openModel(t, "#s=free")
	b.size(1440, 900)
	b.key("5")
	for _, scene := range some {
		steps := js[[][3]string](b, fmt.Sprintf(`(async () => {
			const seen = () => (veche.frame(), [veche.run.hash(), veche.run.state.beat, veche.run.heard,
				document.getElementById("beat-text").textContent].join(" "));
			const { read } = await import("/built/model/links.js"), steps = [];
			await veche.open(%q);
			while (!veche.run.state.ended) {
				veche.run.on(Infinity, {stop: true});
				if (veche.run.flags & 1) steps.push([veche.link(), seen()]);
			}
			for (const step of steps) {
				const link = read(step[0]);
				await veche.open(link.scene, link);
				step.push(seen());
			}
			return steps;
		})()`, scene.ID))
		if len(steps) < 2 {
			t.Errorf("%s has %d steps", scene.ID, len(steps))
		}
		for _, step := range steps {
			if step[1] != step[2] {
				t.Errorf("%s opens %q, want %q", step[0], step[2], step[1])
			}
		}
	}
}

// Goal: Figure 4 lights "higher term" only for a leader that has seen one.
func TestFigure4_TellsWhyALeaderStepsDown(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=split-minority")
	b.size(1440, 900)
	const lit = `[...document.querySelectorAll("#figure4 .v-lit")].map(e => e.what.arrow).join()`
	b.runToBeat("steps-down")
	arrows, caption := js[string](b, lit), b.text("#beat-text")
	if strings.Contains(arrows, "higher") || strings.Contains(caption, "ring") {
		t.Errorf("%q is lit below %q", arrows, caption)
	}
	b.screen("steps-down")
	b.press("#figure4 .v-switch")
	b.until(lit+`.includes("resign")`, lit)
	b.screen("steps-down-in-our-code")
	b.press("#figure4 .v-switch")
	b.address("#s=disruptive-return-no-prevote")
	b.runToBeat("deposed")
	b.until(lit+`.includes("higher")`, lit)
}

// Goal: in Figure 7, the logs decide what comes of "What if".
func TestStory_Figure7IsAboutLogs(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free")
	b.size(1440, 900)
	for button, want := range map[string]string{
		"newest log":   `(?s)^[^A-Z]*S5 asks.*S5 LEADS term 8`,
		"shortest log": `(?s)^[^A-Z]*S3 asks.*(would not vote for S3: the candidate’s log is behind.*){5}S1 LEADS term 8`,
	} {
		b.address("#s=figure-7&t=0")
		b.choose("#tries", button)
		b.runFor(500)
		_, after, _ := strings.Cut(b.text("#events"), "Election timeout: S1, 2")
		_, after, _ = strings.Cut(after, "\n")
		if !regexp.MustCompile(want).MatchString(after) || strings.Contains(after, "heard a leader a moment ago") {
			t.Errorf("with the %s first:\n%s", button, after)
		}
	}
}

// Goal: the badge of a joint configuration outlasts its leader.
func TestFreePlay_JointWithoutALeader(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&seed=7")
	b.size(1440, 900)
	b.runFor(1000)
	js[bool](b, `(run => {
		const lead = `+leaderInPage+`, [a, b] = run.state.servers.filter(s => s.up && s !== lead);
		run.act("change remove " + a.name + ", remove " + b.name + " @" + lead.name);
		for (let k = 0; k < 500 && run.state.servers.filter(s => s.outgoing.length).length < 2; k++) run.stepForward();
		run.act("crash " + lead.name);
		veche.frame();
		return true;
	})(veche.run)`)
	b.until(`!`+leaderInPage, `"the leader lives"`)
	b.mustSay("#gauge", "joint: S")
}
