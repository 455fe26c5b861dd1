//go:build faults && linux

package faults

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sys/unix"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/transport"
)

const (
	bombKeys    = 5000 // that are read 12 x 32 x 32 times
	heldAttack  = 200  // requests of heldBytes; greedyClients sends more than memory holds
	silentConns = 600  // to each port; more than may be silent
	attackFor   = time.Second

	// Kubernetes ends a server that does not answer so many checks in a row in time.
	checkWithin = time.Second
	checkEvery  = 100 * time.Millisecond
	checksMax   = 3
)

// calm servers elect nobody because the machine that they share is busy.
var calm = []string{"--election-timeout", "600ms-1200ms"}

// attacked has the leader of servers with little memory attacked in one way after another.
// Meanwhile all members answer health checks and writes, and nobody else is elected.
func attacked(s *stage) error {
	for i, x := range s.nodes { // other tests can stall the machine's disk, and /health would rightly fail then
		if err := s.moveDisk(i, func() error { return x.tmpfs(x.dir, largeDisk) }); err != nil {
			return err
		}
	}
	if err := little(s); err != nil {
		return err
	}
	for _, i := range s.everyone() {
		if err := s.nodes[i].prefer(); err != nil {
			return err
		}
	}
	leader, term, err := s.awaitLeader()
	if err != nil {
		return err
	}
	again := s.everyone(leader)[0]
	var notes []string
	for _, attack := range []struct {
		name string
		down int // a member that is started anew meanwhile
		do   func(s *stage, leader int) error
	}{
		{"a transaction that reads gigabytes", -1, bomb},
		{"a made-up term", -1, madeUpTerm},
		{"a made-up boot", -1, madeUpBoot},
		{"requests without their last byte", -1, heldRequestsOnly},
		{"silent connections", again, silence},
	} {
		from := time.Now()
		checks := s.checkHealth(s.everyone(attack.down)...)
		err := attack.do(s, leader)
		slowest, unhealthy := checks()
		if err = errors.Join(err, unhealthy, s.health()); err == nil {
			err = s.allServe()
		}
		if now, nowTerm, e := s.awaitLeader(); err == nil && (e != nil || now != leader || nowTerm != term) {
			err = fmt.Errorf("%s led in term %d; now %d leads in term %d (%v)", s.nodes[leader].name, term, now, nowTerm, e)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", attack.name, err)
		}
		notes = append(notes, fmt.Sprintf("%s: %d/%d", attack.name, slowest.Milliseconds(), s.clients.gap(from, time.Now()).Milliseconds()))
	}
	peak := 0
	for _, i := range s.everyone() {
		peak = max(peak, s.nodes[i].peak())
	}
	s.note = fmt.Sprintf("slowest health check/longest time without a write in ms: %s; peak %d MiB", strings.Join(notes, ", "), peak>>20)
	return nil
}

// prefer gives the node's process a higher priority than the attackers have.
func (x *node) prefer() error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", x.proc.Cmd.Process.Pid))
	for _, t := range threads {
		id, _ := strconv.Atoi(t.Name())
		if e := unix.Setpriority(unix.PRIO_PROCESS, id, -10); !errors.Is(e, unix.ESRCH) { // else it has ended
			err = errors.Join(err, e)
		}
	}
	return err
}

// checkHealth asks members for their health at the client port, each time over a new
// connection, until the end is called: it returns how long the slowest answer took.
func (s *stage) checkHealth(members ...int) (end func() (time.Duration, error)) {
	probe := &http.Client{Timeout: testenv.Pick(settleMax, checkWithin), Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return s.fleet.clients.dial(ctx, addr) }}}
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	var mu sync.Mutex // guards: slowest, failed
	var slowest time.Duration
	var failed error
	for _, i := range members {
		all.Go(func() {
			for missed := 0; rest(ctx, checkEvery); {
				at := time.Now()
				res, err := probe.Get("http://" + s.nodes[i].at(2379) + "/health")
				if err == nil {
					_, _ = io.Copy(io.Discard, res.Body)
					res.Body.Close()
					if res.StatusCode != http.StatusOK {
						err = errors.New(res.Status)
					}
				}
				if missed++; err == nil {
					missed = 0
				}
				mu.Lock()
				slowest = max(slowest, time.Since(at))
				if missed == checksMax || time.Since(at) >= settleMax {
					failed = fmt.Errorf("the health of %s: %w", s.nodes[i].name, err)
				}
				mu.Unlock()
			}
		})
	}
	return func() (time.Duration, error) {
		cancel()
		all.Wait()
		return slowest, failed
	}
}

