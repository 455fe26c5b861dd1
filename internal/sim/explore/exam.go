package explore

import (
	"fmt"
	"slices"
)

// examFirst is how many states of each scope an exam visits first: most faults show early,
// in some scope.
const examFirst = 20_000

// Exam explores all scopes, or those named, until one finds a broken promise: first a
// little of each, then ten times as much, up to so many states each. The Result is that of
// this scope, with the States and Transitions of all scopes; a core that panics, or cannot
// reach a scope's start, has broken a promise too. If nothing was found, Broken is empty.
func Exam(states int, names ...string) Result {
	var sum Result
	for n := min(examFirst, states); ; n = min(10*n, states) {
		for _, scope := range Scopes() {
			if len(names) > 0 && !slices.Contains(names, scope.Name) {
				continue
			}
			r, err := runGuarded(scope, n)
			if err != nil {
				r.Broken = err.Error() // the correct core can reach the start of every scope
			}
			sum.States += r.States
			sum.Transitions += r.Transitions
			if r.Broken != "" {
				r.States, r.Transitions = sum.States, sum.Transitions
				return r
			}
		}
		if n == states {
			return sum
		}
	}
}

// runGuarded is Run with one worker, so that the result is always the same, and with a
// panic as a broken promise.
func runGuarded(scope Scope, states int) (r Result, err error) {
	defer func() {
		if p := recover(); p != nil {
			r, err = Result{Scope: scope.Name, Broken: fmt.Sprint("panic: ", p)}, nil
		}
	}()
	return Run(scope, states, 1)
}
