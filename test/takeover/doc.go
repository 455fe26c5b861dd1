// Command takeover injects faults into real candidates of one election, measures how long no job
// runs, and fails if two terms were valid at once. Run it in the root of the repository:
//
//	make demo-erlang ARGS=-step                      five Erlang nodes; Enter plays the next scene
//	make bench-elect ARGS='-rows killed -samples 5'  the table of figures; -h lists the flags
//	make bench-postgres                              the store, beside an advisory lock; needs root
//
// Every job prints a step each few milliseconds. An Erlang job reads the system's clock and then
// checks its term, so the term was valid from the job's first step to its last.
//
// Start reading with field.go, which runs the candidates, and package journal, which judges them.
// The benchmark of PostgreSQL begins at postgres_events_linux.go.
package main
