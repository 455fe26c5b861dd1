//go:build system

package main

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"veche"
	"veche/internal/dev/testenv"
)

// The command refuses the directory of an embedded member, to whose log it would add a command
// of the service.
func TestRecover_RefusesAnEmbeddedMember(t *testing.T) {
	dir := t.TempDir()
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:0"}, nil, veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Add(t.Context(), "b", testenv.FreeAddr(t)); err != nil {
		t.Fatal(err)
	}
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := run(t.Context(), []string{"recover", "--yes", "--data-dir", dir}, &out, &out); code == 0 || !strings.Contains(out.String(), "veche.Recover") {
		t.Errorf("it ends with %d: %s", code, out.String())
	}
}