// bomb asks in one small request for all keys, thousands of times.
func bomb(s *stage, leader int) error {
	ctx, cancel := context.WithTimeout(context.Background(), settleMax)
	defer cancel()
	var puts []*pb.RequestOp
	for k := range bombKeys {
		puts = append(puts, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: fmt.Appendf(nil, "bomb/%05d", k), Value: []byte("0123456789abcdef")}}})
	}
	for some := range slices.Chunk(puts, 100) {
		if _, err := s.clients.kv[leader].Txn(ctx, &pb.TxnRequest{Success: some}); err != nil {
			return err
		}
	}
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}}}
	inner := func(op *pb.RequestOp, n int) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, n)}}}
	}
	if _, err := s.clients.kv[leader].Txn(ctx, &pb.TxnRequest{Success: append(slices.Repeat([]*pb.RequestOp{inner(inner(read, 32), 32)}, 12), puts[0])}); err == nil {
		return errors.New("it was carried out")
	}
	return nil
}

// impostor sends the leader a message in the name of another member, from a process of the
// far future. The metric tells that it was noticed.
func (s *stage) impostor(leader int, m raft.Message, metric, part string) error {
	before := s.metric(leader, metric, part)
	v := s.view(leader)
	if v == nil {
		return errors.New("the leader does not say how it stands")
	}
	m.Group, m.To, m.Boot, m.From = 1, raft.NodeID(v.ID), 1<<62, raft.NodeID(v.Peers[0].ID)
	if _, err := hex.Decode(m.Cluster[:], []byte(v.Cluster)); err != nil {
		return err
	}
	if m.Term == 0 {
		m.Term = raft.Term(v.Term)
	}
	if m.Kind == raft.KindPropose {
		m.Propose = raft.Propose{Batch: 1, First: true, Entries: []raft.Entry{{Kind: raft.EntryCommand, Data: host.FirstCommand(m.From, m.Boot, nil)}}}
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	up := make(chan struct{})
	t, err := transport.New(transport.Config{Cluster: m.Cluster, Self: m.From, Boot: m.Boot, Incarnation: 1, Listener: ln, Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {},
		Dial:  func(ctx context.Context, addr string) (net.Conn, error) { return s.fleet.clients.dial(ctx, addr) },
		Peers: map[raft.NodeID]string{m.To: s.nodes[leader].at(2380)}, PeerUp: func(raft.NodeID, raft.Boot) { close(up) }})
	if err != nil {
		ln.Close()
		return err
	}
	defer t.Close()
	select {
	case <-up:
	case <-time.After(settleMax):
		return errors.New("the leader does not take the connection")
	}
	t.Send([]raft.Message{m})
	if err := s.hold(attackFor); err != nil {
		return err
	}
	if s.metric(leader, metric, part) == before {
		return fmt.Errorf("%s does not rise: the leader has not noticed", metric)
	}
	return nil
}

func madeUpTerm(s *stage, leader int) error {
	return s.impostor(leader, raft.Message{Kind: raft.KindHeartbeat, Term: 1 << 62}, "veche_raft_events_total", raft.EventMessageIgnored.Word())
}

func madeUpBoot(s *stage, leader int) error {
	return s.impostor(leader, raft.Message{Kind: raft.KindPropose}, "veche_host_repeats_dropped_total", "")
}

func heldRequestsOnly(s *stage, leader int) error {
	release := s.nodes[leader].holdBack(context.Background(), heldAttack)
	defer release()
	return s.hold(attackFor)
}

// silence connects to both ports of the leader and says nothing. Meanwhile another member
// is started anew, and serves soon.
func silence(s *stage, leader int) error {
	x := s.nodes[leader]
	for n := range 2 * silentConns {
		conn, err := x.dial(context.Background(), x.at(2379+n%2))
		if err != nil {
			return err
		}
		defer conn.Close()
	}
	again := s.everyone(leader)[0]
	s.nodes[again].kill()
	at := time.Now()
	if err := s.start(again); err != nil {
		return err
	}
	_, err := s.clients.awaitAck(at, again)
	return err
}
