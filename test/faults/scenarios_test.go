//go:build faults && linux

package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sys/unix"

	"veche/host"
	"veche/internal/consensus/reserve"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// scenarios are played in isolated networks. A gap of 3 s is ten of
// the longest election timeouts on a machine whose two cores also run the
// clients and the wire. One kill and one cut show that real processes behave like the test bed's.
// Further kills, cuts and changes of members belong there: in test/whole and cmd/veche.
var scenarios = []scenario{
	{name: "leader killed ten times", nodes: 5, gapMax: 3 * time.Second, play: killLeaders},
	{name: "leader stopped for 2 s", nodes: 5, gapMax: 3 * time.Second, play: stopLeader},
	{name: "leader in the minority", nodes: 5, gapMax: 3 * time.Second, play: cutLeaderOff},
	{name: "loss 20 %, delay 20±10 ms", nodes: 5, gapMax: 8 * time.Second, play: badWire},
	{name: "320 ms apart, then near again", nodes: 3, gapMax: 10 * time.Second, play: farApart},
	{name: "no network for 30 s", nodes: 3, gapMax: 35 * time.Second, play: networkGone},
	{name: "resets and rubbish", nodes: 3, gapMax: 3 * time.Second, play: rubbish},
	{name: "disk of a follower full", nodes: 3, gapMax: 3 * time.Second, play: fullDisk},
	{name: "disk filled beside the values", nodes: 3, args: valuesOnDisk, gapMax: 3 * time.Second, play: filledDisk},
	{name: "disk too small for a snapshot", nodes: 3, args: slices.Concat(smallLog, []string{"--auto-compaction-retention=0"}), gapMax: 8 * time.Second, alone: true, play: shrunkDisks},
	{name: "disk of the leader stalls", nodes: 3, args: calm, gapMax: 3 * time.Second, alone: true, play: stalledDisk},
	{name: "more asked than memory holds", nodes: 3, gapMax: 6 * time.Second, alone: true, play: greedyClients},
	{name: "attacked by clients and a neighbour", nodes: 3, args: calm, gapMax: 4 * time.Second, alone: true, play: attacked},
	{name: "race detector on", nodes: 3, race: true, gapMax: 8 * time.Second, alone: true, play: underRaceDetector},
}

// mayRun fails without what the machines need, and returns the seed of the wire and of
// what is drawn.
func mayRun(t *testing.T) uint64 {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("the machines of this test are namespaces, which only root may make: run it as root")
	}
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		t.Fatalf("the wire of this test needs /dev/net/tun: load the kernel's tun module, or pass the device to the container (%v)", err)
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("VECHE_FAULTS_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("VECHE_FAULTS_SEED: %v", err)
	}
	t.Logf("seed %d", seed)
	return seed
}

// Goal: no failure of processes, disks or network costs an acknowledged write,
// shows a client the past, or keeps a majority from going on. Method: play each
// scenario on real processes in namespaces of their own while clients write and
// read all the time, then compare what they were promised with what stands.
func TestFaults_ClusterKeepsItsWord(t *testing.T) {
	seed := mayRun(t)
	plain := testenv.Veche(t)
	rows := make([]row, len(scenarios))
	t.Cleanup(func() { printTable(slices.DeleteFunc(rows, func(r row) bool { return r.name == "" })) })
	for i, sc := range scenarios {
		t.Run(strings.ReplaceAll(sc.name, " ", "_"), func(t *testing.T) {
			binary := plain
			if sc.race {
				binary = testenv.Program(t, "veche-race", ".", "-race", "veche/cmd/veche")
			}
			if !sc.alone {
				testenv.Parallel(t)
			}
			rows[i] = perform(t, sc, binary, seed)
		})
	}
}

