package datadir

import (
	"os"
	"testing"
	"testing/fstest"
)

// Goal: the name of a folder alone is no sign of an interrupted recovery.
func TestHalfRecovered_NeedsAnIdentity(t *testing.T) {
	for file, want := range map[string]bool{ReadyName + "/notes": false, ReadyName + "/identity": true, FreshName + "/notes": false, FreshName + "/identity": true} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{file: {}}); err != nil || HalfRecovered(dir) != want {
			t.Errorf("with %s, HalfRecovered is not %v: %v", file, want, err)
		}
	}
}
