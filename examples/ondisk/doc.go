// Command ondisk replicates counters that it keeps in bbolt, so they need not fit in memory, and a
// restart applies only the commands that the database lacks. Run it in three terminals:
//
//	go run ./examples/ondisk a
//	go run ./examples/ondisk b
//	go run ./examples/ondisk c
//
// The line "+apples" adds one to a counter, and "apples" reads it. counters.go is the
// veche.DiskStateMachine.
package main
