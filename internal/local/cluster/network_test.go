//go:build system

package cluster

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/transport"
)

// Goal: listed voters can ask each other through the proxy, unless the network is split.
// Method: the first node is an echo, so a hello is its own answer.
func TestSplit_HoldsAnonymousQuestions(t *testing.T) {
	c, err := New(Options{Nodes: 3, Dir: t.TempDir()})
	testenv.Check(t, err)
	defer c.Close()
	echo, err := net.Listen("tcp", c.Nodes[0].Peer)
	testenv.Check(t, err)
	defer echo.Close()
	go func() {
		for conn, err := echo.Accept(); err == nil; conn, err = echo.Accept() {
			go func() { _, _ = io.Copy(conn, conn); conn.Close() }()
		}
	}()
	ask := func(ctx context.Context) error {
		conn, err := transport.DialRequests(ctx, nil, raft.ClusterID{}, 0, c.Nodes[0].Front)
		if err == nil {
			conn.Close()
		}
		return err
	}

	testenv.Check(t, ask(t.Context()))
	c.Split([]int{2})
	brief, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := ask(brief); err == nil || brief.Err() == nil {
		t.Errorf("during a split, a question gives %v", err)
	}
	c.Heal()
	testenv.Check(t, ask(t.Context()))
}
