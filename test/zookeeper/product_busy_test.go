package zookeeper

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// apart is the delay between distant members. A commit takes four times that at a follower.
const apart = 10 * time.Millisecond

var syncRequest = zkwire.Request{Op: zkwire.OpSync, Path: "/"}

func moveApart(bed *testbed.Cluster) {
	for _, m := range bed.Members {
		m.Delay(apart, bed.Others(m)...)
	}
}

// inTurns returns some requests again and again.
func inTurns(times int, requests ...zkwire.Request) []zkwire.Request {
	return slices.Repeat(requests, times)
}

// mustCount receives the replies to requests for a node that only they set. Each set and get must show the version that
// the sets up to it have made. It calls took after each reply.
func (c client) mustCount(requests []zkwire.Request, took func()) {
	c.t.Helper()
	version, zxid := int32(-1), int64(0)
	for i, q := range requests {
		r, err := c.Receive()
		for err == nil && r.Xid < 0 {
			r, err = c.Receive()
		}
		if err != nil || r.Code != zkwire.OK || r.Zxid < zxid {
			c.t.Fatalf("request %d gets the code %d at the zxid %d, after %d: %v", i, r.Code, r.Zxid, zxid, err)
		}
		if zxid = r.Zxid; q.Op == zkwire.OpGet {
			r.Buffer()
		}
		switch got := r.Stat().Version; {
		case q.Path != "/n":
		case version < 0, q.Op == zkwire.OpSet && got == version+1, q.Op == zkwire.OpGet && got == version:
			version = got
		default:
			c.t.Fatalf("request %d sees the version %d after %d", i, got, version)
		}
		took()
	}
}

// sendAll sends requests while the caller receives. If that fails, so does the caller.
func (c client) sendAll(requests []zkwire.Request) { go func() { _, _ = c.Send(requests...) }() }

// Goal: writes and syncs share their round trips, whatever reads are between them.
func TestBusySession_SharesCommits(t *testing.T) {
	virtual(t, 3, testbed.Options{Memory: 4 << 30}, func(bed *testbed.Cluster) {
		c := open(bed, bed.Follower(), patient)
		c.expectAll(create("/n", "", 0), create("/many", "", 0), zkwire.Request{Op: zkwire.OpMulti, Parts: inTurns(5000, create("/many/", "", zkwire.Sequential))})
		moveApart(bed)
		small := set("/n", "v")
		for name, requests := range map[string][]zkwire.Request{
			"gets":         inTurns(200, small, get("/n")),
			"syncs":        inTurns(200, syncRequest, get("/n"), small),
			"only syncs":   inTurns(200, syncRequest, get("/n")),
			"larger nodes": inTurns(200, set("/n", strings.Repeat("v", 2000)), get("/n")),
			"long lists":   inTurns(20, small, zkwire.Request{Op: zkwire.OpChildren, Path: "/many", Watch: true}),
			"multis":       inTurns(50, small, zkwire.Request{Op: zkwire.OpMultiRead, Parts: inTurns(20, get("/n"))}),
		} {
			began := time.Now()
			c.sendAll(requests)
			if c.mustCount(requests, func() {}); time.Since(began) > 16*apart {
				bed.Errorf("the requests with %s take %v", name, time.Since(began))
			}
		}
	})
}

// Goal: threads that each wait for their reply do not split into groups that wait for each other's commits.
func TestBusySession_ThreadsShareCommits(t *testing.T) {
	const threads, rounds = 4, 20
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		c := open(bed, bed.Follower(), patient)
		moveApart(bed)
		c.expectAll(create("/n", "", 0))
		write := func() { bed.Pass(100 * time.Microsecond); must(c.Send(set("/n", ""))) }
		began := time.Now()
		for range threads {
			write()
		}
		if c.mustCount(inTurns(threads*rounds, set("/n", "")), write); time.Since(began) > rounds*5*apart {
			bed.Errorf("%d rounds take %v", rounds, time.Since(began))
		}
	})
}