func killLeaders(s *stage) error {
	var took []time.Duration
	noticed := 0
	for range 10 {
		leader, _, err := s.awaitLeader()
		if err != nil {
			return err
		}
		before := s.events(raft.EventLeaderGone, s.everyone(leader)...)
		at := time.Now()
		s.nodes[leader].kill()
		d, err := s.clients.awaitAck(at, s.everyone(leader)...)
		if err != nil {
			return err
		}
		took = append(took, d)
		if s.events(raft.EventLeaderGone, s.everyone(leader)...) > before {
			noticed++
		}
		back := time.Now()
		if err := s.start(leader); err != nil {
			return err
		}
		if _, err := s.clients.awaitAck(back, leader); err != nil {
			return fmt.Errorf("%s was started again: %w", s.nodes[leader].name, err)
		}
	}
	if noticed <= len(took)/2 { // not all: a leader may be deposed just before it is killed
		return fmt.Errorf("closed connections started only %d of %d elections", noticed, len(took))
	}
	slices.Sort(took)
	s.note = fmt.Sprintf("kill to first write: median %d ms, worst %d ms", took[len(took)/2].Milliseconds(), took[len(took)-1].Milliseconds())
	return nil
}

func stopLeader(s *stage) error {
	leader, _, err := s.awaitLeader()
	if err != nil {
		return err
	}
	at := time.Now()
	s.nodes[leader].signal(syscall.SIGSTOP, false)
	defer s.nodes[leader].signal(syscall.SIGCONT, false)
	d, err := s.clients.awaitAck(at, s.everyone(leader)...)
	if err != nil {
		return err
	}
	s.note = fmt.Sprintf("others wrote after %d ms", d.Milliseconds())
	if err := s.hold(2*time.Second - time.Since(at)); err != nil {
		return err
	}
	at = time.Now()
	s.nodes[leader].signal(syscall.SIGCONT, false)
	_, err = s.clients.awaitAck(at, leader)
	return err
}

// awaitNewLeader waits for a write by members in a new reign, and that the old
// leader no longer believes that it leads.
func (s *stage) awaitNewLeader(old int, at time.Time, members []int) error {
	d, err := s.clients.awaitAck(at, members...)
	if err != nil {
		return err
	}
	now, _, err := s.awaitLeader(old)
	if err != nil {
		return err
	}
	s.note = fmt.Sprintf("others wrote after %d ms", d.Milliseconds())
	if err := await("the old leader knows that it is none", settleMax, func() bool {
		v := s.view(old)
		return v != nil && v.Role != "leader"
	}); err != nil {
		return err
	}
	s.note += fmt.Sprintf(", led by %s instead of %s", s.nodes[now].name, s.nodes[old].name)
	return nil
}

func cutLeaderOff(s *stage) error {
	leader, _, err := s.awaitLeader()
	if err != nil {
		return err
	}
	few := []int{leader, s.everyone(leader)[0]}
	many := s.everyone(few...)
	s.between(few, many, link{cut: true})
	at := time.Now()
	if err := s.awaitNewLeader(leader, at, many); err != nil {
		return err
	}
	if err := s.hold(1500 * time.Millisecond); err != nil {
		return err
	}
	if n := s.ackedSince(at, few...); n > 0 {
		return fmt.Errorf("the minority acknowledged %d writes that were begun after the cut", n)
	}
	s.wire.clear()
	return s.allServe()
}

func badWire(s *stage) error {
	all := s.everyone()
	s.oneWay(all, all, link{loss: 0.2, delay: 20 * time.Millisecond, jitter: 10 * time.Millisecond})
	at := time.Now()
	before := s.wire.lost.Load()
	if err := s.hold(8 * time.Second); err != nil {
		return err
	}
	n := s.ackedSince(at, all...)
	s.note = fmt.Sprintf("%d packets dropped, %d writes acknowledged meanwhile", s.wire.lost.Load()-before, n)
	if n == 0 {
		testenv.TooSlow(s.t, "nothing was acknowledged in 8 s")
	}
	_, err := s.clients.awaitAck(at, all...)
	return err
}

// networkGone: the servers do not reach each other for so long that TCP tries again
// only 20 seconds after the network is back.
func networkGone(s *stage) error {
	all := s.everyone()
	s.oneWay(all, all, link{cut: true})
	if err := s.hold(30 * time.Second); err != nil {
		return err
	}
	s.wire.clear()
	d, err := s.clients.awaitAck(time.Now(), all...)
	s.note = fmt.Sprintf("written %d ms after the network was back", d.Milliseconds())
	return err
}

