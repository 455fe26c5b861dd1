//go:build browser

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// Goal: the page calls no cluster simply healthy above a job without a master, finds that job by the filter, says when
// its list is cut, and gives no exact time for an end that was noticed late.
func TestDashboard_TellsOfJobsWithoutAMaster(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("good", "The cluster is healthy.")
	lost := api.MasterChange{AtMS: 1e12, Election: "job", From: "a", Reason: "lost", Unplanned: true, Before: true}
	show(scene(func(m []api.FrameMember) {
		m[0].Look.LeasesReport = api.LeasesReport{
			Queues: []api.QueueReport{{Name: "held", Value: "b"}}, MasterChanges: []api.MasterChange{lost},
			Vacant: []api.MasterChange{lost}, VacantCut: true,
		}
	}))
	b.mustSay("#health", "not every election has a master")
	b.mustSay("#queues", `(?s)^job\s+no master\s+before 2001.*\nbefore 2001.*The term of a ended.*\nheld`)
	b.mustSay("#changes time", "^before 2001")
	b.checkConsole(artifacts(t), "vacant")
	js[bool](b, `document.getElementById("filter").focus(), true`)
	b.key("no master")
	b.mustSay("#queues", `(?s)^job\s.*ended[^\n]*$`)
	b.key("s")
	b.mustSay("#queues-note", "Nothing here matches.*Only 1 of the elections without a master are listed and searched")
}

// Goal: the header and the health count the same voters as silent.
func TestDashboard_CountsTheVotersOnce(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	show(scene(func(m []api.FrameMember) { silence(&m[3], 300, "no_answer"); silence(&m[4], 300, "no_answer") }))
	b := open(t)
	b.visit(url + "/")
	b.mustSay("#health", "3 of 5")
	b.load(b.save())
	b.mustSay("#banner", "A recording")
	b.mustSay("#health", "3 of 5")
	b.mustSay("#answer", "^3 of 5$")
}

// recorded returns a recording whose frames and events are given by expressions. Those may use the functions
// frames(from, to, leader) and event(age, node, kind, more), whose times are seconds before the end.
func (b *tab) recorded(frames, events string) string {
	b.t.Helper()
	head, rest, _ := strings.Cut(b.save(), "\n")
	sample, _, _ := strings.Cut(rest, "\n")
	return head + "\n" + js[string](b, fmt.Sprintf(`((frame, now) => {
		const frames = (from, to, led) => Array.from({length: from - to + 1}, (_, k) => ({frame: {
			at: new Date(now - 1000 * (from - k)),
			members: frame.members.map((m, i) => led ? m : {...m, ...(i > 1 && {trouble: "no_answer", age_ms: 5000}),
				look: {...m.look, status: {...m.look.status, role: "follower", leader: {}}}})}}));
		const event = (age, node, kind, more) =>
			({id: kind + age + node, at: new Date(now - 1000 * age), node: {id: "a" + node}, kind, term: 4, ...more});
		return [...[%s].flat(), {events: [%s]}].map(x => JSON.stringify(x) + "\n").join("");
	})(JSON.parse(%q).frame, Date.parse("2026-05-04T12:30:00Z"))`, frames, events, sample))
}

// Goal: the page tells what it knows of an outage: since when one lasts, one that is older than its frames, and one
// whose beginning all servers have forgotten. Method: stage them in recordings.
func TestDashboard_TellsWhatItKnowsOfAnOutage(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("good")
	const led = `event(4000, 2, "leader_known", {peer: {id: "a1"}}), `
	lasting := b.recorded(`frames(5, 0, false)`, led+`event(120, 2, "leader_gone")`)
	old := b.recorded(`frames(5, 0, true)`, led+`event(700, 2, "leader_gone"), event(660, 2, "became_leader", {term: 5})`)
	forgotten := b.recorded(`frames(40, 35, true), frames(4, 0, true)`,
		`event(5, 2, "started"), event(4.508, 2, "became_pre_candidate"), event(4.5, 2, "became_leader", {term: 5})`)
	toTheEnd := func(recording string) {
		b.load(recording)
		b.mustSay("#banner", "A recording")
		js[bool](b, `document.dispatchEvent(new CustomEvent("seek", {detail: {at: 1e12}}))`)
	}
	toTheEnd(lasting)
	b.mustSay("#banner", `Only 2 of 5 voters.*A leader has been missed since 2026-05-0\d \d\d:[0-5][38]:00 `)
	b.press("#badge")
	toTheEnd(old)
	b.mustSay("#events", "n2 LEADS term 5")
	b.mustSay("#elections", "term 5 .*40 s after n2 began")
	b.press("#badge")
	toTheEnd(forgotten)
	b.mustSay("#elections", `term 5 .*, 3[01] s after this page had last seen one`)
}

// Goal: the keyboard's focus is never under the header, and stays on a change of leader that was chosen.
func TestDashboard_KeepsTheFocusInSight(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.size(1280, 700)
	b.visit(url + "/")
	b.awaitHealth("good")
	b.load(b.recorded(`frames(20, 0, true)`,
		`event(15, 2, "became_leader", {term: 5}), event(5, 3, "became_leader", {term: 6})`))
	b.mustSay("#banner", "A recording")
	js[bool](b, `document.dispatchEvent(new CustomEvent("seek", {detail: {at: 1e12}}))`)
	b.mustSay("#elections", `(?s)term 6.*term 5`)
	js[bool](b, `document.querySelector("#elections li + li").focus(), true`)
	b.key(kb.Enter)
	b.until(`document.querySelector("#elections li:only-child:focus")`, `document.activeElement.localName`)

	js[bool](b, `document.getElementById("model").focus(), true`)
	for steps := 0; !js[bool](b, `!!document.activeElement.closest("#bar")`); steps++ {
		hidden := js[string](b, `(e => (r => r.top < document.getElementById("bar").getBoundingClientRect().bottom - 1 &&
			r.height < innerHeight / 2 ? e.outerHTML.slice(0, 80) : "")(e.getBoundingClientRect()))(document.activeElement)`)
		if hidden != "" || steps > 100 {
			t.Fatalf("after %d steps back, the header covers %s", steps, hidden)
		}
		testenv.Check(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(kb.ModifierShift))))
	}
}
