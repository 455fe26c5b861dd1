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

// recoverDir recovers the directory of a member.
func recoverDir(w *cluster, name string) error {
	return veche.Recover("data", veche.Config{Test: w.Member(name), Logger: slog.New(slog.DiscardHandler)})
}

// Goal: a survivor continues with its data and larger tokens, takes new members, and does not mix
// with old ones. Method: a misses the last jobs of b and c, which return after its recovery.
func TestRecover_MakesAClusterOfASurvivor(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		ctx := t.Context()
		found(w)
		if err := recoverDir(w, "a"); !errors.Is(err, wal.ErrLocked) {
			t.Errorf("a directory in use: %v", err)
		}
		<-time.After(time.Second) // all three have joined
		w.Member("a").Crash()
		var lost veche.Term
		for range 5 {
			lost = runJob(t, w.Nodes["b"], func(veche.Term) {})
		}
		propose(t, w.Nodes["b"], "lost")
		w.CloseAll()
		if err := recoverDir(w, "a"); err != nil {
			t.Fatal(err)
		}
		for name := range w.Peers {
			w.Open(name, &register{}, veche.Config{})
		}
		if next := runJob(t, w.Nodes["a"], func(veche.Term) {}); next.Token() <= lost.Token() {
			t.Errorf("token %d follows %d", next.Token(), lost.Token())
		}
		invitation, err := w.Nodes["a"].Add(ctx, "d", "d:1")
		if err != nil {
			t.Fatal(err)
		}
		w.OpenIn("data", "d", nil, &register{}, veche.Config{Invitation: invitation})
		if old, recovered := propose(t, w.Nodes["b"], "old"), propose(t, w.Nodes["d"], "new"); old != "lost" || recovered != "x" {
			t.Errorf("the old cluster had %q, and the new one %q", old, recovered)
		}
		<-time.After(time.Second)
		if got := propose(t, w.Nodes["a"], ""); got != "new" || len(w.Nodes["a"].Members()) != 2 || !strings.Contains(w.Logs(), "another cluster") {
			t.Errorf("a has %q and the members %v, or no log names another cluster", got, w.Nodes["a"].Members())
		}
	})
}

// Goal: the new cluster has another id even if the survivor founded the old one alone. Method: the
// member that it had added returns, and must learn nothing.
func TestRecover_OfTheFounder(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		invitation, err := alone(w).Add(t.Context(), "b", "b:1")
		if err != nil {
			t.Fatal(err)
		}
		propose(t, w.OpenIn("data", "b", nil, &register{}, veche.Config{Invitation: invitation}), "x")
		<-time.After(5 * time.Second) // b votes
		w.Close("a")
		if err := recoverDir(w, "a"); err != nil {
			t.Fatal(err)
		}
		propose(t, alone(w), "y")
		<-time.After(time.Second)
		if !strings.Contains(w.Log("b").String(), "another cluster") {
			t.Error("b does not refuse a")
		}
	})
}

// Goal: a power cut leaves a member of the old cluster or a recovered one, and Recover can be
// repeated. Method: the power fails one change of the disk later each time, until Recover succeeds.
func TestRecover_SurvivesPowerCuts(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		w.CloseAll()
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
			err := recoverDir(w, "a")
			disk.Fail = nil
			disk.Crash(func(op int) bool { return (op+at)%2 == 0 })
			w.Open("a", &register{}, veche.Config{})
			if err == nil {
				break
			}
			if changes <= at {
				t.Fatal(err)
			}
			members[len(w.Nodes["a"].Members())] = true
			w.Close("a")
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
		if got := propose(t, w.Nodes["a"], "y"); got != "x" {
			t.Errorf("the state is %q", got)
		}
	})
}

// Goal: a survivor with a damaged log continues with what precedes the damage. Method: a bit of
// one command flips on its disk.
func TestRecover_OfADamagedLog(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		for _, command := range []string{"needle", "y", "z"} {
			propose(t, w.Nodes["a"], command)
		}
		w.CloseAll()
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
		if err := recoverDir(w, "a"); err != nil {
			t.Fatal(err)
		}
		w.Open("a", &register{}, veche.Config{})
		if got := propose(t, w.Nodes["a"], ""); got != "x" {
			t.Errorf("the state is %q", got)
		}
	})
}

// Goal: Recover makes no cluster of nothing.
func TestRecover_RefusesEmptyDirectories(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		if err := recoverDir(w, "a"); err == nil || !strings.Contains(err.Error(), "not the directory of a member") {
			t.Errorf("no directory: %v", err)
		}
		w.Open("a", nil, veche.Config{})
		w.Close("a")
		if err := recoverDir(w, "a"); err == nil || !strings.Contains(err.Error(), "received nothing") {
			t.Errorf("a member that never met the others: %v", err)
		}
	})
}
