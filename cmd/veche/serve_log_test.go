//go:build system

package main

import (
	"context"
	"io"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// fullPipe is a standard error whose reader has stopped until drained is closed.
type fullPipe struct {
	drained <-chan struct{}
	blocked atomic.Bool
}

func (p *fullPipe) Write(b []byte) (int, error) {
	p.blocked.Store(true)
	<-p.drained
	return len(b), nil
}

// Goal: a server whose standard error blocks elects itself, takes a write, and stops.
func TestServe_StandardErrorBlocks(t *testing.T) {
	t.Setenv("VECHE_NO_SETTING", "1") // its warning is the first line
	peer, dashboard := testenv.FreeAddr(t), testenv.FreeAddr(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pipe, client, code := &fullPipe{drained: t.Context().Done()}, testenv.FreeAddr(t), make(chan int)
	go func() {
		code <- run(ctx, []string{"found", "--name", "n1", "--data-dir", filepath.Join(t.TempDir(), "data"), "--listen-client", client,
			"--listen-peer", peer, "--listen-http", dashboard}, io.Discard, pipe)
	}()
	for run(ctx, []string{"put", "key", "value", "--endpoints", client}, io.Discard, io.Discard) != 0 {
		if ctx.Err() != nil {
			t.Fatal("the server takes no write")
		}
	}
	cancel()
	if c := <-code; c != 0 || !pipe.blocked.Load() {
		t.Errorf("exit code %d; a write to the log has blocked: %v", c, pipe.blocked.Load())
	}
}