// Bounds of the rubbish: some seconds, and more connections than a server
// keeps open undecided.
const (
	rubbishConns = 600
	rubbishBytes = 4096
)

// rubbish throws bytes at the ports, and turns one of 200 packets between the
// servers into a reset.
func rubbish(s *stage) error {
	all := s.everyone()
	client := s.metric(0, "veche_client_connections_total", `outcome="unknown"`)
	peer := s.metric(0, "veche_peer_refused_total", "")
	s.oneWay(all, all, link{reset: 0.005})
	rng := rand.New(rand.NewPCG(s.wire.seed, 77))
	target := s.nodes[0]
	for n := range rubbishConns {
		if err := s.throw(target.at(2379+n%2), rng, n); err != nil {
			return err
		}
		if n%100 == 99 {
			if err := s.health(); err != nil {
				return err
			}
		}
	}
	if err := s.hold(2 * time.Second); err != nil {
		return err
	}
	s.wire.clear()
	client = s.metric(0, "veche_client_connections_total", `outcome="unknown"`) - client
	peer = s.metric(0, "veche_peer_refused_total", "") - peer
	s.note = fmt.Sprintf("%d resets on the wire; counted as rubbish: %.0f connections of clients, %.0f of peers", s.wire.resets.Load(), client, peer)
	switch {
	case client == 0:
		return errors.New("no counter of the client port rose")
	case peer == 0:
		return errors.New("no counter of the peer port rose")
	}
	return nil
}

// beginnings are what a stranger may say first.
var beginnings = []string{
	"",
	"GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999999999\r\n\r\n",
	"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
	"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
	"SSH-2.0-OpenSSH_9.9\r\n",
	"\xff\xff\xff\xff",
	"\x00\x00\x00\x00\x00\x00\x00\x00",
	"VECH",
}

// throw sends one connection's worth of rubbish, and ends it with a reset.
func (s *stage) throw(addr string, rng *rand.Rand, n int) error {
	ctx, cancel := context.WithTimeout(context.Background(), settleMax)
	defer cancel()
	conn, err := s.fleet.clients.dial(ctx, addr)
	if err != nil {
		return fmt.Errorf("connection %d of rubbish: %w", n, err)
	}
	defer conn.Close()
	b := []byte(beginnings[n/2%len(beginnings)])
	for range rng.IntN(rubbishBytes) {
		b = append(b, byte(rng.Uint32()))
	}
	conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := conn.Write(b); err != nil {
		return nil // it has hung up already, which is its right
	}
	if n%3 == 0 { // wait for its answer or its end
		conn.SetDeadline(time.Now().Add(20 * time.Millisecond))
		conn.Read(b[:1:1])
	}
	return conn.(*net.TCPConn).SetLinger(0)
}

const (
	smallDisk  = 40 << 20
	largeDisk  = 256 << 20
	fillValue  = 64 << 10
	fillWrites = 2000

	historyBytes = 16 << 20 // of keys that were overwritten: so much a snapshot needs
)

// moveDisk starts a member anew on the disk that mount puts in the place of its own, with
// all that is on it.
func (s *stage) moveDisk(i int, mount func() error) error {
	x := s.nodes[i]
	s.nodes[i].kill()
	kept := x.dir + ".kept"
	if err := os.Rename(x.dir, kept); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(kept, reserve.Name)), os.Mkdir(x.dir, 0o700)); err != nil {
		return err
	}
	if err := mount(); err != nil {
		return err
	}
	if err := x.do(func() error { return os.CopyFS(x.dir, os.DirFS(kept)) }); err != nil {
		return err
	}
	if err := s.start(i); err != nil {
		return err
	}
	_, err := s.clients.awaitAck(time.Now(), i)
	return err
}

