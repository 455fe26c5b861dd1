package host

import (
	"testing"
	"testing/synctest"

	"veche/raft"
)

// Goal: a leader's status is confirmed only as long as no other server can lead, although the
// process was suspended since it was taken. Method: old statuses, with and without a lease.
func TestStatus_ConfirmedIsJudgedWhenRead(t *testing.T) {
	h := &Host{clocks: newClocks(false, nil)}
	_, now := h.clocks.now()
	later := now + raft.Time(3600*raft.Second)
	until := func(end raft.Time) *Lease {
		r := &Lease{clocks: h.clocks}
		r.end.Store(int64(end))
		return r
	}
	for name, c := range map[string]struct {
		confirmed, lease raft.Time
		current          *Lease
		want             bool
	}{
		"answered a moment ago":       {confirmed: later, want: true},
		"suspended since":             {confirmed: now},
		"with a lease":                {confirmed: later, lease: later, current: until(later), want: true},
		"lease expired":               {confirmed: later, lease: now, current: until(now)},
		"leadership given away since": {confirmed: later, lease: later},
		"lease shortened by a change": {confirmed: later, lease: later, current: until(now)},
	} {
		h.lease.Store(c.current)
		h.published = &published{status: Status{Status: raft.Status{Confirmed: true, ConfirmedUntil: c.confirmed, Lease: c.lease}}}
		if got := h.Status().Confirmed; got != c.want {
			t.Errorf("%s: Confirmed = %v", name, got)
		}
	}
}

// Goal: an idle Host allocates nothing for its status, and does not change one that it has
// returned. Method: publish with and without a caller, on a leader whose loop has ended.
func TestStatus_MemoryIsUsedAgainUnlessReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 1, nil)
		v.startAll()
		h := v.leader(timeLimit(t)).h
		v.stop(v.seats[0])
		publish := func() { h.publish(h.now(), false) }
		publish()
		publish()
		if n := testing.AllocsPerRun(100, publish); n != 0 {
			t.Errorf("%v allocations", n)
		}
		s := h.Status()
		s.Config.Members[0].Name = "returned"
		for range 3 {
			publish()
			if name := h.Status().Config.Members[0].Name; name != "n1" {
				t.Errorf("the status has the memory of one that was returned: the name is %q", name)
			}
		}
		if s.Config.Members[0].Name != "returned" {
			t.Error("the returned status has changed")
		}
	})
}
