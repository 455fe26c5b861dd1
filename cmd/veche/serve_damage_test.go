package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// scrubbing are the flags of a server with values on disk that scrubs without a pause, and unscrubbed those of
// one that finds damage only when it needs the value.
var (
	scrubbing  = append(slices.Clone(valuesOnDisk), "--scrub-every", "1s")
	unscrubbed = append(slices.Clone(valuesOnDisk), "--scrub-every", "0")
)

// flipBit changes one bit of a file in place.
func flipBit(name string, at int64, bit int) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	b := []byte{0}
	if _, err = f.ReadAt(b, at); err == nil {
		_, err = f.WriteAt([]byte{b[0] ^ 1<<bit}, at)
	}
	return errors.Join(err, f.Close())
}

// damageValue flips a bit in each copy of a value on a node's disk.
func damageValue(c *testbed.Cluster, m *testbed.Member, n int) {
	c.Helper()
	found := false
	harmValues(c, m, "*.blob", func(name string) error {
		b, err := os.ReadFile(name)
		if at := bytes.Index(b, []byte(valueNumber(n))); at >= 0 {
			found = true
			return flipBit(name, int64(at+100), 0)
		}
		return err
	})
	if !found {
		c.Fatalf("value %d is not on the disk of %s", n, m.Name)
	}
}

// valuesOf returns what a node reports about its values.
func valuesOf(c *testbed.Cluster, m *testbed.Member) api.ValuesReport {
	if r, err := view.FetchReport(c.Context(), m.ClientAddr()); err == nil && r.Values != nil {
		return *r.Values
	}
	return api.ValuesReport{}
}

// getValue reads the key of a number from a node's own store.
func getValue(c *testbed.Cluster, m *testbed.Member, n int) (string, error) {
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	r, err := kvOf(m).Range(ctx, &pb.RangeRequest{Key: fmt.Append(nil, "k", n), Serializable: true}, grpc.WaitForReady(true))
	if err != nil || len(r.Kvs) == 0 {
		return "", err
	}
	return string(r.Kvs[0].Value), nil
}

// mustHold waits until a node returns the values from one number up to another.
func mustHold(c *testbed.Cluster, m *testbed.Member, from, to int) {
	c.Helper()
	for n := from; n < to; n++ {
		c.Until(fmt.Sprint("it has value ", n), func() bool {
			got, err := getValue(c, m, n)
			if got != "" && got != valueNumber(n) || status.Code(err) == codes.DataLoss {
				c.Fatalf("%s returns %.20q for value %d: %v", m.Name, got, n, err)
			}
			return got != ""
		})
	}
}

// withoutTheLastCopy gives three servers the values 0 to 2. Value 1 is intact only on the third, which is down.
func withoutTheLastCopy(c *testbed.Cluster) {
	n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
	putLarge(c, n1, 0, 3)
	for _, m := range c.Members {
		awaitCheckpoint(c, m)
	}
	n1.Stop()
	n2.Stop()
	n3.Stop()
	for _, m := range c.Members[:2] {
		damageValue(c, m, 1)
		m.Start()
	}
}

// Goal: a value whose last copy is on a member that is down is not lost. Method: damage it on two members, and start the third later.
func TestServe_WaitsForTheLastCopy(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		withoutTheLastCopy(c)
		c.Settle(n1, n2)
		if _, err := getValue(c, n1, 1); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "is damaged on this member") {
			c.Fatalf("the read ends with %v", err)
		}
		n1.MustLog("they may have the last copy")
		n2.Put("others", "1", 0)
		if _, out := runAt(c, n1, "status"); !strings.Contains(out, "start or upgrade n3") || valuesOf(c, n1).Lost != 0 {
			c.Errorf("the status is\n%s", out)
		}
		c.Until("both wait for it", func() bool { return valuesOf(c, n2).Awaited == "n3" })
		for _, args := range [][]string{{"member", "remove", "n3"}, {"member", "replace", "n3", "--detach"}} {
			if code, out := runAt(c, n1, args...); code == cli.OK || !strings.Contains(out, "n3 may have the last copy") {
				c.Fatalf("%v ends with %d: %s", args, code, out)
			}
		}
		n3.Start()
		for _, m := range c.Members {
			mustHold(c, m, 0, 3)
		}
	})
}

