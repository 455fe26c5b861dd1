//go:build browser

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// save returns the recording that the dashboard saves.
func (b *tab) save() string {
	b.t.Helper()
	return js[string](b, `new Promise((done) => {
		URL.createObjectURL = (blob) => (done(blob.text()), "#");
		HTMLAnchorElement.prototype.click = () => {};
		document.getElementById("save").click(); })`)
}

// load opens a file in the dashboard.
func (b *tab) load(text string) {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), "recording.jsonl")
	testenv.Check(b.t, os.WriteFile(file, []byte(text), 0o600))
	testenv.Check(b.t, chromedp.Do(b.ctx, chromedp.SetUploadFiles("#file", []string{file})))
}

// staleMax is for how long the dashboard may go on showing good health after it has ended.
const staleMax = 3 * time.Second

// Goal: whatever was pressed, the dashboard does not go on calling a dead, frozen or cut off cluster healthy. Method:
// the page notes when it has last shown good health. It counts its own ticks, so that a busy machine adds none.
func TestDashboard_ShowsNoStaleHealth(t *testing.T) {
	options := steady()
	options.Proxied = true
	c := options.Processes(t, members)
	b, here := open(t), c.Members[0]
	each := func(f func(*testbed.Member)) func() {
		return func() {
			for _, m := range c.Members {
				f(m)
			}
		}
	}
	faults := []struct {
		name       string
		do, undo   func()
		serverGone bool
	}{
		{"killed", each((*testbed.Member).Kill), each((*testbed.Member).Start), true},
		{"frozen", each((*testbed.Member).Pause), each((*testbed.Member).Resume), true},
		{"cut off", func() { here.Cut(c.Others(here)...) }, c.Heal, false},
	}
	presses := map[string]func(){
		"nothing": func() {}, "Space": func() { b.key(" ") },
		"the left arrow": func() {
			b.until(`(f => f.now - f.history.gaps.find(g => !g.from).to > 1500)(document.getElementById("figure5"))`,
				`"the second before was not seen"`)
			b.key(kb.ArrowLeft)
		},
		"an election": func() { b.press("#elections li") },
	}
	for pressed, press := range presses {
		for _, f := range faults {
			b.visit("http://" + here.HTTPAddr() + "/")
			b.awaitHealth("good")
			b.until(`document.querySelector("#elections li")`, `"no election"`)
			press()
			paused := b.facts()["badge"] == "past"
			if paused != (pressed != "nothing" && pressed != "Space") {
				t.Fatalf("after %s, the page is paused: %v", pressed, paused)
			}
			f.do()
			good := time.Duration(js[int](b, `new Promise((done) => { let ms = 0; const look = setInterval(() => {
				if (document.getElementById("health").dataset.as === "good" && (ms += 50) < 20000) return;
				clearInterval(look); done(ms); }, 50); })`)) * time.Millisecond
			if t.Logf("%s pressed, servers %s: good for %v", pressed, f.name, good); good > staleMax {
				t.Errorf("that is more than %v", staleMax)
			}
			if f.serverGone {
				b.mustSay("#banner", "This page has heard nobody for")
				b.until(`document.title.includes("NO DATA")`, `document.title`)
				if !paused {
					b.mustSay("#answer", "^–$")
				}
			}
			if paused {
				b.mustSay("#verdict", `Paused: this is ([3-9]|\d\d)(\.0)? s old`)
				age := `^([3-9]|\d\d)[.\d]* s`
				if pressed == "an election" {
					age = "^–$" // it took place before the page was opened
				}
				b.mustSay("#members tr td:nth-child(9)", age)
				b.picture(artifacts(t), "paused-"+f.name, "light", 1400)
			}
			f.undo()
			c.Settle()
		}
	}
}

// Goal: Figure 5 and a recording show an outage, and the time that the page has not seen, as what they are. A wrong
// file leaves the outage's banner. A recording keeps its server's name, and the keys that scroll do not close it.
func TestDashboard_DrawsAnOutage(t *testing.T) {
	c := steady().Processes(t, members)
	b, here := open(t), c.Leader()
	b.visit("http://" + here.HTTPAddr() + "/")
	b.awaitHealth("good")
	b.press("#every")
	text := b.text("#events")
	if strings.Contains(text+here.Log(), "another cluster") || !strings.Contains(text, "votes for") {
		t.Errorf("the first start is told as:\n%s", text)
	}
	const gaps = `document.getElementById("figure5").history.gaps`
	lasted := func(as string, ms int) string {
		return fmt.Sprintf(`%s.some(g => g.as === %q && g.from > 0 && g.to - g.from > %d)`, gaps, as, ms)
	}
	for _, m := range c.Others(here) {
		m.Kill()
	}
	b.until(lasted("leaderless", 4000), "JSON.stringify("+gaps+")")
	b.load("%PDF")
	b.mustSay("#banner", `(?s)Only 1 of 3 voters.*no recording`)
	here.Kill()
	b.until(lasted("unseen", 4000), "JSON.stringify("+gaps+")")
	for _, m := range c.Members {
		m.Start()
	}
	b.awaitHealth("good")
	drawn := func() {
		t.Helper()
		b.until(`document.querySelector("#figure5 .v-leaderless rect") && document.querySelector("#figure5 .v-unseen rect") && `+
			lasted("unseen", 4000), "JSON.stringify("+gaps+")")
	}
	drawn()
	b.picture(artifacts(t), "outage", "light", 1400)
	for _, time := range js[[]string](b, `[...document.querySelectorAll("time, #when")].map(e => e.textContent)`) {
		if !regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d{3})? [-+]\d\d:\d\d$`).MatchString(time) {
			t.Errorf("a time has the form %q", time)
		}
	}

	recording := b.save()
	b.visit("http://" + c.Others(here)[0].HTTPAddr() + "/")
	b.awaitHealth("good")
	b.load(recording)
	b.mustSay("#name", "^"+here.Name+"$")
	b.mustSay("#verdict", "Recorded at")
	drawn()
	b.key(kb.End)
	b.until(`scrollY > 0`, `"End does not scroll"`)
	if b.facts()["badge"] != "rec" {
		t.Error("End has closed the recording")
	}
}

// Goal: locks do not displace an election from the table, the filter finds one, and long names can be told apart.
func TestDashboard_KeepsElectionsAmongLocks(t *testing.T) {
	const host = "scheduler.payments.production.eu-west-1.internal.example.com-"
	c := steady().Processes(t, 1)
	stand(t, c, "scheduler", host+"1", 1)
	stand(t, c, "scheduler", host+"2", 2)
	for k := range int64(120) {
		stand(t, c, fmt.Sprint("lock/", k), "worker", 10+k)
	}
	b := open(t)
	b.visit("http://" + c.Members[0].HTTPAddr() + "/")
	b.mustSay("#queues tr", `(?s)^scheduler\s+`+host+`1.*`+host+`2`)
	b.picture(artifacts(t), "locks", "light", 1400)
	js[bool](b, `document.getElementById("filter").focus(), true`)
	b.key("LOCK/42")
	b.mustSay("#queues", `^lock/42\s[^\n]*\s*$`)
	b.mustSay("#queues-note", "Only the 100 oldest are searched")
}
