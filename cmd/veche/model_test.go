package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/service/page"
)

// Goal: a wrong address is the caller's mistake. Method: an impossible one.
func TestModel_RefusesABadAddress(t *testing.T) {
	err := serveModel(t.Context(), &modelOptions{listen: "127.0.0.1:99999"}, io.Discard)
	if e, ok := errors.AsType[*cli.Error](err); !ok || e.Code != cli.Usage || !strings.Contains(e.Text, "99999") {
		t.Errorf("%v", err)
	}
}

// Goal: the model is written where it is wanted, or a sentence says why not.
// Method: write both forms; without the model nothing may be written.
func TestModel_Writes(t *testing.T) {
	dir := t.TempDir()
	site, file := filepath.Join(dir, "site"), filepath.Join(dir, "veche-model.html")
	var out, errs bytes.Buffer
	code := run(t.Context(), []string{"model", "--site", site, "--file", file}, &out, &errs)
	if !page.Built() {
		if code != cli.Failed || !strings.Contains(errs.String(), "make model") {
			t.Errorf("code %d, %s", code, errs.String())
		}
		return
	}
	if code != cli.OK {
		t.Fatalf("code %d, %s", code, errs.String())
	}
	for _, name := range []string{filepath.Join(site, "index.html"), filepath.Join(site, "built", "model.wasm.gz"), file} {
		if _, err := os.Stat(name); err != nil {
			t.Error(err)
		}
	}
}
