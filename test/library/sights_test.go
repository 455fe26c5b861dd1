//go:build system

package library

import (
	"encoding/json"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// sight is what a member tells of its terms: that one was valid at some moment from From to
// To, or that a job of it ran from then to then. Times are nanoseconds of the machine's clock.
type sight struct {
	Name     string
	Token    uint64
	Job      bool
	From, To int64
}

// sights collects what members tell. They share one pipe, which keeps each short line whole.
type sights struct {
	t       testing.TB
	out     *os.File // the members' standard output
	reading sync.WaitGroup

	mu     sync.Mutex // guards: all below
	all    []sight
	latest sight // of a valid term
}

func newSights(t testing.TB) *sights {
	r, w, err := os.Pipe()
	testenv.Check(t, err)
	seen := &sights{t: t, out: w}
	t.Cleanup(func() { seen.end() })
	seen.reading.Go(func() {
		defer r.Close()
		for in := json.NewDecoder(r); in.More(); {
			var s sight
			testenv.Must(in.Decode(&s))
			seen.mu.Lock()
			if seen.all = append(seen.all, s); !s.Job && s.Token > seen.latest.Token {
				seen.latest = s
			}
			seen.mu.Unlock()
		}
	})
	return seen
}

// watchMembers runs a, b and c with some settings. If attributes is not nil, each of their processes has them.
func watchMembers(c *testbed.Cluster, s memberSettings, attributes *syscall.SysProcAttr) (map[string]*testbed.Member, *sights) {
	members, seen := map[string]*testbed.Member{}, newSights(c)
	s.Peers = map[string]string{}
	for _, name := range []string{"a", "b", "c"} {
		members[name] = c.Add(name)
		s.Peers[name] = members[name].PeerAddr()
	}
	for _, m := range c.Members {
		s.Name, s.Dir, s.Listen = m.Name, m.Dir(), m.ListenPeerAddr()
		m.Env = []string{s.variable()}
		m.Prepare = func(cmd *exec.Cmd) { cmd.Stdout, cmd.SysProcAttr = seen.out, attributes }
		m.Exec(m.Program)
	}
	return members, seen
}

// next waits for a valid term after that with a token.
func (s *sights) next(after uint64) (latest sight) {
	s.t.Helper()
	if !testenv.Await(time.Minute, time.Millisecond, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		latest = s.latest
		return latest.Token > after
	}) {
		s.t.Fatalf("no member leads after token %d", after)
	}
	return latest
}

// end returns all sights, once all members have ended.
func (s *sights) end() []sight {
	s.out.Close()
	s.reading.Wait()
	return s.all
}

// compareSights fails if two terms were valid at one instant, or if a job overlapped a later
// one, unless its process was suspended meanwhile.
func compareSights(t testing.TB, all []sight, suspended map[uint64]bool) {
	t.Helper()
	first := map[uint64]int64{} // when a term was valid at the latest for the first time
	for _, s := range all {
		if at, seen := first[s.Token]; !s.Job && (!seen || s.To < at) {
			first[s.Token] = s.To
		}
	}
	for _, s := range all {
		for later, at := range first {
			switch {
			case later <= s.Token:
			case !s.Job && s.From > at:
				t.Errorf("term %d of %s was valid %v after term %d was", s.Token, s.Name, time.Duration(s.From-at), later)
			case s.Job && s.To > at && !suspended[s.Token]:
				t.Errorf("the job of term %d at %s ended %v after that of term %d began", s.Token, s.Name, time.Duration(s.To-at), later)
			}
		}
	}
}
