//go:build browser

package browser

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// patience bounds the wait for what certainly comes, on a busy machine too.
const patience = time.Minute

// Goal: a page that hears nothing, or hears it late, says so, and concludes nothing
// about the cluster. Method: three healthy servers behind a proxy; hold up the browser,
// then the link, then pause the server that serves the page, then kill it. The page
// notes itself whatever it draws or says wrongly meanwhile.
func TestPage_OwnSilenceTellsNothingOfTheCluster(t *testing.T) {
	const old = 4 * time.Second
	c := steady().Processes(t, members)
	leader := c.Leader()
	here := c.Others(leader)[0]
	var late atomic.Bool
	behind := tamperingProxy(t, "http://"+here.HTTPAddr(), nil, func(kind string, data any) any {
		if frame, ok := data.(map[string]any); ok && kind == "frame" && late.Load() {
			made, err := time.Parse(time.RFC3339Nano, fmt.Sprint(frame["at"]))
			if err != nil {
				t.Errorf("a frame of no time: %v", err)
			}
			<-time.After(time.Until(made.Add(old))) // a slow link
		}
		return data
	})
	b := open(t)
	dir := artifacts(t)
	b.visit(behind + "/")
	live := func(what string) {
		t.Helper()
		await(t, "the page is live and calm "+what, patience, func() (bool, string) {
			f := b.facts()
			return f["badge"] == "live" && f["banner"] == "" && f["answer"] == "3 of 3" && f["leader"] == leader.Name, fmt.Sprint(f)
		})
	}
	live("at first")
	js[bool](b, `(() => {
		window.wrong = new Set();
		const look = () => {
			const s = document.getElementById("cluster").state, says = document.getElementById("banner").innerText;
			for (const l of s.links) wrong.add("cut: " + l.from + " to " + l.to);
			for (const v of s.servers) if (v.age >= 2000 || !v.up) wrong.add("unknown: " + v.name);
			if (/needed|нужно|recover|has led|Лидера нет/.test(says)) wrong.add(says);
			requestAnimationFrame(look);
		};
		look();
		return true;
	})()`)
	calm := func(what string) {
		t.Helper()
		if wrong := js[string](b, `[...wrong].join("\n")`); wrong != "" {
			t.Errorf("%s the page has drawn or said:\n%s", what, wrong)
		}
	}

	js[bool](b, fmt.Sprintf(`(() => { const until = performance.now() + %d; while (performance.now() < until); return true; })()`, old.Milliseconds()))
	live("after the browser was held up")
	calm("while the browser was held up")

	late.Store(true)
	await(t, "the page says that it is late", patience, func() (bool, string) {
		text := js[string](b, `document.getElementById("badge").textContent`)
		return strings.HasSuffix(text, "s late"), text
	})
	b.picture(dir, "late", "light", 1400)
	late.Store(false)
	live("after the link was slow")
	calm("while the link was slow")

	silent := func(what, says string) {
		t.Helper()
		await(t, "the page says that it hears nobody, "+what, patience, func() (bool, string) {
			f := b.facts()
			return f["badge"] == "lost" && strings.Contains(f["banner"], says), fmt.Sprint(f)
		})
		calm(what)
	}
	here.Pause()
	silent("while its server was paused", "This page has heard nobody for")
	b.picture(dir, "paused", "dark", 1400)
	here.Resume()
	live("after its server went on")
	b.press("#lang")
	await(t, "the language changes", patience, func() (bool, string) {
		now := js[string](b, `document.documentElement.lang`)
		return now == "ru", now
	})
	here.Kill()
	silent("after its server was killed", "никого не слышит")
	b.picture(dir, "killed", "light", 1400)
	t.Logf("the pictures are in %s", dir)
}
