package pgstore

import (
	"time"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
)

// A write holds the head, so it sees a queue as it is at its own revision. If that has only the key which the write has
// created, its answer is a whole view, and a free lock needs no poll.

// A soleKey was alone in its queue at the revision which is its token.
type soleKey struct {
	election.Candidate
	origin origin
}

// expect has a queue of the rules read shortly, unless an entry comes first. The caller holds mu.
func (p *poller) expect(w *watch) {
	w.expects = true
	time.AfterFunc(entryWait, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if w.expects && !w.ended && p.entries[w.name] == 0 {
			p.mark(w)
		}
	})
}

// left is wrote for a removal, after which the rules mostly enter again or end their watch.
func (p *poller) left(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for w := range p.watches[name] {
		if w.ofRules {
			p.expect(w)
		} else {
			p.mark(w)
		}
	}
}

// entering records that entries begin, and returns the function that ends them.
func (p *poller) entering(all []election.Request) (end func(alone map[string]soleKey)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range all {
		if p.entries[r.Election]++; r.Member {
			p.groups[r.Election] = true
		} else {
			delete(p.groups, r.Election)
		}
	}
	return func(alone map[string]soleKey) { p.deliver(p.entered(all, alone)) }
}

// entered gives the watches the views that entries have brought, and returns those. A poll that was answered later has
// made such a view useless, since it may have passed a change.
func (p *poller) entered(all []election.Request, alone map[string]soleKey) (shown []*watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range all {
		if p.entries[r.Election]--; p.entries[r.Election] == 0 {
			delete(p.entries, r.Election)
		}
		key, is := alone[r.Election]
		for w := range p.watches[r.Election] {
			if !is || !w.ofRules || key.origin != p.origin || key.Token < p.revision {
				p.mark(w)
				continue
			}
			w.expects, w.view = false, backend.View{Revision: key.Token, Keys: []election.Candidate{key.Candidate}}
			p.waiter.Forget(&w.position)
			shown = append(shown, w)
		}
	}
	if signal(p.resume); time.Since(p.polled) > p.c.cfg.TTL/2 {
		signal(p.wake) // only polls end the leases of others
	} else if len(all) > 1 {
		time.AfterFunc(entryWait, p.pollAfterBatches)
	}
	return shown
}

// pollAfterBatches fetches the changes that many entries have made, unless a further batch is under way. That answer is
// large, and a later hint would otherwise wait for it.
func (p *poller) pollAfterBatches() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.entries) == 0 {
		signal(p.wake)
	}
}

// isGroup reports whether this client has last entered a watched queue as a member, which has no turn.
func (p *poller) isGroup(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.groups[name]
}
