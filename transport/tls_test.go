//go:build system

package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// openKeys returns the keys of a member of c, called n and its id, which log to j.
func openKeys(t testing.TB, c *securetest.Cluster, id raft.NodeID, j *journal) *secure.Keys {
	t.Helper()
	k, err := OpenKeys(c.Dir(secure.Member, nameOf(id)), j.warnings())
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func nameOf(id raft.NodeID) string { return fmt.Sprintf("n%d", id) }

// withKeys returns a change of a Config that uses TLS, with the certificate of a member.
func withKeys(t testing.TB, c *securetest.Cluster, id raft.NodeID, j *journal) func(*Config) {
	k := openKeys(t, c, id, j)
	return func(c *Config) { c.Keys, c.Name, c.Logger = k, nameOf, j.warnings() }
}

// Goal: members communicate over TLS in all lanes, also in large messages, and no warning is
// logged. Method: two nodes.
func TestTLS_CarriesAllLanes(t *testing.T) {
	c := securetest.New(t)
	var log journal
	a, b := startNode(t, 1, "", withKeys(t, c, 1, &log)), startNode(t, 2, "", withKeys(t, c, 2, &log))
	a.SetPeer(2, b.addr)
	a.awaitOpen(run{2, 1}, 6)
	big := appendEntries(1, 2, 1, bytes.Repeat([]byte("x"), 9<<20))
	chunk := raft.Message{Group: 1, Kind: raft.KindSnapshotChunk, From: 1, To: 2, Boot: 1, Term: 1}
	a.Send([]raft.Message{heartbeat(1, 2, 1), big, chunk})
	got := map[raft.MessageKind]int{}
	for _, m := range b.awaitMessages(3) {
		got[m.Kind]++
		if m.Kind == raft.KindAppend && len(m.Append.Entries[0].Data) != 9<<20 {
			t.Error("an entry has changed")
		}
	}
	if len(got) != 3 || len(log.take()) > 0 {
		t.Fatalf("got %v", got)
	}
}

// Goal: a member cannot pass for another one, neither as the dialer nor as the acceptor, and the
// logs of both say what to do. Method: node 3 has the keys of node 2.
func TestTLS_RefusesTheKeysOfAnotherMember(t *testing.T) {
	for _, dials := range []raft.NodeID{1, 3} {
		t.Run(fmt.Sprint(dials, " dials"), func(t *testing.T) {
			c := securetest.New(t)
			var log1, log3 journal
			start := func(id, keysOf raft.NodeID, log *journal) *node {
				return startNode(t, id, "", func(cfg *Config) {
					withKeys(t, c, keysOf, log)(cfg)
					cfg.Advertise = "" // or the other would dial as well
				})
			}
			n := map[raft.NodeID]*node{1: start(1, 1, &log1), 3: start(3, 2, &log3)}
			n[dials].SetPeer(4-dials, n[4-dials].addr)
			n[dials].Send([]raft.Message{heartbeat(dials, 4-dials, 1)})
			const want = "give each member its own keys, or correct the address (it is that of member n2, and not of n3)"
			said := ""
			eventually(t, "a line", func() bool { said += strings.Join(log1.take(), ""); return strings.Contains(said, want) })
			if dials == 3 {
				eventually(t, "a line at the dialer", func() bool { said += strings.Join(log3.take(), ""); return strings.Count(said, want) == 2 })
				if n[1].Stats().Refused[RefusedCertificate] == 0 {
					t.Error("not counted")
				}
			}
			if len(n[1].told())+len(n[4-dials].awaitMessages(0)) > 0 {
				t.Error("they have connected")
			}
		})
	}
}

// Goal: a member may use the id of a server that is not in the configuration yet, but not longer
// than until the name of that one is known. Method: node 2 calls itself 3, which later is n3.
func TestTLS_VerifiesTheNameAsSoonAsItIsKnown(t *testing.T) {
	c := securetest.New(t)
	var log journal
	var mu sync.Mutex // guards: known
	known := false
	a := startNode(t, 1, "", func(cfg *Config) {
		withKeys(t, c, 1, &log)(cfg)
		cfg.Name = func(id raft.NodeID) string {
			mu.Lock()
			defer mu.Unlock()
			if id == 3 && !known {
				return ""
			}
			return nameOf(id)
		}
	})
	b := startNode(t, 3, "", withKeys(t, c, 2, &log))
	b.SetPeer(1, a.addr)
	b.Send([]raft.Message{heartbeat(3, 1, 1)})
	a.awaitMessages(1)
	if heard := a.peerStats(3).Heard; !slices.Contains(heard, LaneControl) {
		t.Fatalf("the open lanes are %v", heard)
	}
	mu.Lock()
	known = true
	mu.Unlock()
	b.Send([]raft.Message{heartbeat(3, 1, 2)})
	eventually(t, "a refusal", func() bool { // of this lane: another one may connect late, and be refused at its hello
		closed := !slices.Contains(a.peerStats(3).Heard, LaneControl)
		return closed && a.Stats().Refused[RefusedCertificate] > 0 || len(a.awaitMessages(1)) > 1
	})
	if got := a.awaitMessages(1); len(got) != 1 {
		t.Fatalf("delivered %v", got)
	}
}

// Goal: if only one of two members uses TLS, the log of one says so. Method: each may dial.
func TestTLS_OnOneSideOnly(t *testing.T) {
	c := securetest.New(t)
	for _, secureDials := range []bool{true, false} {
		var log journal
		with := startNode(t, 1, "", withKeys(t, c, 1, &log))
		without := startNode(t, 2, "", func(c *Config) { c.Logger = log.warnings() })
		want := "does not speak TLS: give it keys"
		if secureDials {
			with.SetPeer(2, without.addr)
			want = "give this server keys, since the other side speaks TLS"
		} else {
			without.SetPeer(1, with.addr)
		}
		said := ""
		eventually(t, want, func() bool { said += strings.Join(log.take(), ""); return strings.Contains(said, want) })
	}
}

// Goal: 2,000 strangers that leave their handshakes open, and send as much as they may, keep no
// member out and take little memory. Method: they connect before and after a member.
func TestTLS_HalfOpenHandshakes(t *testing.T) {
	c := securetest.New(t)
	var log journal
	a := startNode(t, 1, "", withKeys(t, c, 1, &log))
	a.SetPeer(2, "")
	crowd := func(size int) {
		t.Helper()
		for range size {
			conn := rawDial(t, a)
			conn.Write(append([]byte{22, 3, 1, 64, 0, 1, 0, 255, 255}, make([]byte, 16<<10-4)...)) // a quarter of a long ClientHello
		}
	}
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc + m.StackInuse)
	}
	before := heap()
	crowd(testenv.Connections(2000) / 2)
	b := startNode(t, 2, "", withKeys(t, c, 2, &log))
	start := time.Now()
	b.SetPeer(1, a.addr)
	b.awaitOpen(run{1, 1}, 6)
	took := time.Since(start)
	crowd(testenv.Connections(2000) / 2)
	used := heap() - before
	t.Logf("the member connected after %v; %d KiB in use", took, used>>10)
	if used > 64<<20 {
		t.Error("that is too much")
	}
	for _, lane := range []Lane{LaneControl, LaneBulk, LaneSnapshot} {
		if s := b.laneStats(1, lane); !s.Connected || s.Connects != 1 {
			t.Errorf("the member's connection did not stay: %+v", s)
		}
	}
}

