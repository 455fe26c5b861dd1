package model

import (
	"strconv"
	"strings"

	"veche/internal/sim"
	"veche/raft"
)

// jobs are what the leader does besides leading, by the rules of package veche: one job,
// which runs while its server has a lease, and writes to a database outside of the
// cluster. Each job has a token, which the cluster agrees upon before it begins, and the
// database refuses tokens that are smaller than one that it has seen.
type jobs struct {
	all     []job  // by server
	seen    uint64 // the largest token that the database has seen
	refused uint64 // the latest token that it has refused
	look    sim.ServerLook
}

// job is the job of one server, and its latest write.
type job struct {
	asked   raft.Term // in which it asked for a token
	token   uint64    // 0: no job runs
	next    raft.Time // when it looks next whether it may write
	checked bool      // it may, and the write leaves at next
	write   uint64    // the token of the write that is on its way to the database, or 0
	arrives raft.Time
}

// Times of jobs: between two writes, between looking and writing, and to the database.
const (
	jobRest  = raft.Time(70 * raft.Millisecond)
	jobThink = raft.Time(8 * raft.Millisecond)
	jobWire  = raft.Time(25 * raft.Millisecond)
)

// jobGrace is which part of the longest election timeout a job ends before its lease, and
// so before another server can lead.
const jobGrace = 10

// tokenKey is the key under which the cluster keeps the latest token.
const tokenKey = "job"

// work lets jobs begin, write and end, and the database answer. It returns when it is to be
// called again, though nothing happens.
func (s *Session) work() (wake raft.Time) {
	wake = raft.Never
	if s.jobs == nil || s.world.StandsStill() {
		return wake
	}
	d, now := s.jobs, s.Now()
	for i := range d.all {
		j, l := &d.all[i], &d.look
		if j.write > 0 && j.arrives <= now {
			if j.write < d.seen {
				d.refused = j.write
			} else {
				d.seen = j.write
			}
			j.write = 0
		}
		if j.write > 0 {
			wake = min(wake, j.arrives)
		}
		s.world.Look(i, l)
		if !l.Up {
			j.token, j.checked = 0, false // it was a part of the process
		}
		if !l.Up || l.Paused {
			continue
		}
		if j.checked && now >= j.next {
			j.write, j.arrives = j.token, now+jobWire
			j.checked, j.next = false, now+jobRest
			wake = min(wake, j.arrives)
		}
		term, left := l.Status.Term, l.Lease-l.Status.ElectionMax/jobGrace
		switch {
		case l.Status.Role != raft.Leader || left <= 0:
			j.token, j.checked = 0, false // a little before another server could lead
		case j.token > 0:
			if now >= j.next {
				j.checked, j.next = true, now+jobThink
			}
		case j.asked < term:
			// The token is in the log before the job begins, behind all that was written before.
			if s.player.Do("put "+tokenKey+" "+s.tokenAt(i, term)) == nil {
				j.asked = term
			}
		default:
			if ok, _ := s.player.Holds(tokenKey + " = " + s.tokenAt(i, term)); ok {
				j.token, j.next = uint64(term), now+jobThink
			}
		}
		if j.token > 0 {
			wake = min(wake, j.next, now+raft.Time(left))
		}
	}
	return wake
}

func (s *Session) tokenAt(i int, term raft.Term) string {
	return strconv.Itoa(int(term)) + " @" + sim.Server(raft.NodeID(i+1))
}

// holds is Player.Holds, with the conditions of jobs:
//
//	job S1          a job runs on it
//	job S1 writes   it has looked whether it may write, and is about to
//	token 2         the database has seen this token
//	refuses 1       the database has refused this token
func (s *Session) holds(condition string) (bool, error) {
	words := strings.Fields(condition)
	if s.jobs == nil || len(words) < 2 {
		return s.player.Holds(condition)
	}
	n, _ := strconv.Atoi(strings.TrimPrefix(words[1], "S")) // 0 if it is no number, which holds nowhere
	switch words[0] {
	case "not":
		ok, err := s.holds(strings.Join(words[1:], " "))
		return !ok, err
	case "job":
		j := s.jobs.all[max(min(n, len(s.jobs.all)), 1)-1]
		return j.token > 0 && (len(words) < 3 || j.checked), nil
	case "token":
		return s.jobs.seen == uint64(n), nil
	case "refuses":
		return s.jobs.refused == uint64(n), nil
	}
	return s.player.Holds(condition)
}

// jobs writes what jobs and the database do; nothing in a scene without them.
func (x *scribe) jobs(d *jobs) {
	if d == nil {
		x.word(0)
		return
	}
	x.word(uint32(len(d.all)))
	for i := range d.all {
		j := &d.all[i]
		x.word(uint32(j.token))
		x.word(uint32(j.write))
		x.time(int64(j.arrives))
	}
	x.word(uint32(d.seen))
	x.word(uint32(d.refused))
}
