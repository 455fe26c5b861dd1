//go:build faults && linux

package faults

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/journal"
)

// sample says that a job was valid at some instant between two readings of the clock.
type sample struct {
	candidate, pid int
	token          uint64
	before, after  int64
}

// instant converts a reading of monotonic for package journal.
func instant(reading int64) time.Time { return time.Unix(0, reading) }

// judge hands samples to a journal, which finds terms that overlap or are out of order.
type judge struct {
	terms  *journal.Journal
	latest sample
}

func newJudge() judge { return judge{terms: journal.New()} }

func (j *judge) add(line string) error {
	var s sample
	if _, err := fmt.Sscan(line, &s.candidate, &s.pid, &s.token, &s.before, &s.after); err != nil {
		return fmt.Errorf("the sample %q: %w", line, err)
	}
	if s.token == 0 { // the journal would not compare it
		return fmt.Errorf("the sample %q has no token", line)
	}
	j.terms.Sample(journal.Job{Node: s.candidate, PID: s.pid, Token: int64(s.token)}, instant(s.before), instant(s.after))
	if s.before > j.latest.before {
		j.latest = s
	}
	return nil
}

// verdict returns an error if a term was certainly valid after one with a larger token had been, or if two processes
// have had one token.
func (j *judge) verdict() error {
	if found := journal.Violations(j.terms.History()); len(found) > 0 {
		return errors.New(strings.Join(found, "; "))
	}
	return nil
}

// The judge finds what it must, and takes no pause around a reading of the clock for an overlap.
func TestElect_Judge(t *testing.T) {
	for _, c := range []struct{ name, samples, want string }{
		{"in turn", "0 10 5 100 101,0 10 5 200 201,1 11 6 300 301,1 11 6 400 401", "<nil>"},
		{"paused before the second reading", "0 10 5 100 101,1 11 6 300 301,0 10 5 200 900", "<nil>"},
		{"paused after the first reading", "0 10 5 100 101,0 10 5 200 201,1 11 6 150 301", "<nil>"},
		{"paused within its only sample", "1 11 6 300 301,1 11 6 400 401,0 10 5 200 900", "<nil>"},
		{"overlap", "0 10 5 100 101,1 11 6 300 301,0 10 5 350 351,1 11 6 400 401",
			"n2 (token 6) began 49ns before n1 (token 5) ended"},
		{"revived", "0 10 5 100 101,1 11 6 200 201,1 11 6 300 301,0 10 5 900 901",
			"n2 (token 6) began 699ns before n1 (token 5) ended"},
		{"a smaller token", "0 10 6 100 101,1 11 5 300 301", "n2 (token 5) followed n1 (token 6)"},
		{"the same token", "0 10 5 100 101,1 11 5 300 301", "n2 (token 5) followed n1 (token 5)"},
		{"the same token in a pause", "0 10 5 100 101,0 11 5 50 301", "n1 (token 5) followed n1 (token 5)"},
		{"no token", "0 10 5 100 101,1 11 0 300 301", `the sample "1 11 0 300 301" has no token`},
	} {
		j := newJudge()
		var err error
		for line := range strings.SplitSeq(c.samples, ",") {
			if err == nil {
				err = j.add(line)
			}
		}
		if err == nil {
			err = j.verdict()
		}
		if fmt.Sprint(err) != c.want {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}
