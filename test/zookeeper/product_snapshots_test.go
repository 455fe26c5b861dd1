package zookeeper

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// Goal: beside values on disk, the tree survives checkpoints, a restart, the repair of a value, and the snapshot for a member that
// lags. A snapshot closes the member's connections, and their watches catch up.
func TestSnapshots_CarryTheTreeBesideValuesOnDisk(t *testing.T) {
	testenv.Long(t)
	virtual(t, 3, testbed.Options{Flags: []string{"--values-in-memory=1", "--snapshot-bytes=256KiB", "--max-log-bytes=8MiB", "--scrub-every=1s",
		"--zookeeper-session-timeout=5m-5m"}}, func(bed *testbed.Cluster) {
		other, second, behind := bed.Members[0], bed.Members[1], bed.Members[2]
		sample := livelyAt(bed, other).plantSample()
		watcher := open(bed, behind, patient)
		watcher.expect(zkwire.NoNode, watch("/missed"))
		behind.Cut(bed.Others(behind)...)
		for _, m := range bed.Others(behind) { // or the network would keep their entries for it
			m.Kill()
			m.Start()
		}
		c, kv := livelyAt(bed, other), pb.NewKVClient(other.Conn())
		c.expect(zkwire.OK, create("/missed", "", 0))
		value := func(n int) []byte { return bytes.Repeat(fmt.Appendf(nil, "value %03d ", n), 20_000) }
		puts, last := 0, other.Status().LastIndex
		bed.Until("the log is cut", func() bool {
			for range 5 {
				must(kv.Put(bed.Context(), &pb.PutRequest{Key: fmt.Append(nil, puts), Value: value(puts)}))
				puts++
			}
			return other.Status().Cut > last && second.Status().Cut > last
		})
		bed.Heal()
		watcher.awaitHangUp()
		known := &zkwire.KnownWatches{Zxid: watcher.Hello.Zxid, Absent: []string{"/missed"}}
		watcher = resumeAt(bed, behind, watcher)
		if watcher.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSetWatches, Known: known}); watcher.event() != (zktest.Event{Kind: zkwire.Created, Path: "/missed"}) {
			bed.Error("the watch does not report the change that it has missed")
		}

		bed.StopAll()
		damaged := false
		for _, file := range must(filepath.Glob(filepath.Join(other.Dir(), "values", "*.blob"))) {
			b := must(os.ReadFile(file))
			if at := bytes.Index(b, value(0)); at >= 0 {
				b[at+100], damaged = 0, true
				testenv.Check(bed, os.WriteFile(file, b, 0o600))
			}
		}
		if !damaged {
			bed.Fatal("the value is not on disk")
		}
		bed.StartAll()
		bed.Until("the scrub has the value repaired", func() bool { v := other.Status().Values; return v != nil && v.Repaired > 0 })
		resumeAt(bed, behind, watcher)
		for _, m := range bed.Members {
			mustHaveSample(bed, m, sample)
		}
		bed.Until("the digests agree", func() bool {
			var sums []uint32
			for _, m := range bed.Members {
				sums = append(sums, must(pb.NewMaintenanceClient(m.Conn()).Hash(bed.Context(), &pb.HashRequest{})).Hash)
			}
			return len(slices.Compact(sums)) == 1
		})
	})
}

// Goal: a member that has lost its disk gets the tree and the sessions by a snapshot, and passes no probe before that.
func TestSnapshots_FillAWipedMember(t *testing.T) {
	virtual(t, 3, testbed.Options{Flags: []string{"--snapshot-bytes=256KiB", "--max-log-bytes=8MiB"}}, fillAWipedMember)
}

func fillAWipedMember(bed *testbed.Cluster) {
	n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
	c := livelyAt(bed, n3)
	sample := c.plantSample()
	c.expect(zkwire.OK, create("/mine", "", zkwire.Ephemeral))
	bed.Until("the log is cut", func() bool {
		c.expect(zkwire.OK, set("/", strings.Repeat("x", 500_000)))
		return n1.Status().Cut > 0 && n2.Status().Cut > 0
	})
	lost := n3.Status().ID
	n3.Kill()
	n3.Wipe()
	bed.Settle(n1, n2) // n3 may have been the leader
	must(pb.NewClusterClient(n1.Conn()).MemberRemove(bed.Context(), &pb.MemberRemoveRequest{ID: uint64(lost)}))
	probed := make(chan string, 1)
	go func() {
		var answer string
		testenv.Await(hang, time.Millisecond, func() bool {
			answer = fourLetters(bed, "tcp", n3.ZooKeeperAddr(), "srvr")
			return strings.Contains(answer, "Mode: ")
		})
		probed <- answer
	}()
	n3.Serve("--join", testbed.Endpoints(n1, n2))
	if answer := <-probed; !strings.Contains(answer, "Mode: ") || strings.Contains(answer, "Node count: 0\n") {
		bed.Errorf("the member first serves with\n%s", answer)
	}
	resumeAt(bed, n3, c).expect(zkwire.OK, get("/mine"))
	mustHaveSample(bed, n3, sample)
}