// Goal: the death of a process is noticed at once, though it cannot say goodbye. Method: a child
// process is killed.
func TestTLS_KilledProcess(t *testing.T) {
	c := securetest.New(t)
	var log journal
	down := make(chan time.Time, 1)
	a := startNode(t, 1, "", func(cfg *Config) {
		withKeys(t, c, 1, &log)(cfg)
		cfg.PeerDown = func(raft.NodeID, raft.Boot) { down <- time.Now() }
	})
	t.Logf("noticed after %v", killChild(t, a, down, childKeys+"="+c.Dir(secure.Member, "n2")))
}

// killChild starts node 2 in another process, kills it when all lanes are connected, and
// returns how long a took to notice that.
func killChild(t *testing.T, a *node, down <-chan time.Time, env ...string) time.Duration {
	t.Helper()
	p := startChild(t, a, env...)
	defer p.Exit() // its memory is free then
	killed := time.Now()
	p.Signal(os.Kill)
	select {
	case at := <-down:
		return at.Sub(killed)
	case <-time.After(patience):
		t.Fatal("not noticed")
		return 0
	}
}

// startChild starts node 2 in another process, and waits until all lanes are connected.
func startChild(t *testing.T, a *node, env ...string) *child.Process {
	t.Helper()
	a.SetPeer(2, "") // nothing proves the death of a stranger
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(append(os.Environ(), childPeer+"="+a.addr), env...)
	cmd.SysProcAttr = childAttributes()
	p := child.Start(t, cmd)
	p.Out.Await(childBegins) // a busy machine needs long for its memory
	a.awaitOpen(run{2, 1}, 6)
	if a.life[LaneLife] != nil && !slices.Contains(env, childNoLife) && !slices.ContainsFunc(env, func(s string) bool { return strings.HasPrefix(s, childPeer) }) {
		eventually(t, "a direct life lane", func() bool { return a.peerStats(2).Direct })
	}
	return p
}

// childBegins is what the child process prints before it dials.
const childBegins = "the child begins"

// The variables of the child process.
const (
	childPeer   = "VECHE_TEST_PEER"
	childKeys   = "VECHE_TEST_KEYS"
	childFiles  = "VECHE_TEST_FILES" // certificate, key and authority, as in PATH
	childNoLife = "VECHE_TEST_NO_LIFE=1"
)

// openFiles opens a certificate without a role, its key and its authority, for TLS 1.2 at
// addresses without a scheme.
func openFiles(files []string) (*secure.Keys, error) {
	return secure.OpenFiles(secure.Files{Cert: files[0], Key: files[1], Authorities: files[2], MaxVersion: tls.VersionTLS12}, nil)
}

// beChild is node 2, which never ends.
func beChild() {
	useMemory()
	fmt.Println(childBegins)
	var keys *secure.Keys
	var err error
	if dir := os.Getenv(childKeys); dir != "" {
		if keys, err = secure.Open(dir, nil); err != nil {
			panic(err)
		}
	}
	if files := filepath.SplitList(os.Getenv(childFiles)); len(files) > 0 {
		if keys, err = openFiles(files); err != nil {
			panic(err)
		}
	}
	var dial func(context.Context, string) (net.Conn, error)
	if slices.Contains(os.Environ(), childNoLife) {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	t, err := New(Config{
		Cluster: testCluster, Self: 2, Boot: 1, Incarnation: 200, Listener: l, Advertise: l.Addr().String(), Keys: keys, Dial: dial,
		Peers: map[raft.NodeID]string{1: os.Getenv(childPeer)}, Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {},
	})
	if err != nil {
		panic(err)
	}
	endChild(t)
	select {}
}
