// Package zkapi is the front end for ZooKeeper's clients. It runs the rules of package zkconn with sockets,
// a clock and the memory of clients, and reaches the cluster through package service.
//
// Each connection has one goroutine, which handles its requests in turn. Another one runs while there are events to send.
//
// It must never make the state machine wait for a client.
//
// Start reading with front.go and conn.go. The other files are:
//
//	hello.go     opening and resuming a session
//	elsewhere.go sending clients to other members
//	input.go     reading frames
//	gather.go    waiting briefly for more of them
//	batch.go     writes, and the reads between them
//	output.go    sending replies and events through the gate
//	events.go    the memory of unsent events
//	addresses.go the limit of connections for one address
//	renewer.go   renewing the sessions of all connections
//	identity.go  logins, and what is refused without one
//	lobby.go     a new client that must log in before it gets a session
//	words.go     the four-letter commands; words_lists.go has their long answers
//	tally.go     what those show of a connection
package zkapi
