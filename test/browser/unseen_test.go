//go:build browser

package browser

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

//go:embed testdata/claims.js
var claims string

// claim is what the dashboard says of a moment within one second.
type claim struct {
	Second          int64
	Healthy, Normal bool
	Verdict         string
}

// outage is a time in which no majority has run.
type outage struct{ from, to time.Time }

// witness knows the outages of a cluster, and compares a dashboard with them.
type witness struct {
	b       *tab
	outages []outage
	// The moments that were checked: those late in an outage, and those that were called healthy.
	late, healthy int
}

// begin and end mark an outage. It lasts for longer than the test until it is ended.
func (w *witness) begin() { w.outages = append(w.outages, outage{time.Now(), time.Now().Add(testMax)}) }
func (w *witness) end()   { w.outages[len(w.outages)-1].to = time.Now() }

// check fails if the page calls a moment healthy at which there had been no majority for staleMax.
func (w *witness) check(view string) {
	w.b.t.Helper()
	w.b.until(`document.getElementById("figure5").history`, `"nothing is drawn"`)
	for _, c := range js[[]claim](w.b, "("+claims+"\n)()") {
		at := time.Unix(c.Second, 0)
		within := func(o outage) bool { return at.After(o.from.Add(staleMax)) && at.Add(time.Second).Before(o.to) }
		if c.Healthy && c.Normal {
			w.healthy++
		}
		if k := slices.IndexFunc(w.outages, within); k >= 0 {
			if w.late++; c.Healthy || c.Normal {
				w.b.t.Fatalf("%s: %v into an outage, the page claims %+v", view, at.Sub(w.outages[k].from), c)
			}
		}
	}
}

// checkElections fails unless each long election on the page has begun with the outage before it. An outage that a
// server has outlived must have one.
func (w *witness) checkElections(survived bool) {
	w.b.t.Helper()
	last, found := w.outages[len(w.outages)-1], false
	rows := js[[][]string](w.b, `[...document.querySelectorAll("#elections li")].map(e => [...e.children].map(c => c.textContent))`)
	for _, row := range rows {
		took := regexp.MustCompile(`, ([\d.]+ m?s) after`).FindStringSubmatch(row[1])
		won, err := time.Parse("2006-01-02 15:04:05.000 -07:00", row[0])
		if testenv.Check(w.b.t, err); took == nil {
			continue
		}
		d, err := time.ParseDuration(strings.ReplaceAll(took[1], " ", ""))
		testenv.Check(w.b.t, err)
		began := func(o outage) bool { return won.After(o.to) && won.Add(-d).Sub(o.from).Abs() < staleMax }
		if found = found || began(last); d > readyMax && !slices.ContainsFunc(w.outages, began) {
			w.b.t.Errorf("%q fits none of the outages %v", row, w.outages)
		}
	}
	if survived && !found {
		w.b.t.Errorf("the outage %v is none of the elections %q", last, rows)
	}
}

// Goal: no view calls a moment healthy at which there was no quorum for 3 s, and each election shows its true
// length. Method: kill and restart a majority, twice for more than a minute, while a reader opens, reloads, leaves,
// pauses and saves the page at random times. After each act, every moment of the page is visited, and at the end every
// moment of each recording.
func TestDashboard_CallsNoOutageHealthy(t *testing.T) {
	const rounds, acts = 3, 4
	dice := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	c, b := steady().Processes(t, members), open(t)
	w := &witness{b: b}
	var recordings []string
	var here *testbed.Member // nil while no page is open
	read := func() {
		for range acts {
			c.Pass(time.Duration(600+dice.IntN(1400)) * time.Millisecond)
			act, m := []string{"open", "reload", "leave", "pause", "save"}[dice.IntN(5)], c.Members[dice.IntN(members)]
			switch {
			case (act == "open" || here == nil) && m.Runs():
				here = m
				b.visit("http://" + here.HTTPAddr() + "/")
			case here == nil:
				continue
			case act == "reload" && here.Runs():
				b.visit("http://" + here.HTTPAddr() + "/")
			case act == "leave":
				here = nil
				b.visit("about:blank")
				continue
			case act == "pause":
				b.press("#badge")
			case act == "save":
				recordings = append(recordings, b.save())
			}
			w.check(act + " at " + here.Name)
		}
	}
	// Each server remembers what it has shown to earlier pages, so each gets its own.
	tour := func() (leader *testbed.Member) {
		leader = c.Settle()
		for _, k := range dice.Perm(members) {
			here = c.Members[k]
			b.visit("http://" + here.HTTPAddr() + "/")
			b.awaitHealth("good")
			if w.check("a new page at " + here.Name); len(w.outages) > 0 {
				b.mustSay("#elections", "(?s)^[^\n]*\\s*"+leader.Name+" became")
				w.checkElections(len(w.outages)%3 != 0)
			}
		}
		return leader
	}
	for round := range rounds {
		leader := tour()
		victims := [][]*testbed.Member{c.Others(c.Others(leader)[dice.IntN(2)]), c.Others(leader), c.Members}[round%3]
		for _, m := range victims {
			m.Kill()
		}
		w.begin()
		if read(); len(victims) < members {
			c.Pass(time.Minute)
		}
		w.end()
		for _, m := range victims {
			m.Start()
		}
		read()
	}
	tour()
	for k, recording := range append(recordings, b.save()) {
		b.visit("http://" + c.Members[0].HTTPAddr() + "/replay.html")
		b.mustSay("#badge", "open a recording")
		b.load(recording)
		w.check(fmt.Sprint("recording ", k))
	}
	t.Logf("%d moments late in an outage, %d healthy ones, %d recordings", w.late, w.healthy, len(recordings)+1)
	if w.late == 0 || w.healthy == 0 {
		t.Error("the page has not shown both kinds of moments")
	}
}

