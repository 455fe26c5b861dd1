package zookeeper

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// Goal: a session outlives its connection, its member and a restart of all, and only its newest connection counts.
// Method: move one with an ephemeral node. One move happens while the old member is frozen, with a write in its socket.
func TestSession_Moves(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
		c := open(bed, n1, patient)
		c.expect(zkwire.OK, create("/mine", "", zkwire.Ephemeral))
		testenv.Check(bed, c.Close())

		old := resumeAt(bed, n2, c)
		n2.Pause()
		must(old.Send(create("/late", "", 0)))
		c = resumeAt(bed, n3, old)
		c.expect(zkwire.NoNode, remove("/late"))
		n2.Resume()
		if codes := old.awaitHangUp(); len(codes) > 0 {
			bed.Fatalf("the old connection is answered: %v", codes)
		}

		n3.Kill()
		c = resumeAt(bed, n1, c)
		bed.StartAll()
		idle := open(bed, n2, patient)
		bed.StopAll()
		c.awaitHangUp()
		idle.awaitHangUp()
		bed.StartAll()
		c = resumeAt(bed, n2, c)

		h := c.Hello
		mustBeExpired(bed, n1, "a wrong password", zkwire.Hello{Timeout: h.Timeout, Session: h.Session})
		mustBeExpired(bed, n1, "an unknown id", zkwire.Hello{Timeout: h.Timeout, Session: h.Session ^ 2, Password: h.Password})
		mustBeExpired(bed, n1, "a zxid of the future", zkwire.Hello{Timeout: h.Timeout, Session: h.Session, Password: h.Password, Zxid: h.Zxid + 1000})
		if got := c.children("/"); !slices.Equal(got, []string{"mine", "zookeeper"}) {
			bed.Fatalf("the root has %q", got)
		}
		c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
		mustBeExpired(bed, n3, "a closed session", h)
		if got := resumeAt(bed, n3, idle).children("/"); !slices.Equal(got, []string{"zookeeper"}) {
			bed.Fatalf("after the close the root has %q", got)
		}
	})
}

// Goal: a client that asks for too short a session, as Vault does, gets ZooKeeper's 4 s. So its write
// outlasts a pause of all disks.
func TestSession_ShortestIsZooKeepers(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		c := open(bed, bed.Follower(), time.Second)
		for _, m := range bed.Members {
			m.HangDisk()
		}
		xid := must(c.Send(create("/key", "", 0)))
		bed.Pass(1300 * time.Millisecond)
		for _, m := range bed.Members {
			m.HealDisk()
		}
		if _, err := c.Await(xid); err != nil || c.Hello.Timeout != 4000 {
			bed.Errorf("the session has %d ms, and its write ends in %v", c.Hello.Timeout, err)
		}
	})
}

// ephemeralAt opens a session with a short timeout and an ephemeral node, which another client watches. It returns when the
// node was requested. On a busy machine such a session may be lost before that.
func ephemeralAt(bed *testbed.Cluster, m *testbed.Member, timeout time.Duration, path string, watcher client) (c client, requested time.Time) {
	bed.Helper()
	bed.Until("a short session has a node", func() bool {
		c, requested = open(bed, m, timeout), time.Now()
		r, err := c.Do(create(path, "", zkwire.Ephemeral))
		watcher.children("/")
		watcher.Events = nil
		return err == nil && r.Code == zkwire.OK && must(watcher.Do(zkwire.Request{Op: zkwire.OpGet, Path: path, Watch: true})).Code == zkwire.OK
	})
	return c, requested
}

// Goal: a silent session lasts for its whole timeout, and then its node goes and its connection is closed. The test logs how late that is.
func TestSession_EndsAfterItsTimeout(t *testing.T) {
	const timeout = 4 * time.Second
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		n1, n2 := bed.Members[0], bed.Members[1]
		watcher := livelyAt(bed, n1)
		c, requested := ephemeralAt(bed, n2, timeout, "/silent", watcher)
		e, lasted := watcher.event(), time.Since(requested)
		if bed.Logf("the session has ended after %v", lasted); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/silent"}) || lasted < timeout {
			bed.Fatalf("got %v after %v", e, lasted)
		}
		c.awaitHangUp()
		mustBeExpired(bed, n2, "a silent client", c.Hello)
	})
}

