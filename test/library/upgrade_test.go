package library

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testenv"
)

// oldRegister is the version of a register that does not know the command "new".
type oldRegister struct{ register }

func (r *oldRegister) Apply(e veche.Entry) (any, error) {
	if string(e.Data) == "new" {
		return nil, fmt.Errorf("version 2: %w", veche.ErrUpgrade)
	}
	return r.register.Apply(e)
}

// Goal: a member that cannot apply a command stops before it at each start, and has it once it is upgraded.
// Method: the old program starts more often than one that crashes could.
func TestErrUpgrade_StopsUntilTheUpgrade(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		old := &oldRegister{}
		c := w.Open("c", old, veche.Config{})
		if _, err := c.Propose(within(t, time.Minute), []byte("new")); !errors.Is(err, veche.ErrUnknown) {
			t.Errorf("the proposer gets %v", err)
		}
		for range 6 {
			<-time.After(2 * time.Second)
			if err := c.Close(t.Context()); !errors.Is(err, veche.ErrUpgrade) || old.value != "x" {
				t.Fatalf("the old member has %q, and has stopped with %v", old.value, err)
			}
			old = &oldRegister{}
			c = w.Open("c", old, veche.Config{})
		}
		if got := propose(t, w.Open("c", &register{}, veche.Config{}), "y"); got != "new" {
			t.Errorf("the upgraded member had %q", got)
		}
	})
}

// loose is a machine whose results, errors and snapshots differ between the members in their bytes.
type loose struct{ register }

func (*loose) Digest() uint64 { return rand.Uint64() }

func (*loose) Apply(e veche.Entry) (any, error) {
	if len(e.Data) == 0 {
		return nil, fmt.Errorf("request %d is malformed", rand.Int())
	}
	return rand.Int(), nil
}

func (*loose) Snapshot() func(io.Writer) error {
	return func(w io.Writer) error { _, err := fmt.Fprint(w, rand.Int()); return err }
}

// Goal: only ErrUpgrade says that programs differ. Neither other errors nor other bytes stop a member.
func TestErrUpgrade_IsNeverGuessed(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		for _, name := range []string{"a", "b", "c", "a"} {
			n := w.Open(name, &loose{}, veche.Config{})
			_, err := n.Propose(t.Context(), nil)
			refused(t, err, "malformed")
			_, err = n.Propose(t.Context(), make([]byte, 1<<20)) // enough for a snapshot
			testenv.Check(t, err)
			<-time.After(5 * time.Second)
		}
		for name, n := range w.Nodes {
			if problem := n.Status().Problem; problem != "" {
				t.Errorf("%s: %s", name, problem)
			}
		}
	})
}
