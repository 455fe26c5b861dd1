package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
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
func (w *town) damageValue(i, n int) {
	w.t.Helper()
	found := false
	w.harmValues(i, "*.blob", func(name string) error {
		b, err := os.ReadFile(name)
		if at := bytes.Index(b, []byte(valueNumber(n))); at >= 0 {
			found = true
			return flipBit(name, int64(at+100), 0)
		}
		return err
	})
	if !found {
		w.t.Fatalf("value %d is not on the disk of %s", n, w.Nodes[i].Name)
	}
}

func (w *town) stop(nodes ...int) {
	w.t.Helper()
	for _, i := range nodes {
		if err := w.Stop(i); err != nil {
			w.t.Fatal(err)
		}
	}
}

// valuesOf returns what a node reports about its values.
func (w *town) valuesOf(i int) api.ValuesReport {
	if r, err := view.FetchReport(w.ctx, w.Nodes[i].Client); err == nil && r.Values != nil {
		return *r.Values
	}
	return api.ValuesReport{}
}

// awaitScrub waits until a node has read all values from now on, and has repaired what it has found.
func (w *town) awaitScrub(i int) {
	w.t.Helper()
	for before, was := w.valuesOf(i), (api.ValuesReport{Faults: 1 << 60}); before.Faults != was.Faults; {
		was = before
		w.eventually("it has scrubbed its values", func() bool {
			before = w.valuesOf(i)
			return before.Scrubs >= was.Scrubs+2 && before.Damaged == 0
		})
	}
}

// get reads the key of a number from a node's own store.
func (w *town) get(i, n int) (string, error) {
	r, err := w.clients.KV[i].Range(w.ctx, &pb.RangeRequest{Key: fmt.Append(nil, "k", n), Serializable: true}, grpc.WaitForReady(true))
	if err != nil || len(r.Kvs) == 0 {
		return "", err
	}
	return string(r.Kvs[0].Value), nil
}

// mustHold waits until a node returns the values from one number up to another.
func (w *town) mustHold(i, from, to int) {
	w.t.Helper()
	for n := from; n < to; n++ {
		w.eventually(fmt.Sprint("it has value ", n), func() bool {
			got, err := w.get(i, n)
			if got != "" && got != valueNumber(n) || status.Code(err) == codes.DataLoss {
				w.t.Fatalf("%s returns %.20q for value %d: %v", w.Nodes[i].Name, got, n, err)
			}
			return got != ""
		})
	}
}

// Goal: flipped bits on one member at a time cause no wrong answer and no failed write, and in the end each member
// holds every value. Method: flip 200 bits in the files of three running servers, which clients write to and read
// from. Then read all values from each server while the others are down.
func TestServe_RepairsFlippedBits(t *testing.T) {
	testenv.Parallel(t)
	const count, rounds, flips = 40, 5, 200
	w, random := newTown(t, 3, 3, append(scrubbing, "--election-timeout", "2s-4s")...), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	w.putLarge(0, 0, count)
	w.awaitCheckpoint(0)
	var clients sync.WaitGroup
	var over atomic.Bool
	var requests atomic.Int64
	end := func() { over.Store(true); clients.Wait() }
	defer end()
	for i := range w.Nodes {
		clients.Go(func() {
			for n := i; !over.Load() && !t.Failed(); n = (n + 7) % count {
				if err := w.useValue(i, n, requests.Add(1)); err != nil {
					t.Errorf("%s, value %d: %v", w.Nodes[i].Name, n, err)
				}
				<-time.After(40 * time.Millisecond)
			}
		})
	}
	var repaired, faults uint64
	for round := range rounds {
		for left := flips / rounds; left > 0; {
			names := w.valueFiles(round%3, []string{"*.blob", "*.blob", "*"}[round%2*random.IntN(3)])
			if len(names) == 0 {
				continue // they are being replaced
			}
			name := names[random.IntN(len(names))]
			if info, err := os.Stat(name); err == nil && info.Size() > 0 && flipBit(name, random.Int64N(info.Size()), random.IntN(8)) == nil {
				left--
			}
		}
		w.awaitScrub(round % 3)
	}
	end()
	for i := range w.Nodes {
		w.mustHold(i, 0, count)
		r := w.valuesOf(i)
		if repaired, faults = repaired+r.Repaired, faults+r.Faults; r.Lost != 0 {
			t.Errorf("%s reports %+v", w.Nodes[i].Name, r)
		}
	}
	if t.Logf("%d requests, %d faults, %d values repaired", requests.Load(), faults, repaired); repaired < 10 {
		t.Error("the bits have hardly hit a value")
	}
	if out := w.must(0, "status"); !strings.Contains(out, "has found damage since its start") {
		t.Errorf("the status does not mention the damage:\n%s", out)
	}
	w.stop(0, 1, 2)
	for i := range w.Nodes {
		w.launch(i)
		w.mustHold(i, 0, count)
		w.stop(i)
	}
}