// Goal: a client that only pings, as seldom as Java does, adds nothing to the log, and gets an event without waiting for its next ping.
// Method: the event comes when the last renewal is too old to let it pass.
func TestSession_IdleOneWritesNothingAndGetsEvents(t *testing.T) {
	const timeout = 4 * time.Second
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		leader := bed.Leader()
		writer := livelyAt(bed, leader)
		writer.expect(zkwire.OK, create("/n", "", 0))
		c := open(bed, bed.Follower(), timeout)
		c.expect(zkwire.OK, watch("/n"))
		before := leader.Status().LastIndex
		for range 3 {
			bed.Pass(timeout / 3)
			c.expect(zkwire.OK, pingRequest)
		}
		bed.Pass(timeout * 3 / 10)
		written := leader.Status().LastIndex - before
		writer.expect(zkwire.OK, set("/n", "new"))
		if _, err := c.Await(zkwire.EventXid); written != 0 || err != nil {
			bed.Errorf("%d entries; the event: %v", written, err)
		}
	})
}

// Goal: a member without a majority falls silent so early that its client gives up before the session ends, and closes the connection.
// Method: cut it off while the client pings, and compare the last answer with the event that another member reports.
func TestSession_MemberWithoutMajorityFallsSilent(t *testing.T) {
	const timeout = 4 * time.Second
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		leader, cut := bed.Leader(), bed.Follower()
		watcher := livelyAt(bed, leader)
		c, answered := ephemeralAt(bed, cut, timeout, "/master", watcher)
		closing := open(bed, cut, timeout)
		cut.Cut(bed.Others(cut)...)
		must(closing.Send(zkwire.Request{Op: zkwire.OpClose}))
		var pinging sync.WaitGroup
		pinging.Go(func() {
			for range time.Tick(20 * time.Millisecond) {
				sent := time.Now()
				if _, err := c.Do(pingRequest); err != nil {
					return
				}
				answered = sent
			}
		})
		e, ended := watcher.event(), time.Now()
		pinging.Wait()
		if e.Kind != zkwire.Deleted || ended.Sub(answered) < timeout*2/3 {
			bed.Fatalf("got %v, %v after the last answer", e, ended.Sub(answered))
		}
		c.awaitHangUp()
		if codes := closing.awaitHangUp(); len(codes) > 0 {
			bed.Fatalf("a close is answered without a majority: %v", codes)
		}
		bed.Until("it says that it does not serve", func() bool {
			return strings.Contains(fourLetters(bed, "tcp", cut.ZooKeeperAddr(), "srvr"), "not currently serving")
		})
	})
}

// countUp sets a node to rising numbers, and reads each back, with many requests in flight, until the connection ends or stop is
// set. The node's version counts the sets, so it equals the number unless there is a hole.
func countUp(c client, path string, rounds *atomic.Int64, stop *atomic.Bool) (dropped bool, wrong error) {
	const batch = 50
	r, err := c.Do(get(path))
	if err != nil {
		return true, nil
	}
	data, n := r.Text(), int(r.Stat().Version)
	if data != strconv.Itoa(n) {
		return false, fmt.Errorf("%s has the number %s after %d sets", path, data, n)
	}
	for ; !stop.Load(); rounds.Add(1) {
		var requests []zkwire.Request
		for i := range batch {
			if requests = append(requests, set(path, strconv.Itoa(n+1+i))); i%5 == 0 {
				requests = append(requests, get(path))
			}
		}
		last, _ := c.Send(requests...) // if this fails, so does Await
		for i, q := range requests {
			r, err := c.Await(last - int32(len(requests)-1-i))
			if err != nil && strings.Contains(err.Error(), "instead") {
				return false, err
			} else if err != nil {
				return true, nil
			}
			if q.Op == zkwire.OpSet {
				n++
			}
			if r.Code != zkwire.OK || q.Op == zkwire.OpGet && r.Text() != strconv.Itoa(n) || int(r.Stat().Version) != n {
				return false, fmt.Errorf("%s: operation %d after %d sets has a wrong reply, with the code %d", path, q.Op, n, r.Code)
			}
		}
	}
	return false, nil
}

