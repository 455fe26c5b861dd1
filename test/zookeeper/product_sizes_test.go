package zookeeper

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// mustRefuseFrame announces a request of some bytes, for which the member must close the connection.
func mustRefuseFrame(bed *testbed.Cluster, m *testbed.Member, bytes uint32) {
	c := open(bed, m, patient)
	must(c.Write(binary.BigEndian.AppendUint32(nil, bytes)))
	c.awaitHangUp()
	m.MustLog("limit=zookeeper_frame_size")
}

// Goal: each member takes requests up to its own setting, and all serve what any has taken, also after a restart and a restore.
func TestMaxBuffer_MembersMayDiffer(t *testing.T) {
	testenv.Long(t)
	const limit, overhead = 3 << 20, 21
	virtual(t, 0, testbed.Options{Flags: []string{"--snapshot-bytes=256KiB", "--max-log-bytes=7MiB"}}, func(bed *testbed.Cluster) {
		high, usual, low := bed.Add("high"), bed.Add("usual"), bed.Add("low")
		high.Flags, low.Flags = append(high.Flags, "--zookeeper-max-buffer=3MiB"), append(low.Flags, "--zookeeper-max-buffer=1KiB")
		bed.Found(high, usual, low)
		value := strings.Repeat("x", limit-overhead)
		parts := numbered(3000, func(name string) zkwire.Request { return create("/"+name, value[:500], 0) })
		open(bed, high, patient).expectAll(set("/", value), zkwire.Request{Op: zkwire.OpMulti, Parts: parts})
		mustRefuseFrame(bed, high, limit+1)
		mustRefuseFrame(bed, usual, zkwire.FrameMax+1)
		mustRefuseFrame(bed, low, 1025)
		mustServe := func(members ...*testbed.Member) {
			for _, m := range members {
				if c := open(bed, m, patient); c.expect(zkwire.OK, get("/")).Text() != value || len(c.children("/")) != len(parts)+1 {
					bed.Fatalf("%s has another tree", m)
				}
			}
		}
		bed.StopAll()
		bed.StartAll()
		mustServe(bed.Members...)
		backup := usual.Backup()
		bed.StopAll()
		low.Wipe()
		low.Restore(backup, low)
		low.Serve("--initial-cluster=" + testbed.List(low))
		mustServe(low)
	})
}

// Goal: a setting beyond the ceiling or the memory is lowered with a warning. A write beyond the log is refused, and its connection stays.
func TestMaxBuffer_IsLowered(t *testing.T) {
	virtual(t, 1, testbed.Options{Memory: smallContainer, Flags: []string{"--zookeeper-max-buffer=50000000", "--snapshot-bytes=256KiB", "--max-log-bytes=2MiB"}}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		n1.MustLog("is lowered to 31MiB")
		n1.MustLog("too little memory for --zookeeper-max-buffer")
		c := open(bed, n1, patient)
		c.expect(zkwire.SystemError, set("/", strings.Repeat("x", 2<<20)))
		n1.MustLog("raise --max-log-bytes")
		c.expect(zkwire.OK, set("/", strings.Repeat("x", 1<<20)))
		mustRefuseFrame(bed, n1, 8<<20)
		must(c.Send(zkwire.Request{Op: zkwire.OpMulti, Parts: slices.Repeat([]zkwire.Request{remove("/")}, 75_001)}))
		n1.MustLog("limit=request_memory")
	})
}

// Goal: the largest request leaves memory for those of etcd's clients while it arrives, and its own size does not make a pause fatal.
func TestMaxBuffer_LeavesRoomForOthers(t *testing.T) {
	virtual(t, 1, testbed.Options{Memory: smallContainer, Flags: []string{"--zookeeper-max-buffer=31MiB"}}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		c, all := open(bed, n1, patient), metricAt(bed, n1, `veche_limit_max{limit="request_memory"}`)
		q := set("/", strings.Repeat("x", int(all)/2-100))
		q.Xid = 1
		var w zkwire.Writer
		w.Request(&q)
		must(c.Write(w.Bytes[:10_000]))
		bed.Pass(time.Second)
		if used := metricAt(bed, n1, `veche_limit_used{limit="request_memory"}`); used < all/4 || used > all/2 {
			bed.Fatalf("the request holds %v of %v bytes", used, all)
		}
		bed.Pass(15 * time.Second)
		must(c.Write(w.Bytes[10_000:]))
		if r := must(c.Await(q.Xid)); r.Code != zkwire.OK {
			bed.Errorf("it gets the code %d", r.Code)
		}
	})
}
