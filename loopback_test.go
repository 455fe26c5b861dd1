//go:build system

package veche

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// These members have real ports and files.

// Goal: a program replicates its own state machine over three members with what the
// package's documentation shows; errors of the state machine come back as such; and all is
// there after a restart.
func TestNode_ReplicatesAStateMachine(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	w := bed.Real(t, "a b c")
	nodes, lists := w.Nodes, map[string]*list{}
	for round := range 2 {
		for name := range w.Peers {
			lists[name] = &list{}
			w.Open(name, lists[name], Config{})
		}
		for k, name := range []string{"a", "b", "c"} {
			v, err := nodes[name].Propose(ctx, []byte(fmt.Sprint(name, round)))
			if err != nil || v != 3*round+k+1 {
				t.Fatalf("propose at %s: %v, %v", name, v, err)
			}
		}
		if _, err := nodes["a"].Propose(ctx, []byte("no")); err == nil || err.Error() != "the list takes no no" {
			t.Errorf("an error of the state machine comes back as %v", err)
		}
		for name, n := range nodes {
			var got []string
			if err := n.Read(ctx, func() { got = slices.Clone(lists[name].all) }); err != nil || len(got) != 3*round+3 {
				t.Errorf("%s holds %v, %v", name, got, err)
			}
		}
		if m := nodes["a"].Members(); len(m) != 3 || m[0] != (Member{"a", w.Peers["a"]}) {
			t.Errorf("the members are %v", m)
		}
		for name, n := range nodes {
			if err := n.Close(ctx); err != nil {
				t.Errorf("close %s: %v", name, err)
			}
		}
	}
}

// Goal: a member that is opened without peers listens where the others know it.
func TestOpen_ListensOnTheRecordedAddress(t *testing.T) {
	t.Parallel()
	w := bed.Real(t, "a")
	for _, given := range []map[string]string{w.Peers, nil} {
		n := w.OpenIn("data", "a", given, &list{}, Config{Found: true})
		if _, err := n.Propose(t.Context(), []byte("x")); err != nil {
			t.Error(err)
		}
		conn, err := net.Dial("tcp", w.Peers["a"])
		if err == nil {
			err = conn.Close()
		}
		if err := errors.Join(err, n.Close(t.Context())); err != nil {
			t.Fatalf("with the peers %v: %v", given, err)
		}
	}
}

// Goal: Found begins no second cluster over TCP either, even at an invited member, which had another id.
// Method: b joins a; then each in turn is opened with Found and an empty directory.
func TestFound_NotBesideAnEarlierClusterOverTCP(t *testing.T) {
	t.Parallel()
	w, ctx := bed.Real(t, "a b"), t.Context()
	open := func(dir, name string, cfg Config) *Node {
		return w.OpenIn(dir, name, map[string]string{name: w.Peers[name]}, &list{}, cfg)
	}
	invitation, err := open("data", "a", Config{Found: true}).Add(ctx, "b", w.Peers["b"])
	succeed(t, err)
	_, err = open("data", "b", Config{Invitation: invitation}).Propose(ctx, []byte("x"))
	succeed(t, err)
	for _, name := range []string{"b", "a"} {
		// The timeout prolongs the rest, for a machine that is too busy to dial in time.
		n := open("empty", name, Config{Found: true, ElectionTimeout: 30 * time.Second, Heartbeat: 50 * time.Millisecond})
		if err := n.Close(ctx); err == nil || !strings.Contains(err.Error(), "add it again") {
			t.Errorf("%s has stopped with %v", name, err)
		}
		open("data", name, Config{})
	}
}

// Goal: if Restore panics in Open, the directory and the port are free again.
func TestOpen_RestorePanics(t *testing.T) {
	t.Parallel()
	w, p := bed.Real(t, "a"), new(program)
	open := func() (err error) {
		p.Node, err = w.TryOpen("data", "a", w.Peers, p, Config{Found: true})
		return err
	}
	succeed(t, open())
	_, err := p.Propose(t.Context(), make([]byte, snapshotBytesMin))
	succeed(t, err)
	for p.host.Status().Snapshot == 0 {
		_, err := p.Propose(t.Context(), nil)
		succeed(t, err)
	}
	succeed(t, p.Close(t.Context()))
	p.restore.once(func() { panic("a bug") })
	if got := panicOf(open); got != "a bug" {
		t.Fatalf("recovered %v", got)
	}
	succeed(t, open())
	succeed(t, p.Close(t.Context()))
}

// Goal: the files of a small log are small, take the largest commands, and open with another limit.
func TestConfig_MaxLogBytesSizesTheFiles(t *testing.T) {
	t.Parallel()
	w, small := bed.Real(t, "a"), Config{Found: true, MaxLogBytes: logBytesMin}
	n := w.Open("a", &list{}, small)
	files, err := os.ReadDir(n.machine.dir.path)
	size := int64(0)
	for _, f := range files {
		if info, err := f.Info(); err == nil { // a temporary file may be gone
			size += info.Size()
		}
	}
	if err != nil || size < logBytesMin/8 || size > logBytesMin/2 {
		t.Errorf("the directory has %d bytes: %v", size, err)
	}
	for k, cfg := range []Config{{}, small, {}} {
		count, err := n.Propose(t.Context(), make([]byte, 2<<20))
		if count != k+1 {
			t.Fatalf("%v commands, %v", count, err)
		}
		n = w.Open("a", &list{}, cfg)
	}
}