// Goal: pipelined writes and reads are applied in order and without holes while leaders are killed, and only the killed
// member's client loses its connection.
func TestSession_PipelinesThroughKilledLeaders(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		clients, rounds := map[*testbed.Member]client{}, map[*testbed.Member]*atomic.Int64{}
		for _, m := range bed.Members {
			m.Delay(2*time.Millisecond, bed.Others(m)...) // so a kill finds requests between the members
			clients[m], rounds[m] = open(bed, m, patient), new(atomic.Int64)
			clients[m].expect(zkwire.OK, create("/"+m.Name, "0", 0))
		}
		for kill := range 4 { // the last round only checks what the one before has left
			leader := bed.Settle()
			var stop atomic.Bool
			var all sync.WaitGroup
			for m, c := range clients {
				all.Go(func() {
					if dropped, wrong := countUp(c, "/"+m.Name, rounds[m], &stop); wrong != nil || dropped && m != leader {
						bed.Errorf("the client of %s, while %s is killed: dropped %v, %v", m, leader, dropped, wrong)
					}
				})
			}
			advance := func(members ...*testbed.Member) {
				for _, m := range members {
					from := rounds[m].Load()
					bed.Until("the writes go on", func() bool { return rounds[m].Load() > from+1 || bed.Failed() })
				}
			}
			if advance(bed.Members...); kill < 3 {
				leader.Kill()
				advance(bed.Others(leader)...)
			}
			stop.Store(true)
			all.Wait()
			bed.StartAll()
			clients[leader] = resumeAt(bed, leader, clients[leader])
		}
	})
}

// Goal: a container goes after its last child, but not before it has had one.
func TestContainer_GoesWhenEmptied(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--zookeeper-container-delay=50ms"}}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		c := livelyAt(bed, n1)
		c.expectAll(create("/unused", "", zkwire.Container), create("/used", "", zkwire.Container), create("/used/child", "", 0), watch("/used"), remove("/used/child"))
		if e, left := c.event(), c.children("/"); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/used"}) || !slices.Equal(left, []string{"unused", "zookeeper"}) {
			bed.Fatalf("got %v, and the root has %q", e, left)
		}
	})
}

// Goal: a node with a TTL goes after its last child and no sooner than its TTL, also from a member that was restarted, and
// its watchers learn of that. It outlives its session.
func TestTTL_EndsAfterTheLastChild(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--zookeeper-container-delay=50ms"}}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		withTTL := func(path string, ttl time.Duration) zkwire.Request {
			return zkwire.Request{Op: zkwire.OpCreateTTL, Path: path, ACL: zktest.Open, Number: zkwire.WithTTL, TTL: ttl.Milliseconds()}
		}
		open(bed, n1, patient).expectAll(withTTL("/long", time.Hour),
			zkwire.Request{Op: zkwire.OpMulti, Parts: []zkwire.Request{withTTL("/parent", time.Millisecond), create("/parent/child", "", 0)}}, zkwire.Request{Op: zkwire.OpClose})
		n1.Kill()
		bed.StartAll()
		c, began := livelyAt(bed, n1), time.Now()
		c.expectAll(watch("/parent"), zkwire.Request{Op: zkwire.OpAddWatch, Path: "/short"}, withTTL("/short", 300*time.Millisecond))
		if events := []zktest.Event{c.event(), c.event()}; events[1] != (zktest.Event{Kind: zkwire.Deleted, Path: "/short"}) || time.Since(began) < 300*time.Millisecond {
			bed.Fatalf("got %v after %v", events, time.Since(began))
		}
		c.expectAll(remove("/parent/child"))
		if e, left := c.event(), c.children("/"); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/parent"}) || !slices.Equal(left, []string{"long", "zookeeper"}) {
			bed.Fatalf("got %v, and the root has %q", e, left)
		}
	})
}
