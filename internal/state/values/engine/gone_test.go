package engine

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a read of a file that went with the directory, and is not open, waits. It must not report damage, which ends the server.
func TestFolder_ReadWaitsForTheDirectory(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var gone atomic.Bool
		cfg := testConfig(filled(t))
		cfg.Gone = gone.Load
		f, err := OpenFolder(cfg)
		testenv.Check(t, err)
		defer func() { _ = f.Close() }()
		gone.Store(true)
		time.AfterFunc(time.Minute, f.Abandon)
		if _, err := f.Get(idOf(0)); !errors.Is(err, ErrGone) {
			t.Error("the read has ended with", err)
		}
	})
}
