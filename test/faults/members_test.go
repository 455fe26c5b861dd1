//go:build faults && linux

package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"veche/internal/consensus/progress"
	"veche/internal/daemon/server"
)

// smallLog makes a log that is cut while a scenario plays, so that who joins
// needs a snapshot.
var smallLog = []string{"--snapshot-bytes", "1MiB", "--max-log-bytes", "2MiB"}

const (
	loadValue  = 64 << 10        // of the writes that make the log grow
	loadKeys   = 256             // and so the store has 16 MiB
	commandMax = 2 * time.Minute // it only ends a hang; a replacement may need several snapshots
)

// veche runs the program on the clients' machine, and gives the exit code and
// all that it said.
func (s *stage) veche(args ...string) (int, string) {
	ctx, cancel := context.WithTimeout(context.Background(), commandMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary, args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := s.fleet.clients.start(cmd); err != nil {
		return -1, err.Error()
	}
	err := cmd.Wait()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		return exit.ExitCode(), out.String()
	case err != nil:
		return -1, err.Error()
	}
	return 0, out.String()
}

// change is veche for the removal of a member, or another change. It asks again while the leader
// refuses: those that stay must have answered for some seconds. An attempt without an answer may
// have succeeded.
func (s *stage) change(args ...string) (code int, said string) {
	begun := false
	_ = await("the change is taken", settleMax, func() bool {
		code, said = s.veche(args...)
		if begun && strings.Contains(said, "no member is called") {
			code = 0
		}
		begun = begun || strings.Contains(said, "may still succeed")
		return code == 0 || !begun && !strings.Contains(said, "nothing was changed")
	})
	return code, said
}

// notHandedOver matches a transfer that has missed its deadline, or that the verdict has refused.
var notHandedOver = regexp.MustCompile("still leads| is stuck: | is behind: |" + progress.BlockedText)

// transfer runs veche transfer, and asks again while a lost vote or a slow member prevents it.
func (s *stage) transfer(args ...string) error {
	var code int
	var said string
	if err := await("another member leads", settleMax, func() bool {
		code, said = s.veche(append([]string{"transfer"}, args...)...)
		return code == 0 || !notHandedOver.MatchString(said)
	}); err != nil || code != 0 {
		return fmt.Errorf("veche transfer ended with %d: %s", code, said)
	}
	return nil
}

// endpoints are the client addresses of some members.
func (s *stage) endpoints(members ...int) string {
	var all []string
	for _, i := range members {
		all = append(all, s.nodes[i].at(2379))
	}
	return strings.Join(all, ",")
}

// load makes the log grow until the leader has cut it, and goes on with it
// until the end is called.
func (s *stage) load(leader int, members []int) (end func(), err error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	value := strings.Repeat("load", loadValue/4)
	go func() {
		defer close(done)
		for n := 0; rest(ctx, pace); n++ {
			s.clients.put(members[n%len(members)], fmt.Sprintf("load/%d", n%loadKeys), value) // its outcome does not matter
		}
	}()
	end = func() { cancel(); <-done }
	err = await("the leader has cut its log", settleMax, func() bool {
		v := s.view(leader)
		return v != nil && v.Cut > loadKeys
	})
	if err != nil {
		end()
	}
	return end, err
}

// gone waits until the server of a removed member has stopped, with the exit
// code and the sentence for that.
func (s *stage) gone(i int) error {
	words, err := s.nodes[i].expectEnd(settleMax)
	if err != nil {
		return err
	}
	s.setAway(i, true)
	x := s.nodes[i]
	x.mu.Lock()
	defer x.mu.Unlock()
	if code := x.proc.Cmd.ProcessState.ExitCode(); code != 3 || !strings.Contains(words, x.name+" was removed from the cluster") {
		return fmt.Errorf("%s ended with %d and said %s", x.name, code, words)
	}
	return nil
}

// voter waits until node i votes, and gives how it says that it stands.
func (s *stage) voter(i int) (v *server.StatusReport, err error) {
	err = await(s.nodes[i].name+" votes", settleMax, func() bool {
		if v = s.view(i); v == nil {
			return false
		}
		for _, m := range v.Members {
			if m.ID == v.ID {
				return !m.Learner
			}
		}
		return false
	})
	return v, err
}

// replace has veche member replace put a server that does not run yet in the
// place of another, starts it once it is added, and gives what the command said.
func (s *stage) replace(old, fresh int, stay []int) (said string, err error) {
	type end struct {
		code int
		said string
	}
	ended := make(chan end, 1)
	go func() {
		code, said := s.change("member", "replace", s.nodes[old].name, s.nodes[fresh].at(2380), "--endpoints", s.endpoints(stay...))
		ended <- end{code, said}
	}()
	err = await("the new one is added", settleMax, func() bool {
		v := s.view(stay[0])
		return v != nil && len(v.Members) == s.size()+1
	})
	if err == nil {
		err = s.start(fresh)
	}
	e := <-ended
	switch {
	case err != nil:
		return e.said, fmt.Errorf("%w; the command said %s", err, e.said)
	case e.code != 0:
		return e.said, fmt.Errorf("veche member replace ended with %d: %s", e.code, e.said)
	}
	if err := s.gone(old); err != nil {
		return e.said, err
	}
	s.setAway(fresh, false)
	return e.said, nil
}
