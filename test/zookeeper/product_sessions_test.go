package zookeeper

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

// Goal: a session outlives its connection, its member and a restart of all, and only its newest connection counts.
// Method: move one with an ephemeral node. One move happens while the old member is frozen, with a write in its socket.
func TestSession_Moves(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 3})
	c := s.open(0, patient)
	c.expect(zkwire.OK, create("/mine", "", zkwire.Ephemeral))
	testenv.Check(t, c.Close())

	s.awaitThat("a write is late", func() bool {
		old := s.resumeAt(1, c)
		s.Signal(1, syscall.SIGSTOP)
		must(old.Send(create("/late", "", 0)))
		c = s.resumeAt(2, old)
		late := must(c.Do(remove("/late"))).Code == zkwire.NoNode // a signal takes some time to stop all threads
		s.Signal(1, syscall.SIGCONT)
		if codes := old.awaitHangUp(); late && len(codes) > 0 {
			t.Fatalf("the old connection is answered: %v", codes)
		}
		t.Logf("the write has come after the move: %v", late)
		return late
	})

	s.Kill(2)
	c = s.resumeAt(0, c)
	s.startAll()
	idle := s.open(1, patient)
	testenv.Check(t, s.StopAll())
	c.awaitHangUp()
	idle.awaitHangUp()
	s.startAll()
	c = s.resumeAt(1, c)

	h := c.Hello
	s.mustBeExpired(0, "a wrong password", zkwire.Hello{Timeout: h.Timeout, Session: h.Session})
	s.mustBeExpired(0, "an unknown id", zkwire.Hello{Timeout: h.Timeout, Session: h.Session ^ 2, Password: h.Password})
	s.mustBeExpired(0, "a zxid of the future", zkwire.Hello{Timeout: h.Timeout, Session: h.Session, Password: h.Password, Zxid: h.Zxid + 1000})
	if got := c.children("/"); !slices.Equal(got, []string{"mine", "zookeeper"}) {
		t.Fatalf("the root has %q", got)
	}
	c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	s.mustBeExpired(2, "a closed session", h)
	if got := s.resumeAt(2, idle).children("/"); !slices.Equal(got, []string{"zookeeper"}) {
		t.Fatalf("after the close the root has %q", got)
	}
}

