// Package journal judges the terms of real masters by what their jobs print. All jobs must share a clock.
//
//	ready                         a node has started
//	step PID TOKEN MICROSECONDS   the term was valid at that time
//	ended TOKEN                   the job is gone
package journal
