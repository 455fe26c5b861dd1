package zookeeper

import (
	"encoding/binary"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

const smallContainer = 128 << 20

// fillWith creates nodes of a size, many at once, until the store refuses one. It returns their paths.
func (c client) fillWith(prefix string, size int) (paths []string, err error) {
	data := strings.Repeat("x", size)
	for round, full := 0, false; !full; round++ {
		requests := numbered(min(500, max(2, 2<<20/(size+1))), func(name string) zkwire.Request { return create(fmt.Sprint(prefix, round, "-", name), data, 0) })
		codes, err := c.codesOf(requests...)
		if err != nil {
			return nil, err
		}
		for i, code := range codes {
			if full = full || code == zkwire.SystemError; code == zkwire.OK {
				paths = append(paths, requests[i].Path)
			} else if code != zkwire.SystemError {
				return nil, fmt.Errorf("a create gets the code %d", code)
			}
		}
	}
	return paths, nil
}

func removals(paths []string) (all []zkwire.Request) {
	for _, path := range paths {
		all = append(all, remove(path))
	}
	return all
}

// awaitNoCharges waits until ZooKeeper's clients hold nothing of a member's memory, apart from their connections.
func (s *stage) awaitNoCharges(member int) {
	s.Helper()
	for _, limit := range []string{"watchers", "request_memory", "response_memory"} {
		s.awaitThat("the memory of "+limit+" is returned", func() bool { return s.metricAt(member, `veche_limit_used{limit="`+limit+`"}`) == 0 })
	}
}

// Goal: a full store answers -1, keeps sessions alive, and takes resumed and new ones, deletes and closes. Deletes alone end the alarm.
func TestFullQuota_StillServes(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 3, Serve: []string{"--quota-backend-bytes=4MiB"}})
	c := s.open(0, patient)
	large := must(c.fillWith("/large", 10_000))
	must(c.fillWith("/", 0))
	s.awaitThat("the alarm is on", func() bool { return s.statusOf(1).NoSpace })
	s.awaitThat("the log advises to delete nodes", func() bool { return strings.Contains(s.Log(1), "delete ZooKeeper's nodes") })
	s.awaitThat("veche status advises to delete nodes", func() bool {
		out, _ := exec.Command(testenv.Veche(t), "status", "--endpoints", s.Endpoints()[1]).Output() // it fails, since the store is full
		return strings.Contains(string(out), "no space for puts: delete ZooKeeper's nodes")
	})
	s.awaitThat("a session is renewed for longer than its timeout", func() bool {
		short := s.open(1, 2*time.Second)
		for range 11 {
			cluster.Pause(t.Context(), 200*time.Millisecond)
			if _, err := short.Do(pingRequest); err != nil {
				return false
			}
		}
		_, err := short.Do(zkwire.Request{Op: zkwire.OpClose})
		return err == nil
	})
	s.resumeAt(1, c).expect(zkwire.OK, get(large[0]))
	c = s.open(2, patient)
	more := create("/more", strings.Repeat("x", 5000), 0)
	if codes := must(c.codesOf(more, remove(large[0]), remove(large[1]), more)); !slices.Equal(codes, []zkwire.Code{zkwire.SystemError, zkwire.OK, zkwire.OK, zkwire.OK}) {
		t.Fatalf("a create, two deletes and a create get %v", codes)
	}
	c.expectAll(removals(large[2:])...)
	s.awaitThat("the alarm is off", func() bool { return !s.statusOf(1).NoSpace && !s.statusOf(0).NoSpace })
}

