package library

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"veche"
	"veche/wal"
)

// A survivor is recovered while it is closed, and then opened as before. Here it was alone
// anyway; the others would now be added again with Node.Add.
func ExampleRecover() {
	dir, err := os.MkdirTemp("", "veche-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	ctx, peers := context.Background(), map[string]string{"a": "127.0.0.1:0"}
	quiet := slog.New(slog.DiscardHandler)
	n, err := veche.Open(dir, "a", peers, &register{}, veche.Config{Found: true, Logger: quiet})
	if err != nil {
		panic(err)
	}
	if _, err := n.Propose(ctx, []byte("kept")); err != nil {
		panic(err)
	}
	n.Close(ctx)

	if err := veche.Recover(dir, veche.Config{Logger: quiet}); err != nil {
		panic(err)
	}

	r := &register{}
	if n, err = veche.Open(dir, "a", peers, r, veche.Config{Logger: quiet}); err != nil {
		panic(err)
	}
	defer n.Close(ctx)
	err = n.Read(ctx, func() { fmt.Println(r.value) })
	fmt.Println(len(n.Members()), err)
	// Output:
	// kept
	// 1 <nil>
}

// recover recovers the directory of a member.
func (w *trio) recover(name string) error {
	return veche.Recover("data", veche.Config{Test: w.Member(name), Logger: slog.New(slog.DiscardHandler)})
}

// Goal: a survivor continues with its data and larger tokens, takes new members, and does not mix
// with old ones. Method: a misses the last jobs of b and c, which return after its recovery.
func TestRecover_MakesAClusterOfASurvivor(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		ctx := t.Context()
		w.all(t)
		if err := w.recover("a"); !errors.Is(err, wal.ErrLocked) {
			t.Errorf("a directory in use: %v", err)
		}
		<-time.After(time.Second) // all three have joined
		w.Member("a").Crash()
		var lost veche.Term
		for range 5 {
			lost = runJob(t, w.n["b"], func(veche.Term) {})
		}
		propose(t, w.n["b"], "lost")
		for _, n := range w.n {
			_ = n.Close(ctx)
		}
		if err := w.recover("a"); err != nil {
			t.Fatal(err)
		}
		for name := range w.Peers() {
			w.open(t, name, w.Peers(), &register{})
		}
		if next := runJob(t, w.n["a"], func(veche.Term) {}); next.Token() <= lost.Token() {
			t.Errorf("token %d follows %d", next.Token(), lost.Token())
		}
		invitation, err := w.n["a"].Add(ctx, "d", "d:1")
		if err != nil {
			t.Fatal(err)
		}
		w.openWith(t, "data", "d", nil, &register{}, veche.Config{Invitation: invitation})
		if old, recovered := propose(t, w.n["b"], "old"), propose(t, w.n["d"], "new"); old != "lost" || recovered != "x" {
			t.Errorf("the old cluster had %q, and the new one %q", old, recovered)
		}
		<-time.After(time.Second)
		if got := propose(t, w.n["a"], ""); got != "new" || len(w.n["a"].Members()) != 2 || !strings.Contains(w.log.String(), "another cluster") {
			t.Errorf("a has %q and the members %v; the log:\n%s", got, w.n["a"].Members(), &w.log)
		}
	})
}

// Goal: the new cluster has another id even if the survivor founded the old one alone. Method: the
// member that it had added returns, and must learn nothing.
func TestRecover_OfTheFounder(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		invitation, err := w.alone(t).Add(t.Context(), "b", "b:1")
		if err != nil {
			t.Fatal(err)
		}
		propose(t, w.openWith(t, "data", "b", nil, &register{}, veche.Config{Invitation: invitation}), "x")
		<-time.After(5 * time.Second) // b votes
		_ = w.n["a"].Close(t.Context())
		if err := w.recover("a"); err != nil {
			t.Fatal(err)
		}
		propose(t, w.alone(t), "y")
		<-time.After(time.Second)
		if !strings.Contains(w.log.String(), "another cluster") {
			t.Errorf("b does not refuse a:\n%s", &w.log)
		}
	})
}

// Goal: a power cut leaves a member of the old cluster or a recovered one, and Recover can be
// repeated. Method: the power fails one change of the disk later each time, until Recover succeeds.
func TestRecover_SurvivesPowerCuts(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		for _, n := range w.n {
			_ = n.Close(t.Context())
		}
		disk, members := w.Member("a").Disk().(*wal.MemFS), map[int]bool{}
		for at, format := 0, 3; ; at++ {
			changes := 0
			disk.Fail = func(op wal.Op, _ string, _ int64) error {
				if op == wal.OpSync || op == wal.OpSyncDir || op == wal.OpRename {
					changes++
				}
				if changes > at {
					return wal.ErrCrashed
				}
				return nil
			}
			err := w.recover("a")
			disk.Fail = nil
			disk.Crash(func(op int) bool { return (op+at)%2 == 0 })
			w.open(t, "a", w.Peers(), &register{})
			if err == nil {
				break
			}
			if changes <= at {
				t.Fatal(err)
			}
			members[len(w.n["a"].Members())] = true
			_ = w.n["a"].Close(t.Context())
			log, err := wal.Read(disk, "data")
			if err != nil {
				t.Fatal(err)
			}
			if log.Format() > format { // the next attempts need fewer changes
				at, format = 0, log.Format()
			}
			_ = log.Close()
		}
		if len(members) != 2 || !members[1] || !members[3] {
			t.Errorf("the numbers of members after a power cut were %v", members)
		}
		if got := propose(t, w.n["a"], "y"); got != "x" {
			t.Errorf("the state is %q", got)
		}
	})
}

// Goal: a survivor with a damaged log continues with what precedes the damage. Method: a bit of
// one command flips on its disk.
func TestRecover_OfADamagedLog(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		for _, command := range []string{"needle", "y", "z"} {
			propose(t, w.n["a"], command)
		}
		for _, n := range w.n {
			_ = n.Close(t.Context())
		}
		disk := w.Member("a").Disk().(*wal.MemFS)
		names, _ := disk.List("data")
		for _, name := range names {
			f, err := disk.Open("data/" + name)
			if err != nil {
				t.Fatal(err)
			}
			head := make([]byte, 1<<16)
			_, _ = f.ReadAt(head, 0) // most files are shorter
			if at := bytes.Index(head, []byte("needle")); at >= 0 {
				disk.Rot("data/"+name, int64(at), 1)
			}
		}
		if err := w.recover("a"); err != nil {
			t.Fatal(err)
		}
		w.open(t, "a", w.Peers(), &register{})
		if got := propose(t, w.n["a"], ""); got != "x" {
			t.Errorf("the state is %q", got)
		}
	})
}

// Goal: Recover makes no cluster of nothing.
func TestRecover_RefusesEmptyDirectories(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		if err := w.recover("a"); err == nil || !strings.Contains(err.Error(), "not the directory of a member") {
			t.Errorf("no directory: %v", err)
		}
		w.open(t, "a", w.Peers(), nil)
		_ = w.n["a"].Close(t.Context())
		if err := w.recover("a"); err == nil || !strings.Contains(err.Error(), "received nothing") {
			t.Errorf("a member that never met the others: %v", err)
		}
	})
}
