// Command core makes the core of a lab: the one of room raft, with a question at each rule
// that can be left out. It writes changed copies of raft's files, and a list with which the
// go command takes them instead (its flag -overlay), and prints the list's name:
//
//	go test -tags lab -overlay "$(go run ./test/labcore)" ./internal/sim/lab
//
// So a server's core has no trace of it, and the lab's follows every change of that.
package main