// Goal: clients that fill a small container at full speed all get their turn, and then -1. The server lives, restarts, and has its room
// again after deletes. Method: their frames together exceed the memory for requests.
func TestSmallContainer_IsFilledAndEmptied(t *testing.T) {
	s := productStage(t, cluster.Options{Memory: smallContainer})
	sizes := []int{100, 5000, 5000, 100_000, 100_000, 1_000_000, 1_000_000}
	paths := make([][]string, len(sizes))
	var all sync.WaitGroup
	for i, size := range sizes {
		c := s.open(0, patient)
		all.Go(func() {
			var err error
			if paths[i], err = c.fillWith(fmt.Sprint("/", i, "-"), size); err != nil || len(paths[i]) == 0 {
				t.Errorf("the client with %d bytes has made %d nodes: %v", size, len(paths[i]), err)
			}
		})
	}
	all.Wait()
	s.awaitNoCharges(0)
	full := s.statusOf(0).ZooKeeper
	if t.Logf("%+v, limited by %s", full.TreeReport, s.MemoryLimiter()); full.Size < smallContainer/8 || full.Size > smallContainer/2 {
		t.Fatalf("the tree has %d bytes", full.Size)
	}
	s.Kill(0)
	s.startAll()
	c := s.livelyAt(0)
	c.expectAll(removals(slices.Concat(paths...))...)
	s.awaitThat("the alarm is off", func() bool { return !s.statusOf(0).NoSpace })
	c.expectAll(numbered(int(full.Size/2/100_000), func(name string) zkwire.Request { return create("/"+name, strings.Repeat("x", 100_000), 0) })...)
}

// Goal: a client that stalls with memory for requests loses its connection, and others get that memory. Method: it stops
// within a large frame, or reads no reply after one.
func TestStalledClient_GivesUpItsRequests(t *testing.T) {
	large := strings.Repeat("x", 1_000_000)
	var half, whole zkwire.Writer
	half.Bytes = append(binary.BigEndian.AppendUint32(nil, 1_000_000), large[:500_000]...)
	whole.Request(&zkwire.Request{Xid: 1, Op: zkwire.OpMulti, Parts: slices.Repeat([]zkwire.Request{set("/", "")}, 45_000)})
	t.Parallel()
	for limit, sent := range map[string][]byte{"stalled_request": half.Bytes, "stalled_response": whole.Bytes} {
		t.Run(limit, func(t *testing.T) {
			s := productStage(t, cluster.Options{Memory: smallContainer})
			stalled := s.open(0, patient)
			must(stalled.Write(sent))
			s.awaitThat("it holds memory", func() bool { return s.metricAt(0, `veche_limit_used{limit="request_memory"}`) > 1e6 })
			s.awaitThat("a large write is served", func() bool { // it waits only for a time, and the stall begins with the reply
				r, err := s.open(0, patient).Do(set("/", large))
				return err == nil && r.Code == zkwire.OK
			})
			if s.metricAt(0, `veche_limit_reached_total{limit="`+limit+`"}`) != 1 {
				t.Error("the stall is not counted")
			}
			stalled.awaitHangUp()
			s.awaitNoCharges(0)
		})
	}
}

// Goal: clients that read no events lose their connections before they use up the memory for watchers, and one that reads loses no event.
func TestStalledClient_LeavesMemoryForWatchers(t *testing.T) {
	const stalls, batch = 3, 20
	s := productStage(t, cluster.Options{Memory: smallContainer})
	path, everything := "/"+strings.Repeat("x", 20_000), zkwire.Request{Op: zkwire.OpAddWatch, Path: "/", Number: 1}
	c := s.livelyAt(0)
	c.expectAll(create(path, "", 0), everything)
	for range stalls {
		s.open(0, patient).expect(zkwire.OK, everything)
	}
	s.awaitThat("the stalled clients are disconnected", func() bool {
		c.Events = nil
		if c.expectAll(slices.Repeat([]zkwire.Request{set(path, "")}, batch)...); len(c.Events) != batch {
			t.Fatalf("got %d events for %d changes", len(c.Events), batch)
		}
		if used, most := s.metricAt(0, `veche_limit_used{limit="watchers"}`), s.metricAt(0, `veche_limit_max{limit="watchers"}`); used > most*3/4 {
			t.Fatalf("they hold %v of %v bytes", used, most)
		}
		return s.metricAt(0, `veche_limit_reached_total{limit="zookeeper_events"}`) == stalls
	})
	testenv.Check(t, c.Close())
	s.awaitNoCharges(0)
}