// Goal: requests in flight keep their order and their connection when the leader dies, at each stage of their commit.
func TestBusySession_OutlivesTheLeader(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		open(bed, bed.Leader(), patient).expectAll(create("/n", "", 0))
		moveApart(bed)
		for stage := range 4 {
			leader, c, requests := bed.Leader(), open(bed, bed.Follower(), patient), inTurns(600, set("/n", ""), get("/n"))
			c.sendAll(requests)
			bed.Pass(apart/2 + time.Duration(stage)*apart)
			leader.Kill()
			c.mustCount(requests, func() {})
			if got := c.expect(zkwire.OK, watch("/n")).Stat().Version; int(got) != 600*(stage+1) {
				bed.Fatalf("the node has the version %d after stage %d", got, stage)
			}
			leader.Start()
			bed.Settle(bed.Members...)
		}
	})
}

// Goal: a refused write, a login and a close each keep their place among requests in flight.
func TestBusySession_KeepsPlaces(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--quota-backend-bytes=1MiB"}}, func(bed *testbed.Cluster) {
		c, own := open(bed, bed.Members[0], patient), create("/own", "", 0)
		own.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
		check := func(want string, requests ...zkwire.Request) {
			bed.Helper()
			if codes, _ := c.codesOf(requests...); fmt.Sprint(codes) != want { // the close ends the connection
				bed.Errorf("got the codes %v, want %s", codes, want)
			}
		}
		large := strings.Repeat("x", 600_000)
		c.expectAll(create("/a", large, 0))
		check("[0 -1 -101 0 0 -101]", syncRequest, create("/b", large, 0), watch("/b"), watch("/a"), remove("/a"), watch("/a"))
		check("[-114 -101 0 0 0]", own, get("/own"), zkwire.Request{Op: zkwire.OpAuth, Path: "digest", Data: []byte("ann:1")}, own, get("/own"),
			zkwire.Request{Op: zkwire.OpClose}, remove("/own"))
		open(bed, bed.Members[0], patient).expect(zkwire.NoAuth, get("/own"))
	})
}

// Goal: a slow client gets replies that exceed its share of the memory, also if the node has grown after its batch was formed.
// Others write meanwhile. A client that reads nothing loses its connection before its clone keeps much.
func TestBusySession_LargeRepliesWaitWithinMemory(t *testing.T) {
	testenv.Long(t)
	virtual(t, 1, testbed.Options{Memory: smallContainer}, func(bed *testbed.Cluster) {
		n1, grow := bed.Members[0], set("/large", strings.Repeat("x", 200_000))
		c, other := open(bed, n1, patient), open(bed, n1, patient)
		c.expectAll(create("/n", "", 0), create("/large", "", 0))
		requests := inTurns(100, set("/n", ""), get("/large"), get("/n"))
		share := metricAt(bed, n1, `veche_limit_max{limit="response_memory"}`) / 3
		used := func(limit string) float64 { return metricAt(bed, n1, `veche_limit_used{limit="`+limit+`"}`) }
		begin := func(surprise bool) {
			if n1.SlowDisk(10 * apart); surprise {
				other.expectAll(set("/large", ""))
			}
			xid := must(other.Send(grow))
			bed.Pass(apart)
			c.sendAll(requests)
			must(other.Await(xid))
			n1.HealDisk()
			bed.Pass(time.Second)
			other.expectAll(grow)
			if replies, clone := used("response_memory"), used("watchers"); replies < 200_000 || replies > min(share, 10e6) || clone > 200_000 != surprise {
				bed.Fatalf("the replies hold %v bytes, and the clone %v; surprise is %v", replies, clone, surprise)
			}
		}
		for _, surprise := range []bool{true, false} {
			begin(surprise)
			c.mustCount(requests, func() { bed.Pass(100 * time.Millisecond) })
			awaitNoCharges(bed, n1)
		}
		begin(true)
		bed.Until("the stalled client is disconnected", func() bool {
			other.expectAll(inTurns(5, grow)...)
			return metricAt(bed, n1, `veche_limit_reached_total{limit="zookeeper_events"}`) == 1
		})
		c.awaitHangUp()
		awaitNoCharges(bed, n1)
	})
}

// Goal: no command gathers more writes than the log takes.
func TestBusySession_FitsASmallLog(t *testing.T) {
	virtual(t, 1, testbed.Options{Memory: 4 << 30, Flags: []string{"--snapshot-bytes=64KiB", "--max-log-bytes=512KiB"}}, func(bed *testbed.Cluster) {
		open(bed, bed.Members[0], patient).expectAll(inTurns(400, set("/", strings.Repeat("x", 3000)), watch("/"))...)
	})
}
