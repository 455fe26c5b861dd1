//go:build system

package transport

import (
	"runtime"
	"syscall"
	"testing"

	"veche/internal/sys/network"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// Goal: Send writes small messages itself, also with TLS, and yet never waits for a peer that reads nothing.
// When the peer reads again, no message is missing.
func TestSend_WritesItselfAndNeverWaits(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testPromptSend(t, func(*Config) {}) })
	t.Run("tls", func(t *testing.T) {
		c, log := securetest.New(t), new(journal)
		testPromptSend(t, func(cfg *Config) { withKeys(t, c, cfg.Self, log)(cfg) })
	})
}

func testPromptSend(t *testing.T, change func(*Config)) {
	thaw := make(chan struct{})
	a, b := startPair(t, func(c *Config) {
		change(c)
		receive := c.Receive
		c.Receive = func(ms []raft.Message) { <-thaw; receive(ms) }
	})
	sent, data := uint64(0), make([]byte, promptBytes/2)
	send := func() LaneStats {
		a.Send([]raft.Message{appendEntries(1, 2, sent, data)})
		sent++
		return a.laneStats(2, LaneBulk)
	}
	procs := runtime.GOMAXPROCS(1) // so that no goroutine of a lane runs between Send and the count
	for range 5 {
		eventually(t, "a message that is written when Send returns", func() bool { return send().Messages == sent })
	}
	runtime.GOMAXPROCS(procs)
	for send().Waiting < 100 { // the kernel's buffers are full
	}
	close(thaw)
	for k, m := range b.awaitMessages(int(sent)) {
		if m.Append.Round != uint64(k) {
			t.Fatalf("message %d of %d has the round %d", k, sent, m.Append.Round)
		}
	}
}

// brokenPrompt is a connection on which a write by Send fails.
type brokenPrompt struct{ network.Prompt }

func (brokenPrompt) Promptly(func() error) (bool, error) { return false, syscall.EPIPE }

// Goal: after a write by Send has failed, the lane connects again, although the other side has closed nothing.
func TestSend_ConnectsAgainAfterItsWriteFails(t *testing.T) {
	a, b := startPair(t, func(*Config) {})
	a.Transport.mu.Lock()
	l := a.peers[2].lanes[LaneBulk]
	a.Transport.mu.Unlock()
	eventually(t, "an idle lane", func() bool {
		l.idleMu.Lock()
		defer l.idleMu.Unlock()
		if l.idle != nil {
			l.idle.prompt = brokenPrompt{l.idle.prompt}
		}
		return l.idle != nil
	})
	eventually(t, "a second connection", func() bool {
		a.Send([]raft.Message{appendEntries(1, 2, 0, nil)})
		return a.laneStats(2, LaneBulk).Connects == 2
	})
	a.Send([]raft.Message{appendEntries(1, 2, 1, nil)})
	b.await("a message on it", func() bool { return len(b.got) > 0 && b.got[len(b.got)-1].Append.Round == 1 })
}