// useValue reads a value, and writes in a way that needs it. Every request must succeed at the first attempt.
func (w *town) useValue(i, n int, turn int64) error {
	key, value, kv := fmt.Append(nil, "k", n), []byte(valueNumber(n)), w.clients.KV[i]
	if got, err := w.get(i, n); err != nil || got != string(value) {
		return fmt.Errorf("a read returns %.20q, %w", got, err)
	}
	put := &pb.PutRequest{Key: []byte("small"), Value: key}
	switch turn % 16 {
	case 0:
		put = &pb.PutRequest{Key: key, IgnoreValue: true}
	case 1:
		put = &pb.PutRequest{Key: key, Value: value, PrevKv: true}
	}
	is := &pb.Compare{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: value}}
	r, err := kv.Txn(w.ctx, &pb.TxnRequest{Compare: []*pb.Compare{is}, Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}})
	if err == nil && !r.Succeeded {
		return errors.New("the value differs")
	}
	if err == nil && turn%64 == 2 {
		_, _ = kv.Compact(w.ctx, &pb.CompactionRequest{Revision: r.Header.Revision - 20}) // another client may be ahead
	}
	return err
}

// withoutTheLastCopy returns three servers with the values 0 to 2. Value 1 is intact only on the third, which is down.
func withoutTheLastCopy(t *testing.T, flags []string) *town {
	w := newTown(t, 3, 3, flags...)
	w.putLarge(0, 0, 3)
	for i := range 3 {
		w.awaitCheckpoint(i)
	}
	w.stop(0, 1, 2)
	for i := range 2 {
		w.damageValue(i, 1)
		w.launch(i)
	}
	return w
}

// Goal: a value whose last copy is on a member that is down is not lost. Method: damage it on two members, and start the third later.
func TestServe_WaitsForTheLastCopy(t *testing.T) {
	testenv.Parallel(t)
	w := withoutTheLastCopy(t, unscrubbed)
	agree(t, w, 2)
	if _, err := w.get(0, 1); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "is damaged on this member") {
		t.Fatalf("the read ends with %v", err)
	}
	w.says(0, "they may have the last copy")
	w.put(1, "others")
	if _, out := w.veche(0, "status"); !strings.Contains(out, "start or upgrade n3") || w.valuesOf(0).Lost != 0 {
		t.Errorf("the status is\n%s", out)
	}
	w.eventually("both wait for it", func() bool { return w.valuesOf(1).Awaited == "n3" })
	for _, args := range [][]string{{"member", "remove", "n3"}, {"member", "replace", "n3", "--detach"}} {
		if code, out := w.veche(0, args...); code == cli.OK || !strings.Contains(out, "n3 may have the last copy") {
			t.Fatalf("%v ends with %d: %s", args, code, out)
		}
	}
	w.launch(2)
	for i := range 3 {
		w.mustHold(i, 0, 3)
	}
}