// Goal: a page that is opened after an outage invents nothing of it, and dates the restarts rightly. Method: its server
// remembers the leader from an earlier page; the leader and another server are down while no page is open.
func TestDashboard_OpenedAfterAnOutage(t *testing.T) {
	c, b := steady().Processes(t, members), open(t)
	leader := c.Leader()
	here, w := c.Others(leader)[0], &witness{b: b}
	b.visit("http://" + here.HTTPAddr() + "/")
	b.mustSay("#elections", leader.Name)
	b.visit("about:blank")
	for _, m := range c.Others(here) {
		m.Kill()
	}
	w.begin()
	c.Pass(2 * staleMax)
	w.end()
	for _, m := range c.Others(here) {
		m.Start()
	}
	c.Settle()
	opened := time.Now()
	b.visit("http://" + here.HTTPAddr() + "/")
	b.awaitHealth("good")
	if w.check("the new page"); w.late == 0 {
		t.Error("the page has no moment of the outage")
	}
	b.picture(artifacts(t), "after-outage", "light", 1400)
	const led = `(f => f.history.rows.find(r => r.name === %q).stretches.find(s => s.as === "leader").to - f.now + Date.now())`
	if until := js[float64](b, fmt.Sprintf(led+`(document.getElementById("figure5"))`, leader.Name)); int64(until) >
		w.outages[0].from.Add(staleMax).UnixMilli() {
		t.Errorf("the dead leader leads until %v", time.UnixMilli(int64(until)))
	}

	const restart = `[...document.querySelectorAll("#events li")].find(e => e.textContent.includes("has restarted"))`
	b.until(restart, `document.getElementById("events").innerText`)
	date := js[string](b, restart+`.firstChild.textContent`)
	at, err := time.Parse("2006-01-02 15:04:05.000 -07:00", date)
	if err != nil || !at.Before(opened) || at.Before(w.outages[0].to.Add(-time.Second)) {
		t.Errorf("the restart is dated %s (%v); the page was opened at %v", date, err, opened)
	}
	js[bool](b, restart+`.click(), true`)
	b.mustSay("#when", "^"+date[:len(time.DateTime)])
	b.mustSay("#banner", "This moment was not seen")
	text := b.text("#health") + b.text("#members")
	if strings.Contains(text, "healthy") || strings.Contains(text, "leader") {
		t.Errorf("of a moment before it was opened, the page says: %s", text)
	}
	b.picture(artifacts(t), "not-seen", "light", 1400)
}

// Goal: answers that a server has kept from an earlier page are not taken for the present, nor the first sight of a
// member for its start. Method: stage them.
func TestDashboard_IgnoresOldAnswers(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	show(scene(func(m []api.FrameMember) {
		for _, k := range []int{0, 2, 3} {
			m[k].AgeMS, m[k].Look = -1, nil
		}
	}))
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("warn", "n1 has not answered yet", "2 of 5")
	b.mustSay("#figure4", "n2")
	if figure := b.text("#figure4"); strings.ContainsAny(figure, "×✕") {
		t.Errorf("Figure 4 counts a start or shows a crash: %s", figure)
	}
	show(scene(func(m []api.FrameMember) { m[0].AgeMS, m[2].AgeMS, m[3].AgeMS = 20_000, 20_000, 20_000 }))
	await(t, "the page hears nothing of the present", patience, func() (bool, string) {
		f := b.facts()
		return f["badge"] == "lost" && f["answer"] != "5 of 5", fmt.Sprint(f)
	})
}

// Goal: a paused page keeps its moment for longer than its history, and shows what it has dropped as not seen. Method:
// pause in term 4, and give the page twenty minutes of term 9 at once.
func TestDashboard_KeepsThePausedMoment(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.until(`document.getElementById("figure5").history?.end > 601_000`, `"too few frames"`)
	b.press("#badge")
	date := b.text("#when")
	frames := js[int](b, `import("/web/shared/recording.js").then(({Reel}) => new Promise((done) => {
		const add = Reel.prototype.add;
		Reel.prototype.add = function (frame) {
			Reel.prototype.add = () => {};
			for (const m of frame.members) m.look.status.term = 9;
			for (let k = 0; k < 6000; k++)
				add.call(this, {...frame, at: new Date(Date.parse(frame.at) + 200 * k).toISOString()});
			done(this.frames.length);
		};
	}))`)
	b.until(`document.getElementById("figure5").history.gaps.some(g => g.from > 0 && g.to - g.from > 400_000)`, `"no gap"`)
	if term := b.facts()["term"]; term != "4" || b.text("#when") != date || frames > 1200 {
		t.Errorf("paused at %s, it shows term %s at %s, of %d frames", date, term, b.text("#when"), frames)
	}
}

// Goal: a recording that was saved while the server was dead ends on that, in the dashboard and in the model.
func TestDashboard_RecordsItsSilence(t *testing.T) {
	c, b := steady().Processes(t, 1), open(t)
	b.visit("http://" + c.Members[0].HTTPAddr() + "/")
	b.awaitHealth("good")
	c.Members[0].Kill()
	b.mustSay("#banner", "heard nobody for")
	recording := b.save()
	b.load(recording)
	b.mustSay("#verdict", "Recorded at")
	js[bool](b, `document.querySelector("#figure5 svg").focus(), true`)
	b.key(kb.End)
	b.mustSay("#verdict", "health of the cluster is unknown")
	b.mustSay("#banner", "This moment was not seen")

	b, _ = openModel(t, "#s=free")
	b.drop(recording)
	b.until(`veche.run.recording`, `"no recording"`)
	b.key(kb.End)
	b.mustSay("#cluster", "last known")
}