// Goal: the last copy counts although it belongs to an older version. Method: while the third member is down, keep
// the value in a put, compact the history, cut the logs, and damage the value on the others.
func TestServe_TakesTheLastCopyFromAnOlderVersion(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		putLarge(c, n1, 0, 3)
		awaitCheckpoint(c, n3)
		n3.Stop()
		c.Until("the value is kept, and the old version compacted", func() bool {
			r, err := kvOf(n1).Put(c.Context(), &pb.PutRequest{Key: []byte("k1"), IgnoreValue: true})
			if err == nil {
				_, err = kvOf(n1).Compact(c.Context(), &pb.CompactionRequest{Revision: r.Header.Revision})
			}
			return err == nil
		})
		putLarge(c, n1, 3, 80) // more than a log holds
		for _, m := range c.Members[:2] {
			awaitCheckpoint(c, m)
		}
		n1.Stop()
		n2.Stop()
		for _, m := range c.Members[:2] {
			damageValue(c, m, 1)
			m.Start()
		}
		n3.Start()
		n3.MustLog("loads the snapshot")
		c.Settle()
		for _, m := range c.Members {
			mustHold(c, m, 0, 3)
		}
		if strings.Contains(n3.Logs(), "damaged or missing") {
			c.Error("the member with the last copy reports damage on its own disk")
		}
	})
}

// Goal: a member that replays an entry without the value that it needs takes the state of another, also if the majority
// needs it. Method: it is down while a value is compared by order. Then that is damaged on the only other one that runs.
func TestServe_PassesAnEntryWhoseValueIsGone(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: []string{"--values-in-memory", "1", "--snapshot-bytes", "256KiB"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		putLarge(c, n1, 0, 3)
		for _, m := range c.Members {
			awaitCheckpoint(c, m)
		}
		n3.Stop()
		damageValue(c, n3, 1)
		c.Settle(n1, n2)
		c.Until("the value is compared", func() bool {
			r, _ := kvOf(n1).Txn(c.Context(), orderBy("k1", nil))
			return r.GetSucceeded()
		})
		awaitCheckpoint(c, n1)
		n1.Stop()
		n2.Stop()
		damageValue(c, n1, 1)
		n1.Start()
		n3.Start()
		n1.Put("later", "1", 0)
		c.Until("it has caught up", func() bool {
			r, _ := kvOf(n3).Range(c.Context(), &pb.RangeRequest{Key: []byte("later"), RangeEnd: []byte("p"), CountOnly: true})
			return r.GetCount() == 2
		})
		if !strings.Contains(n3.Logs(), "cannot be repaired until another member answers") {
			c.Error("it has not waited for the value")
		}
		n2.Start()
		mustHold(c, n3, 0, 3)
	})
}

// Goal: the last copy can be given up, and its files bring the value back, as docs/operate/recovery.md says.
// Method: remove its member by force, and copy that member's blob files to another one.
func TestServe_LosesAValueWithItsLastMember(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: scrubbing}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		withoutTheLastCopy(c)
		c.Until("both wait for it", func() bool { return valuesOf(c, n1).Awaited+valuesOf(c, n2).Awaited == "n3n3" })
		mustRunAt(c, n1, "member", "remove", "n3", "--force")
		c.Until("the status reports the loss", func() bool {
			code, out := runAt(c, n1, "status")
			return code == statusDegraded && strings.Contains(out, "values are lost") && strings.Contains(out, "2 of 2")
		})
		n1.Stop()
		for _, name := range valueFiles(n3, "*.blob") {
			b, err := os.ReadFile(name)
			testenv.Check(c, err)
			writeFile(c, filepath.Join(n1.Dir(), "values", strings.TrimSuffix(filepath.Base(name), ".blob")+".aside"), b)
		}
		n1.Start()
		c.Until("the other member has the value again", func() bool { got, _ := getValue(c, n2, 1); return got == valueNumber(1) })
		c.Until("the copied files are removed", func() bool { return len(valueFiles(n1, "*.aside")) == 0 })
		mustHold(c, n1, 0, 3)
	})
}

// Goal: a member without its folder of values fetches them all. Method: follow docs/operate/recovery.md,
// and then read from that member alone.
func TestServe_FetchesALostFolder(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	const count = 20
	testbed.Options{Flags: unscrubbed}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		putLarge(c, n1, 0, count)
		awaitCheckpoint(c, n3)
		n3.Stop()
		harmValues(c, n3, "*", os.Remove)
		writeFile(c, filepath.Join(n3.Dir(), "values", "was-damaged"), nil)
		n3.Start()
		c.Until("it has fetched them without a reader", func() bool { return valuesOf(c, n3).Repaired >= count })
		n1.Stop()
		n2.Stop()
		mustHold(c, n3, 0, count)
	})
}

// orderBy returns a transaction that puts a key if the values from key to end are greater than a blank.
func orderBy(key string, end []byte) *pb.TxnRequest {
	greater := &pb.Compare{Key: []byte(key), RangeEnd: end, Target: pb.Compare_VALUE, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Value{Value: []byte(" ")}}
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("ordered")}}}
	return &pb.TxnRequest{Compare: []*pb.Compare{greater}, Success: []*pb.RequestOp{put}}
}