// Goal: the last copy counts although it belongs to an older version. Method: while the third member is down, keep
// the value in a put, compact the history, cut the logs, and damage the value on the others.
func TestServe_TakesTheLastCopyFromAnOlderVersion(t *testing.T) {
	testenv.Parallel(t)
	w := newTown(t, 3, 3, unscrubbed...)
	w.putLarge(0, 0, 3)
	w.awaitCheckpoint(2)
	w.stop(2)
	w.eventually("the value is kept, and the old version compacted", func() bool {
		r, err := w.clients.KV[0].Put(w.ctx, &pb.PutRequest{Key: []byte("k1"), IgnoreValue: true})
		if err == nil {
			_, err = w.clients.KV[0].Compact(w.ctx, &pb.CompactionRequest{Revision: r.Header.Revision})
		}
		return err == nil
	})
	w.putLarge(0, 3, 80) // more than a log holds
	for i := range 2 {
		w.awaitCheckpoint(i)
	}
	w.stop(0, 1)
	for i := range 2 {
		w.damageValue(i, 1)
		w.launch(i)
	}
	w.launch(2)
	w.says(2, "loads the snapshot")
	w.until("it has caught up", func(v []view.Member) bool { return view.AllFollow(v) && v[2].Applied >= v[0].Commit })
	for i := range 3 {
		w.mustHold(i, 0, 3)
	}
	if w.said(2, "damaged or missing") {
		t.Error("the member with the last copy reports damage on its own disk")
	}
}

// Goal: a member that replays an entry without the value that it needs takes the state of another, also if the majority
// needs it. Method: it is down while a value is compared by order. Then that is damaged on the only other one that runs.
func TestServe_PassesAnEntryWhoseValueIsGone(t *testing.T) {
	testenv.Parallel(t)
	w := newTown(t, 3, 3, "--values-in-memory", "1", "--snapshot-bytes", "256KiB")
	w.putLarge(0, 0, 3)
	for i := range 3 {
		w.awaitCheckpoint(i)
	}
	w.stop(2)
	w.damageValue(2, 1)
	agree(t, w, 2)
	w.eventually("the value is compared", func() bool {
		r, _ := w.clients.KV[0].Txn(w.ctx, orderBy("k1", nil))
		return r.GetSucceeded()
	})
	w.awaitCheckpoint(0)
	w.stop(0, 1)
	w.damageValue(0, 1)
	w.launch(0)
	w.launch(2)
	w.put(0, "later")
	w.eventually("it has caught up", func() bool {
		r, _ := w.clients.KV[2].Range(w.ctx, &pb.RangeRequest{Key: []byte("later"), RangeEnd: []byte("p"), CountOnly: true})
		return r.GetCount() == 2
	})
	if !w.said(2, "cannot be repaired until another member answers") {
		t.Errorf("it has not waited for the value:\n%s", w.Log(2))
	}
	w.launch(1)
	w.mustHold(2, 0, 3)
}

// Goal: the last copy can be given up, and its files bring the value back, as docs/damage.md says. Method: remove its
// member by force, and copy that member's blob files to another one.
func TestServe_LosesAValueWithItsLastMember(t *testing.T) {
	testenv.Parallel(t)
	w := withoutTheLastCopy(t, scrubbing)
	w.eventually("both wait for it", func() bool { return w.valuesOf(0).Awaited+w.valuesOf(1).Awaited == "n3n3" })
	w.must(0, "member", "remove", "n3", "--force")
	w.eventually("the status reports the loss", func() bool {
		code, out := w.veche(0, "status")
		return code == statusDegraded && strings.Contains(out, "values are lost") && strings.Contains(out, "2 of 2")
	})
	w.stop(0)
	for _, name := range w.valueFiles(2, "*.blob") {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(w.Nodes[0].Dir, "values", strings.TrimSuffix(filepath.Base(name), ".blob")+".aside"), b)
	}
	w.launch(0)
	w.eventually("the other member has the value again", func() bool { got, _ := w.get(1, 1); return got == valueNumber(1) })
	w.eventually("the copied files are removed", func() bool { return len(w.valueFiles(0, "*.aside")) == 0 })
	w.mustHold(0, 0, 3)
}