// ephemeralAt opens a session with a short timeout and an ephemeral node, which another client watches. It returns when the
// node was requested. On a busy machine such a session may be lost before that.
func (s *stage) ephemeralAt(member int, timeout time.Duration, path string, watcher client) (c client, requested time.Time) {
	s.Helper()
	s.awaitThat("a short session has a node", func() bool {
		c, requested = s.open(member, timeout), time.Now()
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
	s := productStage(t, cluster.Options{Nodes: 3})
	watcher := s.livelyAt(0)
	c, requested := s.ephemeralAt(1, timeout, "/silent", watcher)
	e, lasted := watcher.event(), time.Since(requested)
	if t.Logf("the session has ended after %v", lasted); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/silent"}) || lasted < timeout {
		t.Fatalf("got %v after %v", e, lasted)
	}
	c.awaitHangUp()
	s.mustBeExpired(1, "a silent client", c.Hello)
}

// Goal: a client that only pings, as seldom as Java does, adds nothing to the log, and gets an event without waiting for its next ping.
// Method: the event comes when the last renewal is too old to let it pass. A busy machine may spoil an attempt.
func TestSession_IdleOneWritesNothingAndGetsEvents(t *testing.T) {
	const timeout = 3 * time.Second
	s := productStage(t, cluster.Options{Nodes: 3})
	leader := s.startAll()
	writer := s.livelyAt(leader)
	writer.expect(zkwire.OK, create("/n", "", 0))
	s.awaitThat("an idle session writes nothing, and gets its event", func() bool {
		c := s.open((leader+1)%3, timeout)
		defer c.Close()
		_, _ = c.Do(watch("/n")) // if this fails, so do the pings
		before := s.statusOf(leader).LastIndex
		for range 3 {
			cluster.Pause(t.Context(), timeout/3)
			if _, err := c.Do(pingRequest); err != nil {
				return false
			}
		}
		cluster.Pause(t.Context(), timeout*3/10)
		written := s.statusOf(leader).LastIndex - before
		writer.expect(zkwire.OK, set("/n", "new"))
		_, err := c.Await(zkwire.EventXid)
		_, _ = c.Do(zkwire.Request{Op: zkwire.OpClose}) // so that it does not expire during the next attempt
		t.Logf("%d entries; the event: %v", written, err)
		return written == 0 && err == nil
	})
}

// Goal: a member without a majority falls silent so early that its client gives up before the session ends, and closes the connection.
// Method: cut it off while the client pings, and compare the last answer with the event that another member reports.
func TestSession_MemberWithoutMajorityFallsSilent(t *testing.T) {
	const timeout = 2 * time.Second
	s := productStage(t, cluster.Options{Nodes: 3})
	leader := s.startAll()
	cut := (leader + 1) % 3
	watcher := s.livelyAt(leader)
	c, answered := s.ephemeralAt(cut, timeout, "/master", watcher)
	closing := s.open(cut, timeout)
	s.Split([]int{cut})
	_, _ = closing.Send(zkwire.Request{Op: zkwire.OpClose}) // it may have expired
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
		t.Fatalf("got %v, %v after the last answer", e, ended.Sub(answered))
	}
	c.awaitHangUp()
	if codes := closing.awaitHangUp(); len(codes) > 0 {
		t.Fatalf("a close is answered without a majority: %v", codes)
	}
	s.awaitThat("it says that it does not serve", func() bool {
		return strings.Contains(fourLetters("tcp", s.ports[cut], "srvr"), "not currently serving")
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
	s := productStage(t, cluster.Options{Nodes: 3})
	var clients [3]client
	for i := range clients {
		clients[i] = s.open(i, patient)
		clients[i].expect(zkwire.OK, create("/"+strconv.Itoa(i), "0", 0))
	}
	for kill := range 4 { // the last round only checks what the one before has left
		leader := s.startAll()
		var rounds [3]atomic.Int64
		var stop atomic.Bool
		var all sync.WaitGroup
		for i, c := range clients {
			all.Go(func() {
				if dropped, wrong := countUp(c, "/"+strconv.Itoa(i), &rounds[i], &stop); wrong != nil || dropped && i != leader {
					t.Errorf("the client of n%d, while n%d is killed: dropped %v, %v", i+1, leader+1, dropped, wrong)
				}
			})
		}
		advance := func(members ...int) {
			for _, i := range members {
				from := rounds[i].Load()
				s.awaitThat("the writes go on", func() bool { return rounds[i].Load() > from+1 || t.Failed() })
			}
		}
		if advance(0, 1, 2); kill < 3 {
			s.Kill(leader)
			advance((leader+1)%3, (leader+2)%3)
		}
		stop.Store(true)
		all.Wait()
		s.startAll()
		clients[leader] = s.resumeAt(leader, clients[leader])
	}
}

// Goal: a container goes after its last child, but not before it has had one.
func TestContainer_GoesWhenEmptied(t *testing.T) {
	c := productStage(t, cluster.Options{Serve: []string{"--zookeeper-container-delay=50ms"}}).livelyAt(0)
	c.expectAll(create("/unused", "", zkwire.Container), create("/used", "", zkwire.Container), create("/used/child", "", 0), watch("/used"), remove("/used/child"))
	if e, left := c.event(), c.children("/"); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/used"}) || !slices.Equal(left, []string{"unused", "zookeeper"}) {
		t.Fatalf("got %v, and the root has %q", e, left)
	}
}

// Goal: a node with a TTL goes after its last child and no sooner than its TTL, also from a member that was restarted, and
// its watchers learn of that. It outlives its session.
func TestTTL_EndsAfterTheLastChild(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 1, Serve: []string{"--zookeeper-container-delay=50ms"}})
	withTTL := func(path string, ttl time.Duration) zkwire.Request {
		return zkwire.Request{Op: zkwire.OpCreateTTL, Path: path, ACL: zktest.Open, Number: zkwire.WithTTL, TTL: ttl.Milliseconds()}
	}
	s.open(0, patient).expectAll(withTTL("/long", time.Hour),
		zkwire.Request{Op: zkwire.OpMulti, Parts: []zkwire.Request{withTTL("/parent", time.Millisecond), create("/parent/child", "", 0)}}, zkwire.Request{Op: zkwire.OpClose})
	s.Kill(0)
	s.startAll()
	c, began := s.livelyAt(0), time.Now()
	c.expectAll(watch("/parent"), zkwire.Request{Op: zkwire.OpAddWatch, Path: "/short"}, withTTL("/short", 300*time.Millisecond))
	if events := []zktest.Event{c.event(), c.event()}; events[1] != (zktest.Event{Kind: zkwire.Deleted, Path: "/short"}) || time.Since(began) < 300*time.Millisecond {
		t.Fatalf("got %v after %v", events, time.Since(began))
	}
	c.expectAll(remove("/parent/child"))
	if e, left := c.event(), c.children("/"); e != (zktest.Event{Kind: zkwire.Deleted, Path: "/parent"}) || !slices.Equal(left, []string{"long", "zookeeper"}) {
		t.Fatalf("got %v, and the root has %q", e, left)
	}
}

// Goal: a reply that is built from a clone keeps its place among the events, and its watch reports the next change.
// Method: one client lists thousands of children again and again, while another adds some.
func TestLengthyRead_KeepsItsPlaceAmongEvents(t *testing.T) {
	s := productStage(t, cluster.Options{})
	reader, writer := s.open(0, patient), s.livelyAt(0)
	child := create("/many/child-", "", zkwire.Sequential)
	writer.expectAll(create("/many", "", 0), zkwire.Request{Op: zkwire.OpMulti, Parts: slices.Repeat([]zkwire.Request{child}, 10_000)})
	var stop atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop.Store(true)
	writing.Go(func() {
		for !stop.Load() {
			if _, err := writer.Do(child); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 100 {
		r := reader.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpChildren2, Path: "/many", Watch: true})
		if names, stat := r.Texts(), r.Stat(); len(reader.Events) > 0 || len(names) != int(stat.Children) || stat.Pzxid != r.Zxid {
			t.Fatalf("%d names and %+v come at the zxid %d, after the events %v", len(names), stat, r.Zxid, reader.Events)
		}
		if e := must(reader.Await(zkwire.EventXid)); e.Zxid != r.Zxid+1 {
			t.Fatalf("after a reply at the zxid %d, the watch reports the change %d", r.Zxid, e.Zxid)
		}
	}
	if r := reader.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpDescendants, Path: "/many"}); r.Int() < 10_100 {
		t.Error("the descendants are not counted")
	}
}
