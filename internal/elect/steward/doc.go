// Package steward is the process veche elect. It runs the rules of package election against a
// service, for one of two kinds of job:
//
//	stdio.go    an application that has started it, and talks over standard input and output;
//	            programs.go ends what it starts, and lanes.go proves that both have died
//	command.go  a command that it starts while it is master; front.go is the process above it, and
//	            contain.go chooses how its processes are found
//
// One goroutine, in loop.go, owns all state; the others send it functions to call.
//
// It must never wait for its output, its log or the service on that goroutine.
//
// Start reading with config.go and loop.go.
//
// # Other clusters and overdue jobs
//
// A steward with --endpoints remembers the first cluster that answers and the highest revision seen there, and checks
// each connection and answer against both. It moves to a cluster that was restored or recovered from that one, which
// ends its terms: at once if all endpoints belong to it, and otherwise once the old cluster has been silent for a TTL.
// While two restored clusters answer, it moves to neither. An Erlang node that is not listed moves in the same way to
// any cluster of the listed nodes. A package passes on what its steward knew when it restarts the steward.
//
// A steward that refuses a cluster does not exit. Its supervisor would start another steward, which would not know
// why the cluster was refused.
//
// A frozen job is killed like one that ignores its term (stdio_overdue.go). It may have stopped between its check
// and its act, and would act beside its successor when it wakes.
//
// If an overdue job must be killed, the steward sends SIGKILL to the application, and releases the term once it has
// seen it die. That fails if the steward is dead or stopped, or if the application belongs to another user or is
// process 1. So each package also ends its own process a moment later; process 1 or an Erlang node exits with 75.
// Programs that have not ended within a TTL are logged as an error, and the term is released anyway.
// If a package has turned that kill off, a term that yields only becomes invalid, and the next master waits for the
// job.
//
// # The log
//
// At a handover, the old master measures without_master, and the new one can only estimate it. least_margin is the
// smallest margin of a term that has not run out.
package steward