// Goal: a member without its folder of values fetches them all. Method: follow docs/damage.md, and then read
// from that member alone.
func TestServe_FetchesALostFolder(t *testing.T) {
	testenv.Parallel(t)
	const count = 20
	w := newTown(t, 3, 3, unscrubbed...)
	w.putLarge(0, 0, count)
	w.awaitCheckpoint(2)
	w.stop(2)
	w.harmValues(2, "*", os.Remove)
	writeFile(t, filepath.Join(w.Nodes[2].Dir, "values", "was-damaged"), nil)
	w.launch(2)
	w.eventually("it has fetched them without a reader", func() bool { return w.valuesOf(2).Repaired >= count })
	w.stop(0, 1)
	w.mustHold(2, 0, count)
}

// orderBy returns a transaction that puts a key if the values from key to end are greater than a blank.
func orderBy(key string, end []byte) *pb.TxnRequest {
	greater := &pb.Compare{Key: []byte(key), RangeEnd: end, Target: pb.Compare_VALUE, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Value{Value: []byte(" ")}}
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("ordered")}}}
	return &pb.TxnRequest{Compare: []*pb.Compare{greater}, Success: []*pb.RequestOp{put}}
}

// damagedAlone returns a stopped single server with the values 0 to 2, and a function that puts a part of its
// directory back.
func damagedAlone(t *testing.T) (*town, func(part string)) {
	w := newTown(t, 1, 1, unscrubbed...)
	w.putLarge(0, 0, 3)
	w.awaitCheckpoint(0)
	dir, whole := w.Nodes[0].Dir, t.TempDir()
	if err := errors.Join(w.Stop(0), os.CopyFS(whole, os.DirFS(dir))); err != nil {
		t.Fatal(err)
	}
	return w, func(part string) {
		to := filepath.Join(dir, part)
		if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(filepath.Join(whole, part)))); err != nil {
			t.Fatal(err)
		}
	}
}

// Goal: however a client reaches a damaged value of a single server, it learns the key, and all else goes on.
// Method: a real server, restarted repeatedly on a copy of its directory.
func TestServe_NamesALostValue(t *testing.T) {
	testenv.Parallel(t)
	w, restore := damagedAlone(t)
	for name, reach := range w.waysToAValue() {
		restore(".")
		w.damageValue(0, 1)
		w.launch(0)
		w.until("it leads", view.AllFollow)
		conn, err := cli.Dial(w.ctx, w.Nodes[0].Client)
		if err != nil {
			t.Fatal(err)
		}
		w.eventually(name+" names the key", func() bool { // the entry of a range is skipped, and a busy machine is late
			if err = reach(conn); err == nil {
				t.Fatalf("%s succeeds", name)
			}
			return strings.Contains(err.Error(), `the value of key "k1"`)
		})
		conn.Close()
		if skipped := w.said(0, "the cluster skips the entry"); name == "order of a range" && !skipped {
			t.Errorf("%s: no entry was skipped", name)
		}
		w.mustHold(0, 2, 3)
		w.putLarge(0, 1, 2)
		w.mustHold(0, 0, 2)
		w.stop(0)
	}
}