// fullDisk outgrows the disk of a follower. It pauses, and continues without a restart when the disk is enlarged.
func fullDisk(s *stage) error {
	leader, _, err := s.awaitLeader()
	if err != nil {
		return err
	}
	victim := s.everyone(leader)[0]
	x := s.nodes[victim]
	if err := s.moveDisk(victim, func() error { return x.tmpfs(x.dir, smallDisk) }); err != nil {
		return fmt.Errorf("on the small disk: %w", err)
	}
	value := strings.Repeat("full", fillValue/4)
	for n := 0; err == nil || !strings.Contains(err.Error(), host.ErrNoRoom.Error()); n++ {
		if n == fillWrites {
			return fmt.Errorf("%d writes of %d bytes did not fill a disk of %d: %v", n, fillValue, smallDisk, err)
		}
		_, err = s.clients.put(victim, "fill/"+strconv.Itoa(n%8), value)
	}
	s.note = "it said: " + err.Error()
	if _, err := s.clients.awaitAck(time.Now(), s.everyone(victim)...); err != nil {
		return fmt.Errorf("without the member whose disk is full: %w", err)
	}
	if err := x.tmpfs(x.dir, largeDisk); err != nil {
		return err
	}
	if _, err := s.clients.awaitAck(time.Now(), victim); err != nil {
		return fmt.Errorf("with a larger disk: %w", err)
	}
	return nil
}

// shrunkDisks leaves no server free space for a snapshot, so puts are refused. A compaction, for which
// there is always room, makes them fit again.
func shrunkDisks(s *stage) error {
	for _, i := range s.everyone() {
		x := s.nodes[i]
		if err := s.moveDisk(i, func() error { return x.tmpfs(x.dir, largeDisk) }); err != nil {
			return err
		}
	}
	victim, _, err := s.awaitLeader()
	if err != nil {
		return err
	}
	value, revision := strings.Repeat("full", fillValue/4), int64(0)
	fill := func(writes int) error {
		for n := range writes {
			r, err := s.clients.putWithin(settleMax, victim, "fill/"+strconv.Itoa(n%8), value)
			if err != nil {
				return err
			}
			revision = r.Header.Revision
		}
		return nil
	}
	if err := fill(historyBytes / fillValue); err != nil {
		return err
	}
	if err := s.hold(time.Second); err != nil { // a snapshot under way would be counted below
		return err
	}
	for _, i := range s.everyone() {
		x, used := s.nodes[i], int64(0)
		if err := x.do(func() error {
			var f unix.Statfs_t
			err := unix.Statfs(x.dir, &f)
			used = int64(f.Blocks-f.Bfree) * f.Bsize
			return err
		}); err != nil {
			return err
		}
		if err := x.tmpfs(x.dir, used+historyBytes/4); err != nil {
			return err
		}
	}
	refusal := fill(fillWrites)
	if refusal == nil || !strings.Contains(refusal.Error(), "database space exceeded") {
		return fmt.Errorf("writes were not refused for space: %v", refusal)
	}
	if err := s.hold(time.Second); err != nil {
		return err
	}
	if fill(1) == nil {
		return errors.New("the disk had room for a snapshot after all")
	}
	at := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), settleMax)
	defer cancel()
	if _, err := s.clients.kv[victim].Compact(ctx, &pb.CompactionRequest{Revision: revision}); err != nil {
		return fmt.Errorf("compact when the disks are full: %w", err)
	}
	took, err := s.clients.awaitAck(at, victim)
	s.note = fmt.Sprintf("written %d ms after a compaction", took.Milliseconds())
	return err
}

func underRaceDetector(s *stage) error {
	for range 2 {
		leader, _, err := s.awaitLeader()
		if err != nil {
			return err
		}
		at := time.Now()
		s.nodes[leader].kill()
		if _, err := s.clients.awaitAck(at, s.everyone(leader)...); err != nil {
			return err
		}
		if err := s.start(leader); err != nil {
			return err
		}
		if err := s.allServe(); err != nil {
			return err
		}
	}
	all := s.everyone()
	s.oneWay(all, all, link{reset: 0.01, loss: 0.02, delay: time.Millisecond, jitter: time.Millisecond})
	err := s.hold(3 * time.Second)
	s.note = "two kills, then resets and loss; no race was seen"
	return err
}

// lastLine is the last line that is not empty, cut to what fits a table.
func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	last := lines[len(lines)-1]
	if len(last) > 110 {
		last = last[:110] + "…"
	}
	return last
}
