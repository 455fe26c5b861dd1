//go:build system

package zookeeper

import (
	"fmt"
	"io"
	"os/exec"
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

// Goal: a full store answers -1, keeps sessions alive, and takes resumed and new ones, deletes and closes. Deletes alone end the alarm.
func TestFullQuota_StillServes(t *testing.T) {
	t.Parallel()
	flags := []string{"--quota-backend-bytes=4MiB", "--zookeeper-session-timeout=2s-40s"}
	bed := processes(t, 3, testbed.Options{Flags: flags})
	n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
	c := open(bed, n1, patient)
	large := must(c.fillWith("/large", 10_000))
	must(c.fillWith("/", 0))
	bed.Until("the alarm is on", func() bool { return n2.Status().NoSpace })
	n2.MustLog("delete ZooKeeper's nodes")
	bed.Until("veche status advises to delete nodes", func() bool {
		out, _ := exec.Command(testenv.Veche(t), "status", "--endpoints", n2.ClientAddr()).Output() // it fails, since the store is full
		return strings.Contains(string(out), "no space for puts: delete ZooKeeper's nodes")
	})
	bed.Until("a session is renewed for longer than its timeout", func() bool {
		short := open(bed, n2, 2*time.Second)
		for range 11 {
			bed.Pass(200 * time.Millisecond)
			if _, err := short.Do(pingRequest); err != nil {
				return false
			}
		}
		_, err := short.Do(zkwire.Request{Op: zkwire.OpClose})
		return err == nil
	})
	resumeAt(bed, n2, c).expect(zkwire.OK, get(large[0]))
	c = open(bed, n3, patient)
	more := create("/more", strings.Repeat("x", 5000), 0)
	if codes := must(c.codesOf(more, remove(large[0]), remove(large[1]), more)); !slices.Equal(codes, []zkwire.Code{zkwire.SystemError, zkwire.OK, zkwire.OK, zkwire.OK}) {
		t.Fatalf("a create, two deletes and a create get %v", codes)
	}
	c.expectAll(removals(large[2:])...)
	bed.Until("the alarm is off", func() bool { return !n2.Status().NoSpace && !n1.Status().NoSpace })
}

// Goal: clients that fill a small container at full speed all get their turn, and then -1. The server lives, restarts, and has its room
// again after deletes. Method: their frames together exceed the memory for requests.
func TestSmallContainer_IsFilledAndEmptied(t *testing.T) {
	t.Parallel()
	bed := processes(t, 1, testbed.Options{Memory: smallContainer})
	n1 := bed.Members[0]
	sizes := []int{100, 5000, 5000, 100_000, 100_000, 1_000_000, 1_000_000}
	paths := make([][]string, len(sizes))
	var all sync.WaitGroup
	for i, size := range sizes {
		c := open(bed, n1, patient)
		all.Go(func() {
			var err error
			if paths[i], err = c.fillWith(fmt.Sprint("/", i, "-"), size); err != nil || len(paths[i]) == 0 {
				t.Errorf("the client with %d bytes has made %d nodes: %v", size, len(paths[i]), err)
			}
		})
	}
	all.Wait()
	awaitNoCharges(bed, n1)
	full := n1.Status().ZooKeeper
	if t.Logf("%+v, limited by %s", full.TreeReport, bed.MemoryGroup().Limiter()); full.Size < smallContainer/8 || full.Size > smallContainer/2 {
		t.Fatalf("the tree has %d bytes", full.Size)
	}
	n1.Kill()
	bed.StartAll()
	c := livelyAt(bed, n1)
	c.expectAll(removals(slices.Concat(paths...))...)
	bed.Until("the alarm is off", func() bool { return !n1.Status().NoSpace })
	c.expectAll(numbered(int(full.Size/2/100_000), func(name string) zkwire.Request { return create("/"+name, strings.Repeat("x", 100_000), 0) })...)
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
	t.Parallel()
	bed := processes(t, 1, testbed.Options{Memory: smallContainer})
	n1 := bed.Members[0]
	reads := func(n int) zkwire.Request {
		return zkwire.Request{Op: zkwire.OpMultiRead, Parts: slices.Repeat([]zkwire.Request{get("/large")}, n)}
	}
	c := livelyAt(bed, n1)
	c.expect(zkwire.OK, create("/large", strings.Repeat("x", 1_000_000), 0))
	c.expect(zkwire.SystemError, reads(50))

	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		if !testenv.Await(hang, 0, func() bool { return readsSlowly(n1.ZooKeeperAddr(), reads(2), 2_000_000) }) { // a busy machine may end its session
			t.Error("the slow client never gets its reply")
		}
	})
	bed.Until("the slow client has its memory", func() bool { return metricAt(bed, n1, `veche_limit_used{limit="response_memory"}`) > 2e6 })
	stalled := open(bed, n1, patient)
	must(stalled.Send(reads(6)))
	bed.Until("it holds memory", func() bool { return metricAt(bed, n1, `veche_limit_used{limit="response_memory"}`) > 6e6 })
	if r := c.expect(zkwire.OK, reads(7)); len(r.Rest) < 7e6 || len(stalled.awaitHangUp()) > 0 {
		t.Errorf("the reply has %d bytes, or the stalled client has got its own", len(r.Rest))
	}
	reading.Wait()
	awaitNoCharges(bed, n1)
}

// Goal: connections and watches beyond a small container's memory are refused, those before keep working, and all memory is returned.
func TestCrowd_IsLimitedByMemory(t *testing.T) {
	bed := processes(t, 1, testbed.Options{Memory: smallContainer}) // alone, since this process may have only 1,024 files
	n1 := bed.Members[0]
	c := livelyAt(bed, n1)
	crowd := make([]client, 200)
	for i := range crowd {
		crowd[i] = livelyAt(bed, n1)
		crowd[i].expect(zkwire.NoNode, watch("/signal"))
	}
	greedy, long := livelyAt(bed, n1), strings.Repeat("x", 1000)
	for round := 0; !slices.Contains(must(greedy.codesOf(numbered(2000, func(name string) zkwire.Request { return watch("/" + long + name + "-" + strconv.Itoa(round)) })...)), zkwire.SystemError); {
		round++
	}
	bed.Until("a connection is refused", func() bool {
		for range 20 {
			if extra, err := zktest.Connect(n1.ZooKeeperAddr(), zkwire.Hello{Timeout: 40_000}); err == nil {
				t.Cleanup(func() { _ = extra.Close() })
			}
		}
		return metricAt(bed, n1, `veche_limit_reached_total{limit="connections"}`) > 0
	})
	t.Logf("%+v", n1.Status().ZooKeeper)
	c.expect(zkwire.OK, create("/signal", "", 0))
	for _, member := range crowd {
		if e := member.event(); e.Kind != zkwire.Created {
			t.Fatalf("got %v", e)
		}
	}
	testenv.Check(t, greedy.Close())
	awaitNoCharges(bed, n1)
}

// Goal: a reply that is built from a clone keeps its place among the events, and its watch reports the next change.
// Method: one client lists thousands of children again and again, while another adds some. In virtual time no write would arrive during a reply.
func TestLengthyRead_KeepsItsPlaceAmongEvents(t *testing.T) {
	t.Parallel()
	bed := processes(t, 1, testbed.Options{})
	n1 := bed.Members[0]
	reader, writer := open(bed, n1, patient), livelyAt(bed, n1)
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
