//go:build !mutants

package store_test

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"veche/internal/state/values"
	"veche/internal/state/values/engine"
)

// Goal: the properties hold with a server's engine. Method: a new one in memory for each run. Mutants
// leave this file out, since each would link Pebble again.
func TestProperties_HoldWithValuesInPebble(t *testing.T) {
	checkProperties(t, func(t *rapid.T) values.Engine {
		e, err := engine.Open(engine.Config{Dir: "values", FS: vfs.NewMem(), Memory: 1 << 20, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := e.Close(); err != nil {
				t.Error(err)
			}
		})
		return e
	})
}
