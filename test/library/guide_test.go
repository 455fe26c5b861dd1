package library

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testenv"
)

// load submits commands of up to 32 KiB in order. After an error, it ends with the current thousand.
func load(ctx context.Context, n *veche.Node, commands [][]byte) (err error) {
	for part := range slices.Chunk(commands, 1000) {
		results := make(chan error, len(part))
		for _, command := range part {
			n.Submit(ctx, command, func(_ any, err error) { results <- err })
		}
		for range part {
			err = cmp.Or(err, <-results)
		}
		if err != nil {
			break
		}
	}
	return err
}

// add adds a member, and waits until it votes. You can repeat it after any error.
// start must open the new member on its machine, with Config.Invitation.
func add(ctx context.Context, n *veche.Node, name, address string, start func(invitation string)) error {
	invitation, err := n.Add(ctx, name, address)
	if err != nil {
		return err
	}
	for start(invitation); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for _, m := range n.Status().Members {
			if m.Name == name && m.Voter {
				return nil
			}
		}
	}
	return ctx.Err()
}

// replace replaces a member that has lost its directory. After an error, call it again only if Status
// still lists the old member, and otherwise call add.
func replace(ctx context.Context, n *veche.Node, name, address string, start func(invitation string)) error {
	if err := n.Remove(ctx, name); err != nil {
		return err
	}
	return add(ctx, n, name, address, start)
}

// survive opens a closed member as a cluster of one. Only an operator may decide that.
func survive(dir, name string, sm veche.StateMachine, cfg veche.Config) (*veche.Node, error) {
	if err := veche.Recover(dir, cfg); err != nil {
		return nil, err
	}
	return veche.Open(dir, name, nil, sm, cfg)
}

// Goal: the guide shows the functions above.
func TestGuide_ShowsTheTestedCode(t *testing.T) {
	source, err := os.ReadFile("guide_test.go")
	testenv.Check(t, err)
	for _, code := range testenv.CodeBlocks(t, "../../docs/library/guide.md", "go", 5)[2:4] {
		if !strings.Contains(string(source), code) {
			t.Errorf("docs/library/guide.md shows code that is not tested:\n%s", code)
		}
	}
}

// Goal: the guide's code imports more commands than can be under way, and reports a refusal.
func TestGuide_Imports(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		testenv.Check(t, load(t.Context(), w.Nodes["b"], append(make([][]byte, 20_000), []byte("last"))))
		if got := propose(t, w.Nodes["c"], ""); got != "last" {
			t.Errorf("the value is %q", got)
		}
		refused(t, load(t.Context(), w.Nodes["b"], [][]byte{make([]byte, 5<<20), nil}), "too large")
	})
}

// Goal: the guide's code grows, repairs and recovers a cluster, which keeps its data.
func TestGuide_ChangesMembers(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		ctx := within(t, time.Minute)
		starts := func(name string) func(string) {
			return func(text string) { w.OpenIn("new", name, w.Peers, &register{}, veche.Config{Invitation: text}) }
		}
		if add(within(t, 5*time.Second), w.Nodes["a"], "d", "d:1", func(string) {}) == nil {
			t.Fatal("a member votes that has never started")
		}
		for range 2 {
			testenv.Check(t, add(ctx, w.Nodes["b"], "d", "d:1", starts("d")))
		}
		w.Close("c")
		testenv.Check(t, replace(ctx, w.Nodes["d"], "c", "c:1", starts("c")))
		w.CloseAll()
		d, err := survive("new", "d", &register{}, veche.Config{Test: w.Member("d")})
		testenv.Check(t, err)
		w.Nodes["d"] = d
		testenv.Check(t, add(ctx, d, "a", "a:1", starts("a")))
		if got := propose(t, w.Nodes["a"], ""); got != "x" || len(d.Members()) != 2 {
			t.Errorf("the value is %q, and the members are %v", got, d.Members())
		}
	})
}
