package elect

import (
	"context"
	"fmt"
	"iter"

	"veche/internal/rules/election"
)

// View is the state of a queue or key, as far as this process knows it.
type View[T any] struct {
	// State is the latest state that is known, or the zero value if there is none.
	State T
	// Current is false if no majority of the cluster has confirmed State for one TTL, or if the
	// steward is lost.
	Current bool
}

// ObserveViews is like Observe, but reports whether the queue is current. It yields one view that is
// not, with the last known queue, and then the next current view even if the queue is the same.
func (s *Steward) ObserveViews(ctx context.Context, name string) iter.Seq2[View[[]Member], error] {
	err := election.Check(name, "")
	if err != nil {
		err = fmt.Errorf("elect: %w", err)
	}
	return views(ctx, s, topic{"observe", name}, err, func(words []string) (queue []Member) {
		for ; len(words) >= 2; words = words[2:] {
			queue = append(queue, Member{uint64(number(words[0])), words[1]})
		}
		return queue
	})
}

// FollowViews is like Follow, but reports whether the value is current, as ObserveViews does.
func (s *Steward) FollowViews(ctx context.Context, key string) iter.Seq2[View[Value], error] {
	return views(ctx, s, topic{"follow", key}, checkKey(key, ""), func(words []string) Value {
		if len(words) == 0 {
			return Value{}
		}
		return Value{words[0], true}
	})
}

// views yields the views of a topic, or only invalid if that is not nil.
func views[T any](ctx context.Context, s *Steward, t topic, invalid error, parse func([]string) T) iter.Seq2[View[T], error] {
	return func(yield func(View[T], error) bool) {
		err := invalid
		if err == nil {
			err = s.watch(ctx, t, func(words []string, current bool) bool { return yield(View[T]{parse(words), current}, nil) })
		}
		if err != nil {
			yield(View[T]{}, err)
		}
	}
}

// states yields the states of current views. With retract, it yields the zero state when the state
// that it yielded last ceases to be current.
func states[T any](views iter.Seq2[View[T], error], retract bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		shown := false
		for v, err := range views {
			if !v.Current {
				v = View[T]{}
			}
			if (v.Current || err != nil || (retract && shown)) && !yield(v.State, err) {
				return
			}
			shown = v.Current
		}
	}
}