// Goal: a write that was acknowledged keeps its result, although the value that it has compared by order is lost
// before it is applied again. Method: kill a single server, and remove the folder of its values.
func TestServe_ReplaysAComparisonWithoutItsValue(t *testing.T) {
	testenv.Parallel(t)
	w, _ := damagedAlone(t)
	w.launch(0)
	var revision int64
	for _, txn := range []*pb.TxnRequest{orderBy("k1", nil), orderBy("k0", []byte("k3"))} {
		w.eventually("the value is compared", func() bool {
			r, _ := w.clients.KV[0].Txn(w.ctx, txn)
			revision = r.GetHeader().GetRevision()
			return r.GetSucceeded()
		})
	}
	w.Kill(0)
	w.harmValues(0, "*", os.Remove)
	writeFile(t, filepath.Join(w.Nodes[0].Dir, "values", "was-damaged"), nil)
	w.launch(0)
	w.eventually("the writes are there", func() bool {
		r, err := w.clients.KV[0].Range(w.ctx, &pb.RangeRequest{Key: []byte("ordered")})
		if err == nil && (len(r.Kvs) != 1 || r.Kvs[0].ModRevision != revision) {
			t.Fatalf("the key is %v; it was put at revision %d", r.Kvs, revision)
		}
		return err == nil
	})
	w.eventually("the replay has needed the value", func() bool { return w.valuesOf(0).Lost == 3 })
}

// Goal: a single server repairs a value that its log still has. Method: put values until the first ones are in a
// file, with no snapshot, and damage one while the server runs.
func TestServe_RepairsFromItsLog(t *testing.T) {
	testenv.Parallel(t)
	w := idleTown(t, 1, 1, "--values-in-memory", "1", "--scrub-every", "1s")
	w.Opts.Starter = []string{"env", "GOMEMLIMIT=512MiB"} // so that Pebble's buffers are small
	w.launch(0)
	for n := 0; len(w.valueFiles(0, "*.blob")) < 2; n += 8 { // the first one is complete then
		w.putLarge(0, n, n+8)
	}
	w.damageValue(0, 1)
	w.says(0, `from="the log"`)
	w.mustHold(0, 0, 3)
}

