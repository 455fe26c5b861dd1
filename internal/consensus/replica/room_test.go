package replica

import (
	"testing"

	"veche/raft"
)

// Goal: a member that has gone back to a release without reports hears the leader again, although the store keeps changing.
// Method: model its lane. A report closes the connection, and what is sent in the next 500 ms arrives as one batch.
func TestRoom_LeavesASilentMemberAlone(t *testing.T) {
	const began, redial = raft.Time(raft.Second), raft.Time(500 * raft.Millisecond)
	h, connectAt, poisoned := reporter{heardAt: began}, began+redial, false
	for now := began; now < began+raft.Time(roomSilentAfter+roomProbeEvery); now += raft.Time(roomLookEvery) {
		if own := (raft.Room{Size: int64(now)}); h.due(own, now) {
			h.sent, h.sentAt, poisoned = own, now, true
		}
		switch {
		case now < connectAt:
		case poisoned:
			connectAt, poisoned = now+redial, false
		case now-connectAt >= redial:
			if now-began <= raft.Time(roomSilentAfter) {
				t.Error("a member that is not silent yet misses changes")
			}
			return
		}
	}
	t.Error("no connection has lasted")
}

// Goal: a member does not fetch a snapshot that fits only because its latest chunks have not been measured yet.
// Method: the room was 100 bytes when the fetch began, and 30 bytes have arrived since.
func TestRoom_FetchOutrunsTheMeasurement(t *testing.T) {
	for _, c := range []struct {
		total    uint64
		measured int64
		exceeds  bool
	}{{100, 100, false}, {101, 100, true}, {100, 70, false}, {100, 69, true}} {
		f := fetching{total: c.total, next: 30, spare: 100}
		if got := f.exceeds(c.measured); got != c.exceeds {
			t.Errorf("%+v gives %v", c, got)
		}
	}
}
