//go:build browser

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// mustBeInSight waits until all of an element is within the window.
func (b *tab) mustBeInSight(selector string) {
	b.t.Helper()
	box := fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect()`, selector)
	b.until(`(r => r.height && r.top >= 0 && r.left >= 0 && r.bottom <= innerHeight && r.right <= innerWidth)(`+box+`)`,
		`JSON.stringify(`+box+`)`)
}

// centre scrolls an element to the middle of the window, and returns its centre.
func (b *tab) centre(selector string) (x, y float64) {
	b.t.Helper()
	at := js[[2]float64](b, fmt.Sprintf(`(e => { e.scrollIntoView({block: "center"}); const r = e.getBoundingClientRect();
		return [r.x + r.width / 2, r.y + r.height / 2]; })(document.querySelector(%q))`, selector))
	later[bool](b, pause)
	return at[0], at[1]
}

// swipeDown moves a finger down from a point.
func (b *tab) swipeDown(x, y float64) {
	b.t.Helper()
	touch := func(event input.DispatchTouchEventParams) {
		_, err := chromedp.Call(b.ctx, input.DispatchTouchEvent, event)
		testenv.Check(b.t, err)
	}
	touch(input.DispatchTouchEventParams{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: x, Y: y}}})
	for range 8 {
		y += 20
		touch(input.DispatchTouchEventParams{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: x, Y: y}}})
	}
	touch(input.DispatchTouchEventParams{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}})
}

// longNames gives a staged cluster an election whose name and candidates have 41 characters.
func longNames(m []api.FrameMember) {
	name := func(end string) string { return "scheduler.payments.production.eu-west-1-" + end }
	change := api.MasterChange{AtMS: 1e12, Election: name("a"), To: name("b"), Token: 3, From: name("c"), Reason: "died"}
	m[0].Look.MasterChanges = []api.MasterChange{change}
	m[0].Look.Queues = []api.QueueReport{{Name: name("a"), Value: name("b"), Lease: "694d8f2a51c07b10", Token: 3,
		Waiting: 2, Next: [3]string{name("c"), name("d")}, Master: true, SinceMS: 1e12, Ended: change}}
}

// Goal: on a phone, the dashboard scrolls by a swipe over any drawing, only a tap pauses it, its badge is then in
// sight, and its parts fit. Long names leave each date on one line, at any width.
func TestDashboard_OnAPhone(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	show(scene(longNames))
	b := open(t)
	touch := emulation.SetTouchEmulationEnabledParams{Enabled: true}
	_, err := chromedp.Call(b.ctx, emulation.SetTouchEmulationEnabled, touch)
	testenv.Check(t, err)
	b.visit(url + "/")
	b.awaitHealth("good", "its process died")
	for _, width := range []int64{1280, 1000, 820, 390} {
		b.picture(artifacts(t), fmt.Sprint("long-names-", width), "light", width)
		if lines := js[int](b, `(r => (r.selectNodeContents(document.querySelector("#queues td:nth-child(3)")),
			r.getClientRects().length))(new Range())`); lines != 1 {
			t.Errorf("at %d px, a date has %d lines", width, lines)
		}
	}
	b.size(390, 844)
	if high := js[int](b, `document.querySelector("#changes li").offsetHeight`); high > 170 {
		t.Errorf("a change of master is %d px high", high)
	}
	b.centre("#p-figure4")
	b.mustBeInSight("#figure4 svg")
	b.screen("figure-4-on-a-phone")
	for _, drawing := range []string{"#cluster", "#logs", "#figure4", "#figure5"} {
		x, y := b.centre(drawing)
		top := js[float64](b, `scrollY`)
		b.swipeDown(x, y)
		b.until(fmt.Sprintf(`scrollY < %v - 50`, top), `"a swipe over `+drawing+` does not scroll"`)
		b.until(`scrollY === window.rested || void (window.rested = scrollY)`, `"it goes on scrolling"`)
	}
	if b.facts()["badge"] == "past" {
		t.Fatal("a swipe has paused the page")
	}
	await(t, "a tap pauses the page", shownMax, func() (bool, string) { // the first may only stop the scrolling
		testenv.Check(t, chromedp.Do(b.ctx, chromedp.TapXY(b.centre("#figure5"))))
		return b.facts()["badge"] == "past", "it is live"
	})
	b.mustBeInSight("#badge")
	b.screen("paused-on-a-phone")
}

// Goal: a recording leaves the live history alone, its badge says that it closes, and a zoom outlasts a step.
func TestDashboard_RecordingLeavesTheHistory(t *testing.T) {
	testenv.Parallel(t)
	url, _ := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	b.awaitHealth("good")
	before := b.save()
	b.load(stagedRecording(t))
	b.mustSay("#badge", "^✕ close the recording")

	const reach = `document.getElementById("figure5").reach`
	js[bool](b, `document.querySelector("#figure5 svg").focus(), true`)
	later[bool](b, pause)
	whole := js[float64](b, reach)
	b.key("+" + kb.ArrowRight)
	later[bool](b, pause)
	if zoomed := js[float64](b, reach); zoomed != whole/2 {
		t.Errorf("after a zoom and a step, Figure 5 shows %v of %v ms", zoomed, whole)
	}

	b.press("#badge")
	b.awaitHealth("good")
	if firstFrame := strings.Split(before, "\n")[1]; !strings.Contains(b.save(), firstFrame) {
		t.Error("the live history is lost")
	}
}

// Goal: the keyboard chooses an event.
func TestDashboard_EventByKeyboard(t *testing.T) {
	c, b := steady().Processes(t, 1), open(t)
	b.visit("http://" + c.Members[0].HTTPAddr() + "/")
	b.until(`document.querySelectorAll("#events li").length > 1`, `"too few events"`)
	js[bool](b, `document.getElementById("every").focus(), true`)
	b.key(kb.Tab + kb.ArrowDown + kb.ArrowDown + kb.Enter)
	b.until(`document.getElementById("figure5").now === Number(document.querySelector("#events li + li:focus")?.dataset.at)`,
		`document.activeElement.outerHTML.slice(0, 200)`)
}

// Goal: on a phone, the model has the controls for the beginning and for the next event, beside a readable caption.
func TestPhone_HasTheControlsOfTime(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=master-crash")
	for _, size := range [][2]int64{{360, 780}, {844, 390}, {915, 412}} {
		b.size(size[0], size[1])
		b.runToBeat("answered")
		for _, part := range []string{"#start", "#jump", "#jump-next", "#tabs", "#clock"} {
			b.mustBeInSight(part)
		}
		if high := js[int](b, `document.getElementById("beat").clientHeight`); high < 90 {
			t.Errorf("at %v, the caption has %d px", size, high)
		}
		b.screen(fmt.Sprint("controls-", size[0]))
		b.press("#start")
		b.until(`veche.run.state.now === 0`, `veche.run.state.now`)
		b.press("#jump-next")
		b.until(`veche.run.state.servers.some(s => s.role === "candidate")`, `veche.run.state.now`)
	}
}

// Goal: in presenter mode, the list of guarantees opens on the screen.
func TestTalk_ListsTheGuarantees(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=two-masters")
	b.size(1280, 720)
	b.key("p")
	b.until(`document.documentElement.classList.contains("talk")`, `"no talk"`)
	b.press("#promises summary")
	b.mustSay("#promises ul", "Vote Once Per Term")
	b.mustBeInSight("#promises ul")
	b.screen("guarantees-in-a-talk")
}
