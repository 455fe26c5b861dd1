package values

import (
	"errors"
	"testing"

	"veche/internal/consensus/capacity"
)

func ended(h *SlowHold) bool {
	select {
	case <-h.Ended():
		return true
	default:
		return false
	}
}

// Goal: a slow hold ends only if it keeps garbage, and its reader has stalled or the disk is short of room. Its
// values stay until it is released. Method: two minutes of reviews.
func TestSlowHold_GivesWay(t *testing.T) {
	for name, c := range map[string]struct {
		garbage, moves, short bool
		seconds               int // after which it ends, or 0
	}{
		"slow":               {true, true, false, 0},
		"stalled":            {true, false, false, capacity.HoldStallMillis / 1000},
		"short":              {true, true, true, 2},
		"nothing to be kept": {false, false, true, 0},
	} {
		m := newMember(t)
		m.put("a")
		hold := m.HoldSlowly()
		if m.put("a"); c.garbage {
			m.compact()
		}
		file, seconds := m.checkpoint(), 0
		for i := 1; i <= 120 && seconds == 0; i++ {
			if c.moves {
				hold.Moved()
			}
			if c.short {
				m.Hurry()
			}
			if m.Review(1000); ended(hold) {
				seconds = i
			}
		}
		if m.collect(file, 2); seconds != c.seconds {
			t.Errorf("%s: it ends after %d seconds, want %d", name, seconds, c.seconds)
		}
		hold.Release()
		if hold.Release(); c.garbage {
			m.collect(file, 1)
		}
	}
}

// Goal: a peer that fetches slowly keeps no garbage on a disk that is short of room, and still gets the values that
// exist. Method: one of its two values is overwritten.
func TestLender_GivesWay(t *testing.T) {
	const each = 1021 // with its id
	m := newMember(t)
	m.put("a", "b")
	b, lender := newMember(t).lacking(m.checkpoint()), m.Lend()
	defer lender.Release()
	m.put("b")
	m.compact()
	file := m.checkpoint()
	m.collect(file, 3)
	m.Hurry()
	m.Review(1000)
	m.Review(1000)
	m.collect(file, 2)
	_, kept := lender.Read(b.Request(0, each), each)
	if _, freed := lender.Read(b.Request(each, each), each); kept != nil || !errors.Is(freed, ErrMissing) || m.stopped != nil {
		t.Errorf("the first value: %v; the second: %v; it stops with %v", kept, freed, m.stopped)
	}
}
