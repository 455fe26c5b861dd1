package transport

import (
	"net"
	"strings"
	"sync"
	"testing"

	"veche/raft"
)

// Goal: New refuses a configuration that cannot work, and says why. Method: each required
// field missing, each limit out of bounds.
func TestNew_RefusesWhatCannotWork(t *testing.T) {
	tests := []struct {
		name string
		bend func(*Config)
		says string
	}{
		{"listener", func(c *Config) { c.Listener = nil }, "Listener"},
		{"receive", func(c *Config) { c.Receive = nil }, "Receive"},
		{"peer down", func(c *Config) { c.PeerDown = nil }, "PeerDown is missing"},
		{"self", func(c *Config) { c.Self = 0 }, "Self"},
		{"boot", func(c *Config) { c.Boot = 0 }, "Boot"},
		{"advertise", func(c *Config) { c.Advertise = strings.Repeat("a", 300) }, "address"},
		{"hints", func(c *Config) { c.Hints = map[raft.NodeID][]string{2: make([]string, hintsMax+1)} }, "at most 4"},
		{"frame", func(c *Config) { c.Limits.FrameBytes = 1 << 30 }, "frame"},
		{"queue", func(c *Config) { c.Limits.FrameBytes, c.Limits.QueueBytes = 10, 11 }, "queue"},
		{"count", func(c *Config) { c.Limits.QueueMessages = 1 << 20 }, "messages"},
		{"negative", func(c *Config) { c.Limits.WriteTimeout = -1 }, "negative"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := Config{Self: 1, Boot: 1, Listener: newQuietListener(), Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {}}
			tt.bend(&cfg)
			if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Fatalf("error %v, want one about %q", err, tt.says)
			}
		})
	}
}

// quietListener accepts nothing.
type quietListener struct {
	closed chan struct{}
	once   sync.Once
}

func newQuietListener() *quietListener { return &quietListener{closed: make(chan struct{})} }

func (l *quietListener) Accept() (net.Conn, error) { <-l.closed; return nil, net.ErrClosed }
func (l *quietListener) Close() error              { l.once.Do(func() { close(l.closed) }); return nil }
func (l *quietListener) Addr() net.Addr            { return &net.TCPAddr{} }
