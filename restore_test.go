package veche

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/raft"
	"veche/vechetest"
)

var errNoRoom = errors.New("no room for a temporary file")

// choosy is a list whose Restore fails after a number of calls.
type choosy struct {
	list
	left atomic.Int64
}

func (c *choosy) Restore(r io.Reader) error {
	if c.left.Add(-1) < 0 {
		return errNoRoom
	}
	return c.list.Restore(r)
}

const always = 1000 // calls of Restore that succeed

// restorers are members in virtual time, with the state "kept later" and a backup of "kept".
type restorers struct {
	*cluster
	lists  map[string]*choosy
	backup []byte
}

// withBackup runs f with a member for each name, whose Restore succeeds that many times.
func withBackup(t *testing.T, restores map[string]int64, f func(*testing.T, *restorers)) {
	bed.Virtual(t, strings.Join(slices.Collect(maps.Keys(restores)), " "), func(t *testing.T, c *cluster) {
		w := &restorers{cluster: c, lists: map[string]*choosy{}}
		for name, times := range restores {
			w.open(name, times)
		}
		w.propose("kept")
		var file bytes.Buffer
		if err := w.Nodes["a"].Snapshot(t.Context(), &file); err != nil {
			t.Fatal(err)
		}
		w.backup = file.Bytes()
		w.propose("later")
		f(t, w)
	})
}

// open opens a member with a new list, whose Restore succeeds that many times.
func (w *restorers) open(name string, restores int64) {
	w.lists[name] = &choosy{}
	w.lists[name].left.Store(restores)
	w.Open(name, w.lists[name], Config{Found: len(w.Peers) == 1})
}

func (w *restorers) propose(text string) {
	w.T.Helper()
	if _, err := w.Nodes["a"].Propose(w.T.Context(), []byte(text)); err != nil {
		w.T.Fatal(err)
	}
}

func (w *restorers) restore() error {
	return w.Nodes["a"].Restore(w.T.Context(), bytes.NewReader(w.backup))
}

func (w *restorers) read(name string) (state string, err error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), 5*time.Second)
	defer cancel()
	err = w.Nodes[name].Read(ctx, func() { state = strings.Join(w.lists[name].all, " ") })
	return state, err
}

// expect checks what members read.
func (w *restorers) expect(want string, names ...string) {
	w.T.Helper()
	for _, name := range names {
		if got, err := w.read(name); got != want || err != nil {
			w.T.Errorf("%s reads %q, %v; want %q", name, got, err, want)
		}
	}
}

// expectStop checks that a member serves nothing, and stops with the error of its Restore.
func (w *restorers) expectStop(name string) {
	w.T.Helper()
	n := w.Nodes[name]
	if got, err := w.read(name); err == nil {
		w.T.Fatalf("%s reads %q", name, got)
	}
	if err := n.Snapshot(w.T.Context(), io.Discard); err == nil {
		w.T.Errorf("%s makes a backup", name)
	}
	if got, err := n.Propose(w.T.Context(), []byte("probe")); err == nil {
		w.T.Errorf("a command on %s returns %v", name, got)
	}
	<-time.After(2 * doubtLife)
	if err := n.Close(w.T.Context()); !errors.Is(err, errNoRoom) {
		w.T.Errorf("%s has stopped with %v", name, err)
	}
}

// Goal: a member that cannot restore a backup serves nothing until it can. Method: one of three
// fails, is opened again and fails, and then succeeds.
func TestRestore_StopsAMemberThatFails(t *testing.T) {
	withBackup(t, map[string]int64{"a": always, "b": always, "c": 0}, func(t *testing.T, w *restorers) {
		if err := w.restore(); err != nil {
			t.Fatal(err)
		}
		w.expect("kept", "a", "b")
		w.expectStop("c")
		w.open("c", 0)
		w.expectStop("c")
		w.open("c", always)
		want, _ := w.read("a")
		w.expect(want, "c")
	})
}

// Goal: a backup that the program rejects changes nothing, not even the format of the directories.
func TestRestore_RejectedBackupChangesNothing(t *testing.T) {
	withBackup(t, map[string]int64{"a": 0, "b": 0, "c": 0}, func(t *testing.T, w *restorers) {
		if err := w.restore(); !errors.Is(err, errNoRoom) {
			t.Errorf("Restore returns %v", err)
		}
		w.open("a", 0)
		w.expect("kept later", "a", "b", "c")
		if format := w.Nodes["b"].log.Format(); format != 3 {
			t.Errorf("the format is %d", format)
		}
	})
}

// Goal: trying a backup leaves no trace, and a machine that cannot go back is not served.
// Method: the parts are proposed without the command that restores them.
func TestRestore_TrialIsUndone(t *testing.T) {
	withBackup(t, map[string]int64{"a": 3}, func(t *testing.T, w *restorers) {
		try := func() {
			if _, err := w.Nodes["a"].apply(t.Context(), backupPart(1, 0, w.backup, partTry)); err != nil {
				t.Fatal(err)
			}
		}
		try()
		w.expect("kept later", "a")
		try()
		w.expectStop("a")
		w.open("a", 0)
		w.expect("kept later probe", "a")
	})
}

