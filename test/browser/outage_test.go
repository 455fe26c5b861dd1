//go:build browser

package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the page tells the truth during and after a loss of quorum, also of a job that has ended for it. Method: kill
// the leader and another server under a job, whose candidate is killed too, and start the servers again.
func TestDashboard_ExplainsALossOfQuorum(t *testing.T) {
	c, b := steady().Processes(t, members), open(t)
	leader := c.Leader()
	here := c.Others(leader)[0]
	app, at := c.Add("app"), "--endpoints="+here.ClientAddr()
	app.Elect(at, "--ttl=4s").Work("job").NextToken()
	b.visit("http://" + here.HTTPAddr() + "/")
	b.awaitHealth("good")
	for _, m := range append(c.Others(here, app, leader), leader) {
		m.Kill()
	}
	b.mustSay("#sentence", "knows no leader")
	b.mustSay(`[data-fact="heard"]`, `^[4-9]\.\d s$`)
	app.Kill()
	for _, m := range c.Others(here, app) {
		m.Start()
	}
	b.mustSay("#elections", `[\d.]+ s after `+here.Name+` began to look for one: the leader’s process closed its connections`)
	locks := c.Add("locks").Elect(at, "--ttl=10m")
	for k := range 30 {
		locks.Win(fmt.Sprint("lock/", k))
	}
	b.mustSay("#changes", "lock/29")
	b.mustSay("#queues",
		`^job\s+no master\s+before 20.*\n.*The term of app ended: its lease ran out, and the cluster had no leader for`)
	b.picture(artifacts(t), "after-quorum", "light", 1400)

	// A click shows the moment after its event, in a recording and live.
	const gone = `[...document.querySelectorAll("#events li")].findLast(e => /closed its conn/.test(e.textContent))`
	mustShowTheOutage := func() {
		t.Helper()
		date := js[string](b, gone+`.firstChild.textContent`)
		js[bool](b, gone+`.click(), true`)
		late := js[float64](b, `[document.getElementById("when").textContent, "`+date+`"]
			.map(d => Date.parse(d.replace(" ", "T").replace(" ", ""))).reduce((a, b) => a - b)`)
		if health := b.text("#health"); late < -1000 || late > 3000 || strings.Contains(health, "is healthy") {
			t.Errorf("a click on the event of %s shows %s: %s", date, b.text("#when"), health)
		}
	}
	recording := b.save()
	b.visit("http://" + here.HTTPAddr() + "/")
	b.mustSay("#churn", "^[2-9]$") // the first leader has lost its own events
	b.load(recording)
	b.mustSay("#banner", "A recording")
	mustShowTheOutage()
	b.press("#badge")
	date := js[string](b, gone+`.firstChild.textContent`)
	js[bool](b, gone+`.click(), true`)
	b.mustSay("#when", "^"+date[:len("2006-01-02 15:04:05")])

	for _, end := range []int{len(recording) / 2, strings.LastIndex(recording, `{"events"`)} {
		b.visit("http://" + here.HTTPAddr() + "/replay.html")
		b.mustSay("#badge", "open a recording")
		b.load(recording[:end])
		b.mustSay("#banner", "The file is incomplete")
	}
}