// waysToAValue returns requests that need the value of k1.
func (w *town) waysToAValue() map[string]func(*grpc.ClientConn) error {
	key := []byte("k1")
	txn := func(r *pb.TxnRequest) func(*grpc.ClientConn) error {
		return func(c *grpc.ClientConn) error { _, err := pb.NewKVClient(c).Txn(w.ctx, r); return err }
	}
	put := func(r *pb.PutRequest) func(*grpc.ClientConn) error {
		return func(c *grpc.ClientConn) error { _, err := pb.NewKVClient(c).Put(w.ctx, r); return err }
	}
	equal := []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte(valueNumber(1))}}}
	return map[string]func(*grpc.ClientConn) error{
		"comparison of a write": txn(&pb.TxnRequest{Compare: equal, Success: orderBy("k1", nil).Success}),
		"comparison of a read":  txn(&pb.TxnRequest{Compare: equal}),
		"order of a range":      txn(orderBy("k0", []byte("k2"))),
		"kept value":            put(&pb.PutRequest{Key: key, IgnoreValue: true}),
		"range": func(c *grpc.ClientConn) error {
			_, err := pb.NewKVClient(c).Range(w.ctx, &pb.RangeRequest{Key: key})
			return err
		},
		"watch": func(c *grpc.ClientConn) error {
			s, err := pb.NewWatchClient(c).Watch(w.ctx)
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
	testenv.Parallel(t)
	w, restore := damagedAlone(t)
	w.damageValue(0, 1)
	w.launch(0)
	w.until("it leads", view.AllFollow)
	file := filepath.Join(t.TempDir(), "backup")
	var checked bytes.Buffer
	made := w.must(0, "backup", file)
	run(w.ctx, []string{"backup", "--check", file}, &checked, io.Discard)
	for _, out := range []string{made, checked.String()} {
		if strings.Count(out, "the value of key") != 1 || !strings.Contains(out, `the value of key "k1"`) {
			t.Errorf("it prints\n%s", out)
		}
	}
	if code, out := w.veche(0, "backup", file+".db", "--format", "etcd"); code != cli.Failed || !strings.Contains(out, `key "k1"`) {
		t.Errorf("etcd's format ends with %d: %s", code, out)
	}
	w.stop(0)
	restore("values")
	w.launch(0)
	w.eventually("the value is found again", func() bool { got, _ := w.get(0, 1); return got == valueNumber(1) })
	w.stop(0)

	w.empty(0)
	var out bytes.Buffer
	if code := run(w.ctx, []string{"restore", file, "--name", w.Nodes[0].Name, "--data-dir", w.Nodes[0].Dir, "--initial-advertise-peer-urls", w.Nodes[0].Peer}, &out, &out); code != cli.OK ||
		!strings.Contains(out.String(), `key "k1"`) {
		t.Fatalf("the restore ends with %d: %s", code, &out)
	}
	w.launch(0)
	w.mustHold(0, 2, 3)
	_, err := w.clients.KV[0].Put(w.ctx, &pb.PutRequest{Key: []byte("k1"), Value: []byte(valueNumber(1)), PrevKv: true})
	if status.Code(err) != codes.DataLoss || !strings.Contains(err.Error(), "the write has succeeded") {
		t.Errorf("a put that asks for the previous value ends with %v", err)
	}
	w.mustHold(0, 0, 3)
}

// Goal: a single server loses no value to damage of the files around them, and no other key with its values. Without
// their folder it starts only when it is told to. Method: harm each kind of file.
func TestServe_NeedsOnlyTheValuesThemselves(t *testing.T) {
	testenv.Parallel(t)
	w, restore := damagedAlone(t)
	truncate := func(name string) error { return os.Truncate(name, 60) }
	for files, harm := range map[string]func(string) error{"*.sst": flipBytes, "MANIFEST-*": truncate, "marker.manifest.*": os.Remove} {
		restore(".")
		w.harmValues(0, files, harm)
		w.launch(0)
		w.mustHold(0, 0, 3)
		w.eventually("the damaged files are removed", func() bool { return len(w.valueFiles(0, "*.aside")) == 0 })
		w.stop(0)
	}
	for files, harm := range map[string]func(string) error{"*.blob": os.Remove, "*": os.Remove, ".": os.RemoveAll} {
		restore(".")
		w.harmValues(0, files, harm)
		if folder := filepath.Join(w.Nodes[0].Dir, "values"); files != "*.blob" {
			w.launch(0)
			code, _ := w.ended(0)
			if log := w.Log(0); code != cli.Failed || !strings.Contains(log[strings.LastIndex(log, "veche: "):], "an empty file named was-damaged") {
				t.Fatalf("without %s it ends with %d:\n%s", files, code, log)
			}
			if err := errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(filepath.Join(folder, "was-damaged"), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // the second start finds no damage but the missing values
			w.launch(0)
			w.put(0, "small")
			w.eventually("the values are lost", func() bool { _, _ = w.get(0, 0); return w.valuesOf(0).Lost == 3 })
			w.stop(0)
		}
	}
}

// Goal: a scrub replaces a damaged snapshot, also while nothing is written.
func TestServe_ReplacesADamagedSnapshot(t *testing.T) {
	testenv.Parallel(t)
	w := newTown(t, 1, 1, scrubbing...)
	w.putLarge(0, 0, 3)
	w.awaitCheckpoint(0)
	for range 2 { // the second time, no entry follows the snapshot
		found := w.valuesOf(0).DamagedSnapshots
		w.eventually("it has found the damage", func() bool {
			names, _ := filepath.Glob(filepath.Join(w.Nodes[0].Dir, "*.snap"))
			name := names[len(names)-1]
			if info, err := os.Stat(name); err == nil && flipBit(name, info.Size()-30, 0) == nil { // a newer one may replace it
				w.eventually("the file is replaced", func() bool { now, _ := os.Stat(name); return !os.SameFile(info, now) })
			}
			return w.valuesOf(0).DamagedSnapshots > found
		})
	}
	w.Kill(0)
	w.launch(0)
	w.mustHold(0, 0, 3)
}
