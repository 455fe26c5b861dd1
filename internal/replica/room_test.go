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
