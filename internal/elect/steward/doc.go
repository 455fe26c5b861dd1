// Package steward is the process veche elect. It runs the rules of package election against a
// service, for one of two kinds of job:
//
//	stdio.go    an application that has started it, and talks over standard input and output; programs.go ends what it starts,
//	            and lanes.go proves that both have died
//	command.go  a command that it starts while it is master; front.go is the process above it, and
//	            contain.go chooses how its processes are found
//
// One goroutine, in loop.go, owns all state; the others send it functions to call.
//
// It must never wait for its output, its log or the service on that goroutine.
//
// Start reading with config.go and loop.go.
package steward
