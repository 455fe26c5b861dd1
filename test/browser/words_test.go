//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"testing"

	"veche/internal/dev/testenv"
)

// scriptSyntax is what only a story's commands have, or a key or parameter of a text.
var scriptSyntax = regexp.MustCompile(`[{}|>*@_]|\dms\b|\bx\d|S\d+ S\d|\b(put|get|local) [a-z]\b|: *$|undefined|\b[a-z]{3,}\.[a-z]+|` +
	`\b(add|get|put|append|vote|timeout)-[a-z]`)

// Goal: "What happened" speaks in words. Method: tell each kind of command that scenes and menus
// give, and read the lists of scenes that have the others, in both languages.
func TestWords_NoScriptSyntaxInWhatHappened(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	b.rest()
	b.size(1280, 720)
	for command, want := range map[string]string{
		"start":                                  "Start: all servers",
		"crash S1 S2":                            "S1, S2: the process is killed",
		"cut S1>S2 *>S3 S2>S1":                   "Link cut: S1 ↔ S2, all → S3",
		"heal S1>S2":                             "Link restored: S1 → S2",
		"slow-link 40ms *>*":                     "Slow link: 40 ms, all ↔ all",
		"split { S1 S2 }|{S3}|{S4}":              "Network partition: (S1, S2), (S3), and (S4)",
		"drop append S1>S2 term 4 once":          "Messages are dropped: AppendEntries S1 → S2, in term 4, once",
		"hold vote-reply S2>S1":                  "Messages are held back: VoteReply S2 → S1",
		"change promote S4, remove S2 @S1 force": "Change of members: make S4 a voter, remove S2, asked of S1, by force",
		"transfer S2 @S1":                        "Leadership transfer to S2, asked of S1",
		"clock S1 x0.25":                         "Clock speed: S1, 0.25 times the true speed",
		"put-bytes a 300 @S1 by C2":              "A client asks S1: write 300 bytes to a",
	} {
		got := js[string](b, fmt.Sprintf(`import("/web/shared/words.js").then((w) => w.command(%q))`, command))
		if got != want {
			t.Errorf("%q is told as %q, want %q", command, got, want)
		}
	}
	for k, id := range []string{"figure-8", "membership", "reads-leader", "snapshot", "reads-lease-clock", "split-vote", "transfer-lost", "membership-back"} {
		b.playThere(id, []string{"en", "ru"}[k%2])
		lines := js[[]string](b, `[...document.querySelectorAll("#events li:not(.beat) > :last-child")].map((e) => e.textContent)`)
		if len(lines) < 3 {
			t.Errorf("%s: only %q has happened", id, lines)
		}
		for _, line := range lines {
			if scriptSyntax.MatchString(line) {
				t.Errorf("%s: %s", id, line)
			}
		}
	}
	b.quietModel(origin)
}

// harmed plays a scene, and looks at the ring at its last beats: which words are shortened, cut
// off, on something else or crossed by a line, and how many points of lines are left out for words.
const harmed = `(async (id, lang) => {
	await veche.open(id, {lang});
	const run = veche.run, ring = document.getElementById("cluster"), bad = new Set();
	let spared = 0;
	while (!run.state.ended && !run.state.failed) run.on(run.state.now + 100);
	for (const beat of run.branch.happenings.filter((h) => h.what === "beat").slice(-3)) {
		run.seek(beat.at);
		veche.frame(), await ` + pause + `, veche.frame();
		const seen = (q) => [...ring.querySelectorAll(q)].filter((e) => e.getClientRects().length), off = ring.sheet.svg.getBoundingClientRect();
		const words = seen(".v-label text, .v-landword, .v-mid, .v-client .v-small").map((e) => ({text: e.textContent, box: e.getBoundingClientRect()}));
		const discs = seen(".v-disc").map((e) => e.getBoundingClientRect());
		for (const {text, box} of words) if (text.endsWith("…") || box.left < off.left || box.right > off.right) bad.add(text + " is cut off");
		const inside = (b, x, y) => x > b.left + 1 && x < b.right - 1 && Math.abs(y - b.top - b.height / 2) < b.height / 4;
		for (const {text, box} of words) for (let x = box.left + 2, y = box.top + box.height / 2; x < box.right - 2; x += 3) {
			for (const d of discs) if (Math.hypot(d.left + d.width / 2 - x, d.top + d.height / 2 - y) < d.width * 0.6) bad.add(text + " is on a server");
			for (const other of words) if (other.box !== box && inside(other.box, x, y)) bad.add(text + " is on " + other.text);
		}
		for (const line of seen(".v-landedge, .v-link:not(.v-fine) .v-wireline")) {
			const drawn = document.querySelector(line.getAttribute("clip-path").slice(4, -1)).firstChild;
			drawn.setAttribute("fill-rule", drawn.getAttribute("clip-rule")); // for isPointInFill
			for (let s = 0, long = line.getTotalLength(); s < long; s += 5) {
				const p = line.getPointAtLength(s), x = p.x + off.left, y = p.y + off.top;
				for (const {text, box} of words) if (inside(box, x, y))
					drawn.isPointInFill(p) ? bad.add("a line crosses " + text) : spared++;
			}
		}
	}
	for (const e of document.querySelectorAll("#scene-title, #stripes p, .v-also, #transport > *, #transport > * > *"))
		if (e.getClientRects().length && (e.scrollWidth > e.clientWidth + 1 && e.clientWidth || e.getBoundingClientRect().right > innerWidth)) bad.add(e.textContent + " is cut off");
	return {bad: [...bad], spared};
})`

// Goal: on a small phone no label is cut off, and no link or outline crosses one. Method: scenes
// with partitions, cut and slow links, long values, long titles and rules left out.
func TestWords_AreWholeOnAPhone(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=cluster-start")
	b.rest()
	b.size(360, 780)
	spared := 0
	for k, id := range []string{"split-minority", "even-sizes-4", "reads-leader", "split-vote", "partial-tails", "snapshot", "crash-mid-write-any-winner", "figure-7-unchecked"} {
		got := later[struct {
			Bad    []string
			Spared int
		}](b, fmt.Sprintf(`%s(%q, %q)`, harmed, id, []string{"ru", "en"}[k%2]))
		for _, bad := range got.Bad {
			t.Errorf("%s: %s", id, bad)
		}
		spared += got.Spared
	}
	if spared == 0 {
		t.Error("no line has met a label")
	}
	b.quietModel(origin)
}
