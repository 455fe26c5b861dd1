package service

import (
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/service/api"
	"veche/internal/state/znode"
)

// A Visit is the latest connection of a ZooKeeper session, if that was made to this member. It outlasts the connection,
// so that the owner of a node is known until its session ends or moves.
type Visit struct {
	znode.Owner
	Address string
	Began   time.Time

	heard            atomic.Int64 // the time from Began to the latest request
	closed, stranded atomic.Bool
}

// Hear records the arrival of a request.
func (v *Visit) Hear(at time.Time) { v.heard.Store(int64(at.Sub(v.Began))) }

// Close records the end of the connection. stranded is set if this member could not renew sessions then.
func (v *Visit) Close(stranded bool) {
	v.stranded.Store(stranded)
	v.closed.Store(true)
}

func (v *Visit) silence() time.Duration { return time.Since(v.Began) - time.Duration(v.heard.Load()) }

// Visits has at most one Visit for each session. They are no part of the state, and no method waits for the state machine.
type Visits struct {
	zxid     atomic.Int64
	expiries expiryLog

	mu        sync.Mutex // guards: bySession
	bySession map[int64]*Visit
}

func newVisits() *Visits {
	return &Visits{bySession: map[int64]*Visit{}, expiries: expiryLog{wake: make(chan struct{}, 1)}}
}

// Visits returns those of this member.
func (s *Service) Visits() *Visits { return s.visits }

// Add adds the visit of a connection that holds its session. The tree must not change meanwhile.
func (vs *Visits) Add(v *Visit) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.bySession[v.Session] = v
}

// Report describes the visit of a session, or returns nil if there is none.
func (vs *Visits) Report(session int64) *api.VisitReport {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v := vs.bySession[session]
	if v == nil {
		return nil
	}
	return &api.VisitReport{Address: v.Address, Attachment: v.Attachment, Closed: v.closed.Load(), SilentMS: v.silence().Milliseconds()}
}

// Zxid returns that of the latest command for the tree. It takes no lock.
func (vs *Visits) Zxid() int64 { return vs.zxid.Load() }

// applied forgets the sessions that a command has ended or moved. It logs those that have expired, unless the command is replayed.
func (vs *Visits) applied(t *znode.Tree, o *znode.Outcome, replayed bool) {
	if o == nil {
		return
	}
	vs.zxid.Store(t.Zxid())
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for i := 0; i < len(o.Expired) && !replayed; i++ {
		vs.expiries.add(expiryOf(&o.Expired[i], vs.bySession[o.Expired[i].Session]))
	}
	for _, id := range o.Detached {
		delete(vs.bySession, id)
	}
}

// restored is applied for a snapshot, which does not tell how a session has ended.
func (vs *Visits) restored(t *znode.Tree) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for id, v := range vs.bySession {
		if _, exists := t.Session(id); !exists {
			vs.expiries.add(expiry{session: id, client: v.Address})
		}
		if !t.Holds(v.Owner) {
			delete(vs.bySession, id)
		}
	}
}
