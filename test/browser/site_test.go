//go:build browser

package browser

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"veche/internal/dev/testenv"
)

// serveSite serves what make site has built, and returns its address.
func serveSite(t *testing.T) string {
	const dir = "../../bin/site"
	if _, err := os.Stat(dir + "/model/index.html"); err != nil {
		t.Fatalf("run make test-browser, which builds the site: %v", err)
	}
	s := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(s.Close)
	return s.URL
}

// Goal: the search answers a question in everyday words with its first result, and marks no word that it ignores.
func TestSite_SearchFindsTheAnswer(t *testing.T) {
	testenv.Parallel(t)
	b, site := open(t), serveSite(t)
	for question, page := range map[string]string{
		"replace a dead machine": "recovery.html", "add a server": "operations.html", "restore a backup": "recovery.html",
		"lost quorum": "recovery.html", "rotate certificates": "security.html",
		"job hangs": "troubleshooting.html", "migrate from zookeeper": "migrating.html",
		"manual failover": "troubleshooting.html", "disk full": "troubleshooting.html",
		"no master": "troubleshooting.html#there-is-no-master", "phoenix": "elixir.html",
		"getting started": "tutorial.html", "job runs twice": "troubleshooting.html#the-job-runs-twice",
		"release a stuck lock": "troubleshooting.html#release-a-stuck-lock", "quick start": "tutorial.html",
		"force a failover": "#force-a-manual-failover", "who is the master": "monitoring.html#who-is-the-master",
	} {
		b.visit(site + "/?search=" + strings.ReplaceAll(question, " ", "%20"))
		const first = `document.querySelector("#mdbook-searchresults a")`
		b.until(first+`?.href.replace(/\?[^#]*/, "").includes("`+page+`")`,
			`document.getElementById("mdbook-searchresults").innerText`)
		const noArticle = `.every(e => !/^an?\W*$/i.test(e.textContent))`
		b.until(`[...document.querySelectorAll("#mdbook-searchresults em")]`+noArticle, `"an article is marked"`)
		b.visit(js[string](b, first+".href"))
		b.until(`document.querySelector("mark") && [...document.querySelectorAll("mark")]`+noArticle, `location.href`)
	}
}

// Goal: the first Tab offers the way to the content, and the model links to the manual.
func TestSite_LeadsToItsContent(t *testing.T) {
	testenv.Parallel(t)
	b, site := open(t), serveSite(t)
	b.visit(site + "/docs/README.html")
	b.key(kb.Tab)
	b.key(kb.Enter)
	b.until(`document.activeElement.localName === "main"`, `document.activeElement.outerHTML.slice(0, 200)`)
	b.wide()
	b.visit(site + "/model/")
	b.mustSay("#manual", "Manual")
	if href := js[string](b, `document.getElementById("manual").href`); href != site+"/" {
		t.Errorf("the manual is at %s", href)
	}
}

// Goal: the keyboard opens and closes the site's menu. Method: Tab to its button, then Enter and Space.
func TestSite_MenuOpensByKeyboard(t *testing.T) {
	testenv.Parallel(t)
	b, site := open(t), serveSite(t)
	b.size(390, 844)
	b.visit(site + "/docs/README.html")
	for tabs := 0; js[string](b, `document.activeElement.id`) != "mdbook-sidebar-toggle"; tabs++ {
		if b.key(kb.Tab); tabs > 5 {
			t.Fatal("Tab does not reach the menu's button")
		}
	}
	const shown = `document.documentElement.classList.contains("sidebar-visible")`
	b.until("!"+shown, `"the menu is open at first"`)
	b.key(kb.Enter)
	b.until(shown, `"the menu is closed"`)
	b.key(" ")
	b.until("!"+shown, `"the menu stays open"`)
}

// Goal: axe-core finds no serious fault on the model, the dashboard and the site, in light and in dark mode.
func TestPages_AreAccessible(t *testing.T) {
	axe, err := os.ReadFile(os.Getenv("AXE_CORE"))
	if err != nil {
		t.Fatalf("run make test-browser, which installs axe-core: %v", err)
	}
	c, site := steady().Processes(t, members), serveSite(t)
	stand(t, c, "job", "a", 1)
	b := open(t)
	b.wide()
	for _, scheme := range []string{"light", "dark"} {
		check := func(page string) {
			t.Helper()
			later[bool](b, pause)
			js[bool](b, string(axe)+";true")
			for _, fault := range js[[]string](b, `axe.run().then(r => r.violations.filter(v => /serious|critical/.test(v.impact))
				.flatMap(v => v.nodes.slice(0, 4).map(n => v.id + ": " + n.html.slice(0, 150) + " " + n.failureSummary)))`) {
				t.Errorf("%s in %s mode: %s", page, scheme, fault)
			}
		}
		b.ground(scheme)
		for _, page := range []string{"/", "/docs/operate/recovery.html"} {
			b.visit(site + page)
			check("the site's " + page)
		}
		b.visit("http://" + c.Members[0].HTTPAddr() + "/")
		b.awaitHealth("good")
		check("the dashboard")
		b.press("#badge")
		check("the paused dashboard")
		b.visit(site + "/model/#s=two-masters")
		b.until(`globalThis.veche?.run`, `"no run"`)
		js[bool](b, `localStorage.clear(), dispatchEvent(new Event("resize"))`)
		b.runToBeat("reads")
		check("the model's story")
		b.everything()
		check("the model")
		b.menuOf(1)
		check("the model's menu")
	}
}
