package explore

import (
	"fmt"
	"slices"
	"time"
)

// judge returns the broken promise of a state that was just reached, and drops what can no
// longer matter.
func (w *foundingSearch) judge(b *foundingState) (broken string) {
	for i := range b.servers {
		s := &b.servers[i]
		switch {
		case s.founded:
			s.heard, s.late, s.stale = [founders]answer{}, [founders]answers{}, [founders]answers{}
		case !w.stale && !w.whole:
			s.forget(i)
		}
		for k := range b.servers[:i] {
			if o := &b.servers[k]; o.founded && s.founded && o.held != s.held && o.held.meets(s.held) {
				broken = fmt.Sprintf("%d belongs to the cluster %s, and %d to %s", k+1, o.held, i+1, s.held)
			}
		}
	}
	return broken
}

// forget drops what can never found or admit this server: lists with another disk of its
// own, or with one that it knows to be lost. What it knows is never undone.
func (s *founder) forget(self int) {
	for j := range founders {
		plain := func(a answer) answer {
			l := a.list()
			if a&belongs != 0 {
				if l.disk(self) != s.disk {
					return 0
				}
				return a
			}
			for k := range founders {
				if k == self && l.disk(k) != s.disk || k != self && k != j && l.has(k) && l.disk(k) < s.heard[k].list().disk(k) {
					return a & (3 << (2 * j))
				}
			}
			return a
		}
		s.heard[j] = plain(s.heard[j])
		late := answers(0)
		s.late[j].each(func(a answer, _ answers) {
			if a = plain(a); a != 0 && answer(late) != a {
				late = late<<8 | answers(a)
			}
		})
		s.late[j] = late
	}
}

// key returns a hash that is the same for all renamings of a state.
func (w *foundingSearch) key(b *foundingState) uint64 {
	key := ^uint64(0)
	for g, name := range w.names {
		under := &w.under[g]
		renamed := func(s answers) (r uint64) {
			s.each(func(a answer, _ answers) { r = r<<8 | uint64(under[a]) })
			return r
		}
		sum := mix(uint64(b.lost))
		for i := range b.servers {
			s := &b.servers[i]
			known := uint64(0)
			for k, a := range s.heard {
				if a != 0 || s.late[k]|s.stale[k] != 0 {
					known += mix(renamed(s.late[k]) ^ mix(renamed(s.stale[k])^mix(uint64(name[k])<<8|uint64(under[a]))))
				}
			}
			own := uint64(s.disk)<<32 | uint64(under[s.names])<<16 | uint64(under[s.held])<<8 | uint64(name[i])
			if s.told {
				own |= 1 << 40
			}
			if s.founded {
				own |= 1 << 41
			}
			sum += mix(known ^ mix(own))
		}
		key = min(key, mix(sum))
	}
	return max(key, 1) // 0 marks an empty slot
}

// walkFounding is Run for the founding of a cluster, with one worker.
func walkFounding(scope *Scope, states int) (Result, error) {
	w := newFoundingSearch(scope)
	r := Result{Scope: scope.Name}
	began, used := time.Now(), processorTime()
	seen, last := newSeen(1<<16), uint64(0)
	level := []foundingState{*firstFounding(scope)}
	seen.add(w.key(&level[0]), 0)
	for len(level) > 0 && last == 0 && r.Frontier == 0 {
		var next []foundingState
		for k := range level {
			if last != 0 || int(seen.count.Load()) >= states {
				r.Frontier = len(level) - k
				break
			}
			from := w.key(&level[k])
			seen.reserve(foundingFanout)
			w.steps(&level[k], func(to *foundingState, _ foundingStep) {
				r.Transitions++
				broken := w.judge(to)
				key := w.key(to)
				if isNew, _ := seen.add(key, from); isNew {
					next = append(next, *to)
				}
				if broken != "" && last == 0 {
					last = key
				}
			})
		}
		level = next
		if len(next) > 0 {
			r.Depth++
		}
	}
	r.Frontier += len(level)
	r.States, r.Complete = int(seen.count.Load()), r.Frontier == 0 && last == 0 && !w.cut
	r.Took, r.Work = time.Since(began), processorTime()-used
	if r.Work == 0 {
		r.Work = r.Took // not available on this system
	}
	if last != 0 {
		r.Trace, r.Broken = w.trace(scope, seen, last)
	}
	return r, nil
}

// trace returns the steps to the state with that key, and the promise that it breaks.
func (w *foundingSearch) trace(scope *Scope, seen *seen, last uint64) (lines []string, broken string) {
	var keys []uint64
	for key := last; key != 0; key = seen.origin(key) {
		keys = append(keys, key)
	}
	slices.Reverse(keys)
	b, line := firstFounding(scope), ""
	for _, key := range keys[1:] {
		line, b, broken = w.stepTo(b, func(to *foundingState, _ string) bool { return w.key(to) == key })
		lines = append(lines, line)
	}
	return lines, broken
}

// stepTo returns the first step from b that suits accepts, or nil.
func (w *foundingSearch) stepTo(b *foundingState, suits func(to *foundingState, line string) bool) (line string, next *foundingState, broken string) {
	w.steps(b, func(to *foundingState, s foundingStep) {
		if next != nil {
			return
		}
		why := w.judge(to)
		if text := s.String(); suits(to, text) {
			line, next, broken = text, to, why
		}
	})
	return line, next, broken
}

// replayFounding is Replay for the founding of a cluster.
func replayFounding(scope *Scope, trace []string) (broken string, err error) {
	w, b := newFoundingSearch(scope), firstFounding(scope)
	for k, want := range trace {
		if _, b, broken = w.stepTo(b, func(_ *foundingState, line string) bool { return line == want }); b == nil {
			return "", notPossible(k, want)
		}
		if broken != "" {
			break
		}
	}
	return broken, nil
}
