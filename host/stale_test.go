package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// withLease runs f in virtual time with three Hosts whose leader has a valid lease.
func withLease(t *testing.T, f func(t *testing.T, v *town, leader *seat)) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 3, func(c *Config) { c.Raft.LeaseReads = true })
		v.startAll()
		v.leader(timeLimit(t))
		<-time.After(time.Second)
		l := v.leader(timeLimit(t))
		if lease := l.h.Lease(); lease == nil || !lease.Valid() {
			t.Fatal("the leader has no lease")
		}
		f(t, v, l)
	})
}

// Goal: a leader that stops has a successor at once, and its lease is over by then. Method: compare
// the time of the transfer with what was left of the lease.
func TestHost_LeaseEndsBeforeTheSuccessorLeads(t *testing.T) {
	withLease(t, func(t *testing.T, _ *town, l *seat) {
		lease := l.h.Lease()
		expiry := time.Now().Add(lease.Left())
		if err := l.h.Stop(timeLimit(t)); err != nil {
			t.Fatal(err)
		}
		if s := l.h.Status(); s.Role == raft.Leader || s.Leader == 0 || !time.Now().Before(expiry) {
			t.Fatalf("member %d leads %v before the lease of %d would expire", s.Leader, time.Until(expiry), l.id)
		}
		if lease.Valid() {
			t.Errorf("the lease lasts another %v", lease.Left())
		}
	})
}

// Goal: a read that outlasts its lease does not count. Method: while the leader reads, it is cut
// off, and the others commit a command.
func TestHost_ReadAfterAPauseIsNeverStale(t *testing.T) {
	withLease(t, func(t *testing.T, v *town, l *seat) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		reads := 0
		err := l.h.Read(ctx, func(StateMachine) {
			reads++
			v.commitWithout(l)
		})
		if reads != 1 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Read returns %v after %d calls", err, reads)
		}
	})
}

// Goal: a member that lacks an acknowledged command makes no backup until it has caught up.
func TestHost_BackupIsNeverStale(t *testing.T) {
	withLease(t, func(t *testing.T, v *town, l *seat) {
		index := v.commitWithout(l)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := l.h.Backup(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("while the member is cut off, Backup returns %v", err)
		}
		v.w.setCut(l.id, false)
		if c, err := l.h.Backup(timeLimit(t)); err != nil || c.Base.Index < index {
			t.Errorf("%+v, %v; want a backup with entry %d", c, err, index)
		}
	})
}

// commitWithout cuts a member off, has the others commit a command, and returns its index.
func (v *town) commitWithout(s *seat) raft.Index {
	v.w.setCut(s.id, true)
	r, err := v.seats[int(s.id)%len(v.seats)].h.Propose(timeLimit(v.t), []byte("x"))
	if err != nil {
		v.t.Fatal(err)
	}
	return r.Index
}
