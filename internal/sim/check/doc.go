// Package check runs many seeds of the simulator on all processors, checks the histories of
// their clients for linearizability with porcupine, and sums up what was done.
//
// It is separate from sim because it needs goroutines, a clock (to measure its speed) and
// porcupine, none of which belongs into a world or into a browser.
//
// What it must never do: change what a seed does. One world is one thread; seeds
// share nothing.
//
// Where to start reading: run.go, then linear.go.
package check
