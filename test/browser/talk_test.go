//go:build browser

package browser

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testenv"
)

// Goal: the talk can be given as docs/teach/model.md says. Method: in presenter mode, append each of its scenes to the
// address that the page has rewritten, and step to the end.
func TestTalk_AsDocumented(t *testing.T) {
	testenv.Parallel(t)
	page, err := os.ReadFile("../../docs/teach/model.md")
	testenv.Check(t, err)
	b, origin := openModel(t, "#s=cluster-start")
	b.size(1280, 720)
	b.key("p")
	const talks, rests = `document.documentElement.classList.contains("talk")`, `document.getElementById("play").getAttribute("aria-pressed") === "false"`
	b.until(talks+` && document.fullscreenElement`, `"no talk"`)
	b.key(kb.Escape)
	b.until(`!document.fullscreenElement`, `"full screen"`)
	for _, scene := range regexp.MustCompile(`#s=[a-z0-9-]+`).FindAllString(string(page), -1) {
		b.rest()
		b.until(`location.hash.includes("&t=")`, `location.hash`)
		b.address(js[string](b, `location.hash`) + scene)
		b.until(fmt.Sprintf(`veche.link().includes(%q)`, scene+"&"), `veche.link()`)
		b.rest()
		for range 40 {
			more := js[bool](b, `!(veche.run.on(Infinity, {stop: true}) & 10)`) // ended, or failed
			js[bool](b, `veche.frame(), true`)
			if js[bool](b, `(e => e.scrollHeight > e.clientHeight + 1)(document.getElementById("beat-text"))`) {
				t.Errorf("in %s, this caption is cut: %s", scene, b.text("#beat-text"))
			}
			if !more {
				break
			}
		}
		b.key(kb.PageDown)
		b.mustSay("#toast", "no further step")
		b.until(talks+` && `+rests, `"it plays, or the talk has ended"`)
	}
	if !strings.Contains(string(page), "`O`") {
		t.Error("the talk does not mention the key for the scenes")
	}
	b.key("o")
	b.mustSay("#box", "The leader crashes")
	b.quietModel(origin)
}

// Goal: 0 shows all panels, whatever was hidden, and the figures of the talk are whole in each of its views.
func TestTalk_ShowsItsFiguresWhole(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=two-masters")
	b.size(1280, 720)
	b.key("p")
	b.until(`document.documentElement.classList.contains("talk")`, `"no talk"`)
	b.runToBeat("reads")
	b.until(`document.getElementById("cluster").textContent.includes("C4")`, `"no C4"`)
	b.address("#s=figure-7")
	b.runToBeat("equal")
	b.mustShowAllLogs(7)
	b.picture(artifacts(t), "talk-figure-7", "light", 1280)
	b.size(1280, 720)
	b.key("3")
	b.key("0")
	b.until(`[...document.querySelectorAll(".panel")].every(p => p.checkVisibility())`, `"a panel is hidden"`)
	b.mustShowAllLogs(7)
	b.until(`(veche.frame(), !`+clashes+`.length)`, clashes)
	b.picture(artifacts(t), "talk-all", "light", 1280)
}