// readsSlowly reports whether a client with a session of 4 s gets some bytes of a reply at 320 kB/s.
func readsSlowly(address string, q zkwire.Request, bytes int64) bool {
	c, err := zktest.Connect(address, zkwire.Hello{Timeout: 4000})
	if err != nil {
		return false
	}
	defer c.Close()
	_, err = c.Send(q)
	for pace := time.Tick(50 * time.Millisecond); bytes > 0 && err == nil; bytes -= 16_000 {
		<-pace
		_, err = io.CopyN(io.Discard, c.Conn, 16_000)
	}
	return err == nil
}

// Goal: a large reply reaches a client that reads it for longer than a stall or its session lasts, and one that reads nothing gives way to
// another. A reply beyond the memory gets -1.
func TestLargeReplies_SlowAndStalledReaders(t *testing.T) {
	s := productStage(t, cluster.Options{Memory: smallContainer})
	reads := func(n int) zkwire.Request {
		return zkwire.Request{Op: zkwire.OpMultiRead, Parts: slices.Repeat([]zkwire.Request{get("/large")}, n)}
	}
	c := s.livelyAt(0)
	c.expect(zkwire.OK, create("/large", strings.Repeat("x", 1_000_000), 0))
	c.expect(zkwire.SystemError, reads(50))

	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		if !testenv.Await(hang, 0, func() bool { return readsSlowly(s.ports[0], reads(2), 2_000_000) }) { // a busy machine may end its session
			t.Error("the slow client never gets its reply")
		}
	})
	s.awaitThat("the slow client has its memory", func() bool { return s.metricAt(0, `veche_limit_used{limit="response_memory"}`) > 2e6 })
	stalled := s.open(0, patient)
	must(stalled.Send(reads(6)))
	s.awaitThat("it holds memory", func() bool { return s.metricAt(0, `veche_limit_used{limit="response_memory"}`) > 6e6 })
	if r := c.expect(zkwire.OK, reads(7)); len(r.Rest) < 7e6 || len(stalled.awaitHangUp()) > 0 {
		t.Errorf("the reply has %d bytes, or the stalled client has got its own", len(r.Rest))
	}
	reading.Wait()
	s.awaitNoCharges(0)
}

// Goal: connections and watches beyond a small container's memory are refused, those before keep working, and all memory is returned.
func TestCrowd_IsLimitedByMemory(t *testing.T) {
	s := plannedLoneStage(t, cluster.Options{Memory: smallContainer})
	s.startAll()
	c := s.livelyAt(0)
	crowd := make([]client, 200)
	for i := range crowd {
		crowd[i] = s.livelyAt(0)
		crowd[i].expect(zkwire.NoNode, watch("/signal"))
	}
	greedy, long := s.livelyAt(0), strings.Repeat("x", 1000)
	for round := 0; !slices.Contains(must(greedy.codesOf(numbered(2000, func(name string) zkwire.Request { return watch("/" + long + name + "-" + strconv.Itoa(round)) })...)), zkwire.SystemError); {
		round++
	}
	s.awaitThat("a connection is refused", func() bool {
		for range 20 {
			if extra, err := zktest.Connect(s.ports[0], zkwire.Hello{Timeout: 40_000}); err == nil {
				t.Cleanup(func() { _ = extra.Close() })
			}
		}
		return s.metricAt(0, `veche_limit_reached_total{limit="connections"}`) > 0
	})
	t.Logf("%+v", s.statusOf(0).ZooKeeper)
	c.expect(zkwire.OK, create("/signal", "", 0))
	for _, member := range crowd {
		if e := member.event(); e.Kind != zkwire.Created {
			t.Fatalf("got %v", e)
		}
	}
	testenv.Check(t, greedy.Close())
	s.awaitNoCharges(0)
}
