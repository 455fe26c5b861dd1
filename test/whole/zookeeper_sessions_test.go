package whole

import (
	"slices"
	"testing"
	"time"

	"veche/internal/local/zktest"
	"veche/internal/protocols/etcdapi"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

const zooMaster = "/master"

// ask makes a request that must be answered, with any code.
func (z *zooClient) ask(q zkwire.Request) zktest.Reply {
	z.Helper()
	r, err := z.conn.Do(q)
	z.must(err)
	return r
}

// compete tries to create the master's node, watches it, and reports whether it is that of the client's session.
func (z *zooClient) compete() bool {
	z.Helper()
	z.ask(zkwire.Request{Op: zkwire.OpCreate, Path: zooMaster, ACL: zktest.Open, Number: zkwire.Ephemeral})
	r := z.ask(zkwire.Request{Op: zkwire.OpExists, Path: zooMaster, Watch: true})
	return r.Stat().Owner == z.hello.Session
}

// masterAndRival returns a master at one server, and a client at another that watches its node and pings as Java does.
func (s *service) masterAndRival(a, b node) (master, rival *zooClient) {
	s.Helper()
	master, rival = s.connected(a), s.connected(b)
	if !master.compete() {
		s.Fatal("the first candidate is not the master")
	}
	if rival.compete() {
		s.Fatal("there are two masters")
	}
	rival.conn.KeepAlive(ttl / 3)
	return master, rival
}

// succeed waits for the end of the master's node, takes its place, and returns when the event has arrived.
func (z *zooClient) succeed() (told time.Duration) {
	z.Helper()
	r, err := z.conn.Await(zkwire.EventXid)
	z.must(err)
	told = z.now()
	if e := r.Event(); e != (zktest.Event{Kind: zkwire.Deleted, Path: zooMaster}) {
		z.Fatalf("the rival gets the event %v", e)
	}
	if !z.compete() {
		z.Fatal("the rival does not follow a master whose session has ended")
	}
	return told
}

// Goal: a silent session ends soon after its timeout, together with all its nodes, and a rival learns of that at once.
func TestZooSession_EndsWithAllItsNodes(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		master, rival := s.masterAndRival(other, leader)
		defer rival.hangUp()
		s.Pass(ttl / 5)
		last := s.now()
		s.must(master.ping())
		if lasted := rival.succeed() - last; lasted < ttl || lasted > ttl*5/4 {
			s.Errorf("a session with a timeout of %v has ended after %v of silence", ttl, lasted)
		}
		if r := rival.ask(zkwire.Request{Op: zkwire.OpExists, Path: "/" + master.name()}); r.Code != zkwire.NoNode {
			s.Errorf("the other node of the ended session gives the code %v", r.Code)
		}
		master.hangUp()
		if err := master.connect(leader); err != zktest.ErrExpired {
			s.Errorf("resuming the ended session gives %v", err)
		}
	})
}

// Goal: a master whose server has no majority stops trusting its session before a rival follows. A client trusts it for
// two thirds of the timeout after any answer. Method: its server is cut off, and it pings once more after a pause.
func TestZooSession_IsNotTrustedBeyondItsEnd(t *testing.T) {
	for _, pause := range []time.Duration{ttl / 5, ttl * 3 / 5} {
		t.Run(pause.String(), func(t *testing.T) {
			onService(t, features{servers: 3}, func(s *service, leader, other node) {
				master, rival := s.masterAndRival(other, leader)
				defer rival.hangUp()
				s.Pass(ttl / 5)
				s.must(master.ping())
				answered := s.now()
				s.Pass(ttl / 100) // for the renewal that the ping has begun
				other.Cut(s.Others(other.Member)...)
				s.Pass(pause)
				if master.ping() == nil {
					answered = s.now()
				}
				if followed, trusted := rival.succeed(), answered+ttl*2/3; followed < trusted {
					s.Errorf("the rival follows at %v, and the master trusts its session until %v", followed, trusted)
				}
			})
		})
	}
}

// Goal: a ping renews a session whose end the leader has already begun to count in the log.
// Method: each ping comes after three quarters of the timeout, and the leader begins after about half.
func TestZooSession_IsRenewedAfterALongSilence(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		z := s.connected(other)
		for range 3 {
			before := leader.Status().LastIndex
			s.Pass(ttl * 3 / 4)
			if leader.Status().LastIndex == before {
				s.Fatal("the leader has written nothing about the silent session")
			}
			s.must(z.ping())
		}
	})
}

// Goal: idle sessions add nothing to the log, and a change of leader costs none its connection or its node.
func TestZooSession_RestsAndOutlastsAHandover(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		master, rival := s.masterAndRival(leader, other)
		defer rival.hangUp()
		idle := func() {
			for range 9 {
				s.Pass(ttl / 3)
				s.must(master.ping())
			}
		}
		before := leader.Status().LastIndex
		idle()
		if added := leader.Status().LastIndex - before; added != 0 {
			s.Errorf("idle sessions have added %d entries", added)
		}
		s.must(errorOf(etcdapi.Transfer(s.Context(), leader.ClientAddr(), &api.TransferRequest{})))
		if s.Leader() == leader.Member {
			s.Fatal("the leader has not changed")
		}
		idle()
		if rival.compete() {
			s.Error("the rival has become the master")
		}
		if !master.compete() {
			s.Error("the master has lost its node")
		}
	})
}

// Goal: a write of an earlier connection is refused once the session has moved.
// Method: it is still on its way to the leader when the client resumes the session there.
func TestZooSession_RefusesALateWrite(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		z := s.connected(other)
		own := "/" + z.name()
		other.Delay(ttl/20, leader.Member)
		s.must(errorOf(z.conn.Send(zkwire.Request{Op: zkwire.OpSet, Path: own, Number: zkwire.AnyVersion})))
		s.Pass(ttl / 100)
		z.hangUp()
		s.must(z.connect(leader))
		resumed := leader.Status().LastIndex
		s.Pass(ttl / 4)
		if leader.Status().LastIndex == resumed {
			s.Fatal("the write has not reached the log after the move")
		}
		if r := z.ask(zkwire.Request{Op: zkwire.OpExists, Path: own}); r.Code != zkwire.OK {
			s.Errorf("the session's node gives the code %v", r.Code)
		} else if r.Stat().Version != 0 {
			s.Error("the write of the earlier connection was applied")
		}
	})
}

// Goal: a watch that is set again on another server reports a change that it has missed, before a read shows that.
// Method: the client moves twice, and the node changes during the second move.
func TestZooSession_ResumedWatchReportsWhatItMissed(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		reader, writer := s.connected(leader), s.connected(leader)
		s.must(reader.getData())
		move := func(to node, meanwhile func() error) []zktest.Event {
			reader.hangUp()
			known := &zkwire.KnownWatches{Zxid: reader.hello.Zxid, Data: []string{zooRegister}}
			s.must(meanwhile())
			s.must(reader.connect(to))
			reader.ask(zkwire.Request{Op: zkwire.OpSetWatches, Known: known})
			reader.ask(zkwire.Request{Op: zkwire.OpGet, Path: zooRegister})
			return reader.conn.Events
		}
		if got := move(other, writer.ping); len(got) != 0 {
			s.Errorf("without a change, the events are %v", got)
		}
		want := []zktest.Event{{Kind: zkwire.DataChanged, Path: zooRegister}}
		if got := move(leader, writer.setData); !slices.Equal(got, want) {
			s.Errorf("after a change, the events are %v", got)
		}
	})
}