// Goal: an election begins with its outage, however long ago, and claims no start that is not known. A member that was
// cut off alone does not lengthen it, nor one that misses an earlier leader.
// Method: stage the events in a recording; each has its age in seconds.
func TestDashboard_DatesAnElection(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("good")
	frames, _, _ := strings.Cut(b.save(), `{"events"`)
	const won = `[0.3, 3, "became_pre_candidate", {reason: "timeout"}], [0, 3, "became_leader", {term: 5}]`
	const led = `[4000, 2, "leader_known", {peer: {id: "a1"}}], `
	for events, want := range map[string]string{
		led + `[3600, 2, "leader_gone", {reason: "connections_closed"}]`:      "60.0 min after n2 began .*: the leader’s",
		`[240, 2, "became_pre_candidate", {reason: "timeout", repeat: true}]`: "at least 4.0 min after n2 began [^:]*$",
		led + `[300, 1, "peer_lost", {peer: {id: "a2"}}], [300, 2, "became_pre_candidate"],
			[9, 3, "started"], [8, 3, "leader_known", {peer: {id: "a1"}}]`: ", 300 ms after n3 began",
		// A restart hides the start of the outage, unless the page has seen that.
		`[19, 2, "started"], [18, 2, "became_pre_candidate"]`: "at least 18 s after n2 began .*a restart",
		led + `[65, 2, "leader_gone"], [19, 2, "started"],
			[18, 2, "became_pre_candidate"]`: ", 65 s after n2 began",
		// A member that was down learns of an election late.
		`[40, 2, "started", {term: 3}], [39, 2, "leader_known", {peer: {id: "a1"}}]`: "n1 became .* term 4 no later than",
		led + `[3999, 2, "leader_gone", {term: 3}], [2, 2, "leader_gone"]`:           ", 2.0 s after n2 began",
	} {
		line := js[string](b, fmt.Sprintf(`JSON.stringify({events: [%s, %s].map(([age, node, kind, more], k) => ({id: "e" + k,
			at: new Date(Date.parse(JSON.parse(%q).frame.at) - 1000 * age), node: {id: "a" + node}, kind, term: 4, ...more}))})`,
			events, won, strings.Split(frames, "\n")[1]))
		b.load(frames + line + "\n")
		b.mustSay("#elections", want)
	}
}

// Goal: Figure 5 does not count an outage to the term before it if its own leader has died unseen.
// Method: one row has led in term 5, and the other has then followed in term 6. A third wakes up in an older term.
func TestDashboard_EndsATermAtTheNext(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	got := js[string](b, `import(location.origin + "/web/shared/history.js").then(({ ages }) => ages({gaps: [], rows: [
		[[0, 10, "leader", 5]], [[0, 11, "follower", 5], [11, 75, "follower", 6], [75, 99, "leader", 8]],
		[[80, 99, "follower", 7]],
	].map(all => ({stretches: all.map(([from, to, as, term]) => ({from, to, as, term}))}))})
		.map(a => a.term + " from " + a.from + " to " + a.to).join(", "))`)
	if want := "5 from 0 to 11, 6 from 11 to 75, 8 from 75 to Infinity"; got != want {
		t.Errorf("the terms are %s, want %s", got, want)
	}
}

// Goal: Figure 5 keeps what it has seen of a dead server, although the page's own server has forgotten it by a restart.
// Method: a leads for 10 s, is then in frames without a look, and starts again.
func TestDashboard_KeepsThePastOfADeadServer(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	led := js[float64](b, `import(location.origin + "/web/shared/recording.js").then(({ Reel }) => {
		const reel = new Reel(), at = (s) => new Date(Date.parse("2026-01-01T00:00:00Z") + 1000 * s).toISOString();
		const look = { log: [], heard: [], status: { role: "leader", term: 3, members: [], leader: { name: "a" } } };
		for (let s = 0; s < 20; s++)
			reel.add({ at: at(s), members: [{ id: "a", ...(s <= 10 ? { age_ms: 0, look } : { age_ms: -1 }) }] });
		reel.tell([{ id: "d", at: at(0), kind: "became_leader", node: { id: "a" }, term: 3 }]);
		reel.tell([{ id: "e", at: at(19), kind: "started", node: { id: "a" }, term: 3 }]);
		return reel.history.rows[0].stretches.reduce((n, x) => n + (x.as === "leader" ? x.to - x.from : 0), 0);
	})`)
	if led != 10_000 {
		t.Errorf("a has led for %v ms", led)
	}
}

// Goal: each tick of Figure 5 stands at the beginning of the second that it names.
func TestDashboard_TicksAtWholeSeconds(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("good")
	exact := js[[]bool](b, `(() => {
		const f = document.getElementById("figure5"), clock = f.clock, exact = [];
		f.clock = (at) => (exact.push(clock(at) !== clock(at - 1)), clock(at));
		f.drawTicks(f.plan(3));
		return exact;
	})()`)
	if len(exact) == 0 || slices.Contains(exact, false) {
		t.Errorf("which ticks are exact: %v", exact)
	}
}