// damagedAlone gives a single server the values 0 to 2, and stops it. It returns a function that puts a part of its
// directory back.
func damagedAlone(c *testbed.Cluster) func(part string) {
	n1 := c.Members[0]
	putLarge(c, n1, 0, 3)
	awaitCheckpoint(c, n1)
	n1.Stop()
	whole := copyOfDir(c, n1)
	return func(part string) {
		to := filepath.Join(n1.Dir(), part)
		testenv.Check(c, errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(filepath.Join(whole, part)))))
	}
}

// Goal: however a client reaches a damaged value of a single server, it learns the key, and all else goes on.
// Method: a server, restarted repeatedly on a copy of its directory.
func TestServe_NamesALostValue(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		restore := damagedAlone(c)
		for name, reach := range waysToAValue(c.Context()) {
			restore(".")
			damageValue(c, n1, 1)
			n1.Start()
			c.Settle()
			c.Until(name+" names the key", func() bool { // the entry of a range is skipped
				err := reach(n1.Conn())
				if err == nil {
					c.Fatalf("%s succeeds", name)
				}
				return strings.Contains(err.Error(), `the value of key "k1"`)
			})
			if skipped := strings.Contains(n1.Logs(), "the cluster skips the entry"); name == "order of a range" && !skipped {
				c.Errorf("%s: no entry was skipped", name)
			}
			mustHold(c, n1, 2, 3)
			putLarge(c, n1, 1, 2)
			mustHold(c, n1, 0, 2)
			n1.Stop()
		}
	})
}

// Goal: a write that was acknowledged keeps its result, although the value that it has compared by order is lost
// before it is applied again. Method: kill a single server, and remove the folder of its values.
func TestServe_ReplaysAComparisonWithoutItsValue(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		damagedAlone(c)
		n1.Start()
		var revision int64
		for _, txn := range []*pb.TxnRequest{orderBy("k1", nil), orderBy("k0", []byte("k3"))} {
			c.Until("the value is compared", func() bool {
				r, _ := kvOf(n1).Txn(c.Context(), txn)
				revision = r.GetHeader().GetRevision()
				return r.GetSucceeded()
			})
		}
		n1.Kill()
		harmValues(c, n1, "*", os.Remove)
		writeFile(c, filepath.Join(n1.Dir(), "values", "was-damaged"), nil)
		n1.Start()
		c.Until("the writes are there", func() bool {
			r, err := kvOf(n1).Range(c.Context(), &pb.RangeRequest{Key: []byte("ordered")})
			if err == nil && (len(r.Kvs) != 1 || r.Kvs[0].ModRevision != revision) {
				c.Fatalf("the key is %v; it was put at revision %d", r.Kvs, revision)
			}
			return err == nil
		})
		c.Until("the replay has needed the value", func() bool { return valuesOf(c, n1).Lost == 3 })
	})
}

// Goal: a single server repairs a value that its log still has. Method: put values until the first ones are in a
// file, with no snapshot, and damage one while the server runs.
func TestServe_RepairsFromItsLog(t *testing.T) {
	testenv.Parallel(t)
	testbed.Options{Flags: []string{"--values-in-memory", "1", "--scrub-every", "1s"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		for n := 0; len(valueFiles(n1, "*.blob")) < 2; n += 8 { // the first one is complete then
			putLarge(c, n1, n, n+8)
		}
		damageValue(c, n1, 1)
		n1.MustLog(`from="the log"`)
		mustHold(c, n1, 0, 3)
	})
}

// waysToAValue returns requests that need the value of k1.
func waysToAValue(ctx context.Context) map[string]func(*grpc.ClientConn) error {
	key := []byte("k1")
	txn := func(r *pb.TxnRequest) func(*grpc.ClientConn) error {
		return func(c *grpc.ClientConn) error { _, err := pb.NewKVClient(c).Txn(ctx, r); return err }
	}
	put := func(r *pb.PutRequest) func(*grpc.ClientConn) error {
		return func(c *grpc.ClientConn) error { _, err := pb.NewKVClient(c).Put(ctx, r); return err }
	}
	equal := []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte(valueNumber(1))}}}
	return map[string]func(*grpc.ClientConn) error{
		"comparison of a write": txn(&pb.TxnRequest{Compare: equal, Success: orderBy("k1", nil).Success}),
		"comparison of a read":  txn(&pb.TxnRequest{Compare: equal}),
		"order of a range":      txn(orderBy("k0", []byte("k2"))),
		"kept value":            put(&pb.PutRequest{Key: key, IgnoreValue: true}),
		"range": func(c *grpc.ClientConn) error {
			_, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: key})
			return err
		},
		"watch": func(c *grpc.ClientConn) error {
			s, err := pb.NewWatchClient(c).Watch(ctx)
			if err == nil {
				err = s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key, StartRevision: 1}}})
			}
			for r := new(pb.WatchResponse); err == nil && len(r.Events) == 0; {
				if r, err = s.Recv(); r.GetCanceled() && r.CompactRevision > 1 {
					return errors.New(r.CancelReason)
				}
			}
			return err
		},
	}
}

