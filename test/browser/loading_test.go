//go:build browser

package browser

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"veche/internal/dev/testenv"
	"veche/internal/service/page"
)

const modelFile = "/built/model.wasm.gz"

// serveModel returns the address of the model's page on a server that has another handler for one file.
func serveModel(t *testing.T, file string, instead http.HandlerFunc) string {
	mux := http.NewServeMux()
	mux.Handle("/", page.Handler())
	mux.Handle(file, instead)
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL + "/model"
}

// mustShowOnly waits until the visible words of the page begin with one text and end with another.
func (b *tab) mustShowOnly(first, last string) {
	b.t.Helper()
	await(b.t, "the page says "+first, 20*time.Second, func() (bool, string) {
		text := strings.TrimSpace(js[string](b, `document.body.innerText`))
		return strings.HasPrefix(text, first) && strings.HasSuffix(text, last), text
	})
}

// Goal: a visitor on a slow link sees how much of the model has arrived, and then the model.
// Method: the server sends the packed file as a static host does, and pauses in the middle.
func TestLoading_ShowsProgress(t *testing.T) {
	testenv.Parallel(t)
	packed, request := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, modelFile, nil)
	request.Header.Set("Accept-Encoding", "gzip")
	page.Handler().ServeHTTP(packed, request)
	resume := make(chan struct{})
	address := serveModel(t, modelFile, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", strconv.Itoa(packed.Body.Len()))
		_, _ = w.Write(packed.Body.Next(packed.Body.Len() / 2))
		w.(http.Flusher).Flush()
		select {
		case <-resume:
			_, _ = w.Write(packed.Body.Bytes())
		case <-r.Context().Done():
		}
	})
	b := open(t)
	b.visit(address)
	b.mustShowOnly("Loading the model…", "…")
	await(t, "the bar is half full", 20*time.Second, func() (bool, string) {
		percent := js[string](b, `(100 * document.getElementById("loading-bar").position).toFixed()`)
		return percent == "50", percent
	})
	b.picture(artifacts(t), "loading", "light", 1200)
	close(resume)
	await(t, "the model takes the place of the bar", 20*time.Second, func() (bool, string) {
		return js[bool](b, `veche.measures.firstState > 0 && !document.getElementById("loading")`), "the bar"
	})
	b.quietModel(strings.TrimSuffix(address, "/model"))
}

// Goal: a page that cannot start says why, and shows nothing else. Method: take away one thing that it needs at a time.
func TestLoading_ShowsTheError(t *testing.T) {
	testenv.Parallel(t)
	const failed = "The model could not be loaded."
	b := open(t)
	for _, c := range []struct{ missing, why string }{
		{"/built/model/core.js", "/built/model/model.js"}, // the browser names only the first module
		{"/web/shared/text/en.json", "web/shared/text/en.json: 404 Not Found"},
		{modelFile, "built/model.wasm.gz: 404 Not Found"},
	} {
		b.visit(serveModel(t, c.missing, http.NotFound))
		b.mustShowOnly(failed, c.why)
	}
	b.picture(artifacts(t), "loading-failed", "light", 1200)

	whole := serveModel(t, "/unused", http.NotFound)
	_, err := chromedp.Call(b.ctx, cdppage.AddScriptToEvaluateOnNewDocument,
		cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: "delete globalThis.WebAssembly"})
	testenv.Check(t, err)
	b.visit(whole)
	b.mustShowOnly("The model needs WebAssembly.", "browser.")

	_, err = chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled,
		emulation.SetScriptExecutionDisabledParams{Value: true})
	testenv.Check(t, err)
	b.visit(whole)
	b.mustShowOnly("The model needs JavaScript.", "page.")
}
