package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"veche/internal/daemon/cli/view"
)

// Referee watches all members, and records what must never be: two leaders in one term, or
// two confirmed leaders at one moment.
type Referee struct {
	cluster *Cluster
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu      sync.Mutex // guards: all below
	leaders map[uint64]string
	foul    string
	samples int
	changes int // of leader or term
	last    string
	term    uint64
}

// NewReferee returns a referee of c. Run starts it.
func NewReferee(c *Cluster) *Referee {
	return &Referee{cluster: c, leaders: map[uint64]string{}}
}

// Run takes a sample at regular intervals until Stop.
func (r *Referee) Run(every time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	r.wg.Go(func() {
		t := time.NewTicker(every)
		defer t.Stop()
		for {
			r.Look(ctx)
			select {
			case <-t.C:
			case <-ctx.Done():
				return
			}
		}
	})
}

// Stop ends the sampling.
func (r *Referee) Stop() {
	r.cancel()
	r.wg.Wait()
}

// Look takes one sample and judges it.
func (r *Referee) Look(ctx context.Context) {
	views := r.cluster.Views(ctx)
	first, second := r.Judge(views)
	if second < 0 {
		return
	}
	// The answers are some milliseconds apart, and a leader may have changed in
	// between. A leader of an older term that is confirmed after a younger one
	// was has been confirmed beside it.
	older := first
	if views[second].Term < views[first].Term {
		older = second
	}
	again := view.Fetch(ctx, views[older].Endpoint)
	if again.Err == "" && again.Role == view.RoleLeader && again.Confirmed && again.Term == views[older].Term {
		r.mu.Lock()
		r.foul = fmt.Sprintf("%s (term %d) and %s (term %d) were confirmed as leaders at one moment",
			views[first].Name, views[first].Term, views[second].Name, views[second].Term)
		r.mu.Unlock()
	}
}

// Judge records the leaders of a sample, and returns the positions of two that are
// confirmed, or −1.
func (r *Referee) Judge(views []view.Member) (first, second int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples++
	first, second = -1, -1
	for i, v := range views {
		if v.Err != "" || v.Role != view.RoleLeader {
			continue
		}
		switch other, known := r.leaders[v.Term]; {
		case !known:
			r.leaders[v.Term] = v.Name
		case other != v.Name:
			r.foul = fmt.Sprintf("%s and %s both led in term %d", other, v.Name, v.Term)
		}
		if v.Term > r.term || v.Term == r.term && v.Name != r.last {
			r.term, r.last = v.Term, v.Name
			r.changes++
		}
		if !v.Confirmed {
			continue
		}
		if first < 0 {
			first = i
		} else {
			second = i
		}
	}
	return first, second
}

// Verdict returns what was wrong, or "".
func (r *Referee) Verdict() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.foul
}

// Seen returns the number of samples, and of changes of leader or term in them.
func (r *Referee) Seen() (samples, changes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.samples, r.changes
}
