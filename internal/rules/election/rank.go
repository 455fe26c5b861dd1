package election

import (
	"strconv"
	"strings"
)

// Rank is how much a candidate is preferred. It is the end of the candidate's key, so the queue and
// its values look the same to etcdctl and to earlier releases. Those have the zero Rank.
type Rank struct {
	Ranked   bool  // otherwise it neither passes another candidate nor makes way
	Priority int64 // at least 0; the highest is preferred
	Spread   bool  // among equal priorities, the candidate with fewer terms is preferred
}

const priorityMark, spreadMark = ",priority=", ",spread"

// suffix returns what follows the lease in a key.
func (r Rank) suffix() string {
	if !r.Ranked {
		return ""
	}
	s := priorityMark + strconv.FormatInt(r.Priority, 10)
	if r.Spread {
		s += spreadMark
	}
	return s
}

// RankOf returns the rank of a key. A key that this release could not have made has none.
func RankOf(key string) Rank {
	_, rest, _ := strings.Cut(key[strings.LastIndexByte(key, '/')+1:], priorityMark)
	digits, spread := strings.CutSuffix(rest, spreadMark)
	if digits == "" { // the usual case, for which ParseUint would allocate an error
		return Rank{}
	}
	priority, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return Rank{}
	}
	return Rank{Ranked: true, Priority: int64(priority), Spread: spread}
}