// Goal: a backup of a single server saves all but a damaged value, lists that, and can be restored. The value comes
// back if its file does.
func TestBackup_LeavesOutALostValue(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		restore := damagedAlone(c)
		damageValue(c, n1, 1)
		n1.Start()
		c.Settle()
		file := filepath.Join(c.TempDir(), "backup")
		var checked bytes.Buffer
		made := mustRunAt(c, n1, "backup", file)
		run(c.Context(), []string{"backup", "--check", file}, &checked, io.Discard)
		for _, out := range []string{made, checked.String()} {
			if strings.Count(out, "the value of key") != 1 || !strings.Contains(out, `the value of key "k1"`) {
				c.Errorf("it prints\n%s", out)
			}
		}
		if code, out := runAt(c, n1, "backup", file+".db", "--format", "etcd"); code != cli.Failed || !strings.Contains(out, `key "k1"`) {
			c.Errorf("etcd's format ends with %d: %s", code, out)
		}
		n1.Stop()
		restore("values")
		n1.Start()
		c.Until("the value is found again", func() bool { got, _ := getValue(c, n1, 1); return got == valueNumber(1) })
		n1.Stop()

		n1.Wipe()
		says(c, cli.OK, `key "k1"`, "restore", file, "--name", n1.Name, "--data-dir", n1.Dir(), "--initial-advertise-peer-urls", n1.PeerAddr())
		n1.Start()
		mustHold(c, n1, 2, 3)
		_, err := kvOf(n1).Put(c.Context(), &pb.PutRequest{Key: []byte("k1"), Value: []byte(valueNumber(1)), PrevKv: true})
		if status.Code(err) != codes.DataLoss || !strings.Contains(err.Error(), "the write has succeeded") {
			c.Errorf("a put that asks for the previous value ends with %v", err)
		}
		mustHold(c, n1, 0, 3)
	})
}

// Goal: a single server loses no value to damage of the files around them, and no other key with its values. Without
// their folder it starts only when it is told to. Method: harm each kind of file.
func TestServe_NeedsOnlyTheValuesThemselves(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: unscrubbed}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		restore := damagedAlone(c)
		truncate := func(name string) error { return os.Truncate(name, 60) }
		for files, harm := range map[string]func(string) error{"*.sst": flipBytes, "MANIFEST-*": truncate, "marker.manifest.*": os.Remove} {
			restore(".")
			harmValues(c, n1, files, harm)
			n1.Start()
			mustHold(c, n1, 0, 3)
			c.Until("the damaged files are removed", func() bool { return len(valueFiles(n1, "*.aside")) == 0 })
			n1.Stop()
		}
		for files, harm := range map[string]func(string) error{"*.blob": os.Remove, "*": os.Remove, ".": os.RemoveAll} {
			restore(".")
			harmValues(c, n1, files, harm)
			if folder := filepath.Join(n1.Dir(), "values"); files != "*.blob" {
				n1.Start()
				n1.MustExitWith(cli.Failed, "an empty file named was-damaged")
				testenv.Check(c, errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(filepath.Join(folder, "was-damaged"), nil, 0o600)))
			}
			for range 2 { // the second start finds no damage but the missing values
				n1.Start()
				n1.Put("small", "1", 0)
				c.Until("the values are lost", func() bool { _, _ = getValue(c, n1, 0); return valuesOf(c, n1).Lost == 3 })
				n1.Stop()
			}
		}
	})
}

// Goal: a scrub replaces a damaged snapshot, also while nothing is written.
func TestServe_ReplacesADamagedSnapshot(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: scrubbing}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		putLarge(c, n1, 0, 3)
		awaitCheckpoint(c, n1)
		for range 2 { // the second time, no entry follows the snapshot
			found := valuesOf(c, n1).DamagedSnapshots
			c.Until("it has found the damage", func() bool {
				names, _ := filepath.Glob(filepath.Join(n1.Dir(), "*.snap"))
				name := names[len(names)-1]
				if info, err := os.Stat(name); err == nil && flipBit(name, info.Size()-30, 0) == nil { // a newer one may replace it
					c.Until("the file is replaced", func() bool { now, _ := os.Stat(name); return !os.SameFile(info, now) })
				}
				return valuesOf(c, n1).DamagedSnapshots > found
			})
		}
		n1.Kill()
		n1.Start()
		mustHold(c, n1, 0, 3)
	})
}