// Goal: a backup that passes the trial and then stops all members can be skipped. Method: the only
// member is opened until it waits.
func TestRestore_CanBeSkipped(t *testing.T) {
	withBackup(t, map[string]int64{"a": 2}, func(t *testing.T, w *restorers) {
		err, held := w.restore(), new(HeldError)
		for starts := 0; !errors.As(err, &held); starts++ {
			if err == nil || starts == 5 {
				t.Fatalf("after %d starts: %v", starts, err)
			}
			w.open("a", 0)
			_, err = w.read("a")
		}
		<-time.After(time.Second) // it leads
		if err := w.Nodes["a"].Skip(t.Context(), uint64(held.Index)); err != nil {
			t.Fatal(err)
		}
		w.expect("kept later", "a")
	})
}

// Goal: the commands with which release a1b0932 restores a backup keep their effect, and a
// member that fails at them goes on only if the proposer has failed. Method: they are proposed here.
func TestRestore_ProposedByAnOlderRelease(t *testing.T) {
	withBackup(t, map[string]int64{"a": always, "b": always, "c": 0}, func(t *testing.T, w *restorers) {
		if _, err := w.Nodes["a"].apply(t.Context(), backupPart(1, 0, w.backup, partRestore)); err != nil {
			t.Fatal(err)
		}
		w.expect("kept", "a", "b")
		w.expectStop("c")
		w.open("c", 0)
		w.expectStop("c")
		if token := tokenOf(t, w.Nodes["a"]); token > 100 {
			t.Errorf("the token is %d, which an older member would not compute", token)
		}
	})
	withBackup(t, map[string]int64{"a": 0}, func(t *testing.T, w *restorers) {
		for _, entry := range [][]byte{backupPart(1, 0, w.backup, partRestore), {entryCommand, 'x'}, backupPart(1, 0, nil, partMore)} {
			_, _ = w.Nodes["a"].apply(t.Context(), entry)
		}
		w.open("a", 0)
		<-time.After(2 * doubtLife)
		w.expect("kept later x", "a")
	})
}

// tokenOf runs a job on n, and returns its token.
func tokenOf(t *testing.T, n *Node) (token uint64) {
	t.Helper()
	if err := n.Lead(t.Context(), func(_ context.Context, term Term) error { token = term.Token(); return nil }); err != nil {
		t.Fatal(err)
	}
	return token
}

// Goal: tokens exceed those that lost clusters gave out after the backup, even if they were
// restored from it themselves. Method: one backup, three clusters in a row, ten jobs in each.
func TestRestore_TokensExceedThoseOfLostClusters(t *testing.T) {
	withBackup(t, map[string]int64{"a": always}, func(t *testing.T, w *restorers) {
		var tokens []uint64
		for round := range 3 {
			if round > 0 {
				w.World = vechetest.New("a")
				<-time.After(time.Second)
				w.open("a", always)
				if err := w.restore(); err != nil {
					t.Fatal(err)
				}
			}
			for range 10 {
				tokens = append(tokens, tokenOf(t, w.Nodes["a"]))
			}
		}
		if !slices.IsSorted(tokens) || len(slices.Compact(slices.Clone(tokens))) != 30 {
			t.Errorf("the tokens are %v", tokens)
		}
		if format := w.Nodes["a"].log.Format(); format != int(raft.LevelFloor) {
			t.Errorf("the format is %d, so an older member could have computed other tokens", format)
		}
	})
}

// Goal: tokens and indexes leap if the clock is behind them.
func TestRaise_WithAClockThatIsBehind(t *testing.T) {
	m := machine{replicated: replicated{Token: 500, Offset: 700}}
	m.raise(10, 400)
	if m.Token != 500+leap || m.Offset != 700+leap {
		t.Errorf("the token is %d, and the offset %d", m.Token, m.Offset)
	}
}

// Goal: a restored backup ends the running job, and Lead begins the next. Method: the first job
// restores it, with its own context.
func TestRestore_EndsTheJob(t *testing.T) {
	withBackup(t, map[string]int64{"a": always, "b": always, "c": always}, func(t *testing.T, w *restorers) {
		n := w.Nodes["a"]
		var tokens []uint64
		err := n.Lead(t.Context(), func(ctx context.Context, term Term) error {
			if tokens = append(tokens, term.Token()); len(tokens) > 1 {
				return nil
			}
			if err := n.Restore(ctx, bytes.NewReader(w.backup)); err != nil || term.Valid() {
				t.Fatalf("Restore returns %v, and the term is valid: %v", err, term.Valid())
			}
			<-ctx.Done()
			return context.Cause(ctx)
		})
		if err != nil || len(tokens) != 2 || tokens[1] <= tokens[0] {
			t.Errorf("Lead returns %v after the jobs %v", err, tokens)
		}
		w.expect("kept", "a", "b", "c")
	})
}
