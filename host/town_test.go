package host

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/raft"
	"veche/wal"
)

// wires is an in-memory network between Hosts that delivers everything at once.
type wires struct {
	mu  sync.Mutex // guards: all below
	at  map[raft.NodeID]Receiver
	cut map[raft.NodeID]bool

	removed [][2]raft.NodeID // calls of RemovePeer: by whom, and for whom

	lost chan struct{} // signals that the partition has dropped something
}

// plug is the Network of one Host.
type plug struct {
	w    *wires
	self raft.NodeID
	boot raft.Boot
	set  atomic.Int32
}

func newWires() *wires {
	return &wires{at: map[raft.NodeID]Receiver{}, cut: map[raft.NodeID]bool{}, lost: make(chan struct{}, 1)}
}

func (p *plug) Send(ms []raft.Message) {
	for k := range ms {
		p.w.mu.Lock()
		to := p.w.at[ms[k].To]
		lost := p.w.cut[p.self] || p.w.cut[ms[k].To]
		p.w.mu.Unlock()
		switch {
		case lost:
			select {
			case p.w.lost <- struct{}{}:
			default:
			}
		case to != nil:
			to.Receive(ms[k : k+1])
		}
	}
}

func (p *plug) SetPeer(raft.NodeID, string) { p.set.Add(1) }
func (p *plug) SetCluster(raft.ClusterID)   {}

func (p *plug) RemovePeer(id raft.NodeID) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.removed = append(p.w.removed, [2]raft.NodeID{p.self, id})
}

func (p *plug) Close() error {
	p.w.mu.Lock()
	delete(p.w.at, p.self)
	var others []Receiver
	for _, r := range p.w.at {
		others = append(others, r)
	}
	p.w.mu.Unlock()
	for _, r := range others {
		r.PeerDown(p.self, p.boot)
	}
	return nil
}

func (w *wires) setCut(id raft.NodeID, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[id] = cut
}

// seat is a member: its Host, and its disk, which outlives the Host.
type seat struct {
	id  raft.NodeID
	fs  wal.FS
	dir string
	log *wal.Log
	h   *Host
}

// town is a cluster of Hosts in one process. Its disks and its network are in memory, unless a test replaces them.
type town struct {
	t     testing.TB
	w     *wires
	seats []*seat
	conf  raft.Configuration
	tweak func(*Config)
}

func newTown(t testing.TB, n int, tweak func(*Config)) *town {
	v := &town{t: t, w: newWires(), tweak: tweak}
	for k := range n {
		id := raft.NodeID(k + 1)
		v.conf.Members = append(v.conf.Members, raft.Member{ID: id, Name: fmt.Sprint("n", id), PeerAddr: fmt.Sprint("p", id)})
		v.conf.Voters = append(v.conf.Voters, id)
		v.seats = append(v.seats, &seat{id: id, fs: wal.NewMemFS(), dir: "data"})
	}
	return v
}

func (v *town) start(s *seat) {
	v.t.Helper()
	log, err := wal.Open(s.fs, s.dir, wal.Identity{Member: s.id, Name: fmt.Sprint("n", s.id)},
		wal.Options{SegmentBytes: 1 << 20, Random: func() uint64 { return uint64(s.id) * 7919 }})
	if err != nil {
		v.t.Fatal(err)
	}
	s.log = log
	began := time.Now()
	cfg := Config{
		Raft: raft.Config{Self: s.id, Initial: v.conf, Found: len(v.conf.Voters) == 1}, Log: log, StateMachine: &tally{},
		Clock: func() time.Duration { return time.Since(began) }, // the kernel's clocks do not follow virtual time
		Network: func(r Receiver) (Network, error) {
			v.w.mu.Lock()
			defer v.w.mu.Unlock()
			v.w.at[s.id] = r
			return &plug{w: v.w, self: s.id, boot: log.Boot()}, nil
		},
	}
	if v.tweak != nil {
		v.tweak(&cfg)
	}
	if s.h, err = Start(cfg); err != nil {
		v.t.Fatal(err)
	}
}

// stop stops a Host without a transfer, as a crash would, and closes its log.
func (v *town) stop(s *seat) {
	s.h.stopOnce.Do(func() { close(s.h.stop) })
	<-s.h.Done()
	_ = s.log.Close()
	s.h = nil
}

func (v *town) startAll() {
	for _, s := range v.seats {
		v.start(s)
	}
	v.t.Cleanup(func() {
		for _, s := range v.seats {
			if s.h != nil {
				v.stop(s)
			}
		}
	})
}

// leader waits until all running Hosts are admitted and know the same leader.
func (v *town) leader(ctx context.Context) *seat {
	v.t.Helper()
	for {
		var changed []reflect.SelectCase
		var lead raft.NodeID
		agreed := true
		for _, s := range v.seats {
			if s.h == nil {
				continue
			}
			changed = append(changed, reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(s.h.Changed())})
			status := s.h.Status()
			l := status.Leader
			agreed = agreed && status.Standing == raft.Admitted && l != 0 && (lead == 0 || l == lead) && v.seats[l-1].h != nil
			lead = l
		}
		if agreed {
			return v.seats[lead-1]
		}
		changed = append(changed, reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(ctx.Done())})
		if k, _, _ := reflect.Select(changed); k == len(changed)-1 {
			v.t.Fatal("no leader in time")
		}
	}
}

func (v *town) follower(ctx context.Context) *seat {
	l := v.leader(ctx)
	for _, s := range v.seats {
		if s != l && s.h != nil {
			return s
		}
	}
	v.t.Fatal("there is no follower")
	return nil
}

func timeLimit(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}
