//go:build install

package install

import (
	"bytes"
	"compress/gzip"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the package for Erlang keeps only the program that its tag names. Otherwise it fails, with advice.
// Method: run its script in the tag and in the package from Hex, with faulty mirrors and through a proxy.
func testDownload(t *testing.T, s *standIn, tagged place, out string) {
	const refused, unreached, advice = "is refused: ", "cannot be reached: ", "Compile again"
	name := "veche-Linux-" + tagged.run(t, "uname", "-m") + ".gz"
	user := newBuilder(t, tagged)
	user.place = user.with("SSL_CERT_FILE="+s.authority, "HEX_CACERTS_PATH=")
	for _, kind := range []string{"no", "http", "https", "all"} {
		user.place = user.with(kind+"_proxy=", strings.ToUpper(kind)+"_PROXY=")
	}
	git, hex := filepath.Join(tagged.dir, "clients/erlang/veche"), user.hexRepository(t, out+"/hex")+"/unpacked/veche"
	changed := t.TempDir()
	tagged.run(t, "sh", "-ec", `cp -a . "$0"; echo '// changed' >>"$0/cmd/veche/main.go"`, changed)
	mirror, proxy, dead := newMirror(t, []byte(read(t, out, "release/"+name))), newProxy(t), testenv.FreeAddr(t)
	from := func(fault string) []string { return []string{"VECHE_MIRROR=" + mirror + "/" + fault + "/"} }
	with := func(env ...string) []string { return env }
	login := strings.Replace(mirror, "//", "//user:s3cret@", 1)

	for title, c := range map[string]struct {
		dir            string
		env            []string
		program, fails bool
		says           string
	}{
		"a mirror":               {hex, from("good"), true, false, mirror + "/good/v0.1.0/" + name},
		"a mirror's password":    {hex, with("VECHE_MIRROR=" + login + "/guarded"), true, false, mirror},
		"another program":        {git, from("other"), false, true, refused + "its program has the SHA-256"},
		"a page instead":         {git, from("page"), false, true, refused + "it is no whole gzip file"},
		"a cut connection":       {git, from("cut"), false, true, refused + "the download has ended after"},
		"a short file":           {git, from("short"), false, true, refused + "it is no whole gzip file"},
		"a stalled download":     {git, from("stalled"), false, true, "nothing has come for 30 s"},
		"a silent server":        {git, from("silent"), false, true, unreached + "there is no answer within 30 s"},
		"a missing file":         {git, from("missing"), false, true, unreached + "the answer is 404"},
		"endless redirects":      {hex, from("loop"), false, true, unreached + "it redirects too often"},
		"no server for git":      {git, with("VECHE_MIRROR=http://" + dead), false, true, advice},
		"no server for Hex":      {hex, with("VECHE_MIRROR=http://" + dead), false, true, "connection refused"},
		"no URL":                 {hex, with("VECHE_MIRROR=/srv/files"), false, true, "is no URL that begins with"},
		"an unknown authority":   {hex, with("SSL_CERT_FILE="), false, true, "TLS has failed with unknown_ca"},
		"no platform":            {hex, append(from("other"), "VECHE_PLATFORM=none"), false, false, ""},
		"a platform that lacks":  {hex, with("VECHE_PLATFORM=plan9/386"), false, true, "has it only for linux/amd64"},
		"a proxy":                {hex, with("https_proxy=http://user:s3cret%40@" + proxy), true, false, s.URL},
		"a proxy that refuses":   {hex, with("HTTPS_PROXY=" + proxy), false, true, "the proxy in HTTPS_PROXY"},
		"a proxy for a mirror":   {hex, append(from("good"), "http_proxy="+dead), false, true, "the proxy in http_proxy"},
		"an exempt host":         {hex, with("https_proxy="+dead, "no_proxy=a.test, localhost"), true, false, s.URL},
		"a host that ends alike": {hex, with("ALL_PROXY="+dead, "NO_PROXY=host"), false, true, "the proxy in ALL_PROXY"},
		"a changed program":      {changed + "/clients/erlang/veche", nil, false, true, "Go is not on the path"},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			priv := filepath.Join(t.TempDir(), "priv")
			said, err := place{dir: c.dir, env: user.env}.with(c.env...).try(t, "escript", "src/build_program.escript", priv)
			if (err != nil) != c.fails || !strings.Contains(said, c.says) || strings.Contains(said, "s3cret") ||
				c.says == "" && said != "" {
				t.Errorf("%v, want %q:\n%s", err, c.says, said)
			}
			if c.program {
				application{place: place{dir: priv}}.hasOneProgram(t, version)
			} else if _, err := os.Stat(priv); err == nil {
				t.Error("the build has left something behind")
			}
		})
	}
}

// newMirror returns the URL of a server whose directories each have a fault, except for good and guarded.
func newMirror(t *testing.T, file []byte) string {
	other := gzipped(t, "#!/bin/sh\n")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fault, _, _ := strings.Cut(r.URL.Path[1:], "/"+version+"/veche-")
		_, password, _ := r.BasicAuth()
		body, found := map[string][]byte{"good": file, "guarded": file, "other": other, "page": []byte("<html>"),
			"short": file[:len(file)/2], "cut": file[:len(file)/2], "stalled": file[:len(file)/2], "silent": nil}[fault]
		switch {
		case fault == "loop":
			http.Redirect(w, r, r.URL.Path, http.StatusFound)
			return
		case !found || fault == "guarded" && password != "s3cret":
			http.NotFound(w, r)
			return
		case fault == "cut" || fault == "stalled":
			w.Header().Set("Content-Length", strconv.Itoa(len(file)))
		}
		_, _ = w.Write(body)
		if fault == "stalled" || fault == "silent" {
			<-r.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func gzipped(t *testing.T, text string) []byte {
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	_, _ = w.Write([]byte(text))
	must(t, w.Close())
	return file.Bytes()
}

// newProxy returns the address of a proxy that opens tunnels to localhost for one user.
func newProxy(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", r.Header.Get("Proxy-Authorization"))
		if _, password, _ := r.BasicAuth(); password != "s3cret@" || !strings.HasPrefix(r.Host, "localhost:") {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		far, err := net.Dial("tcp", r.Host)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer far.Close()
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer near.Close()
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(near, far) }()
		_, _ = io.Copy(far, near)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
