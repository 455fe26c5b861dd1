// Package termhistory keeps the history of terms: who was the master of an election, from when to when, and why that
// ended. It is pure, and no election depends on it.
//
// A hand-over must not wait for the history, and a cluster must stay readable by earlier releases. So there is no new
// command. Every member derives the terms from the commands that it applies, and Raft's leader later writes them to
// ordinary keys below Prefix. A reader gets those keys together with the terms that are not written yet.
//
//	command                                     the Ledger of each member
//	a enters the empty queue                    a's term begins
//	b enters
//	the leader writes a's record                forgets a's term, since the store has it
//	a's key is deleted, with the Note "failed"  a's term has failed, and b's begins
//	a tick ends the lease of b                  b's term is lost
//	the leader writes both records              forgets both
//
// Start reading with term.go and ledger.go. bound.go decides which terms are kept.
//
// # Reasons
//
// Each member derives the history from the log, and the leader writes it to ordinary keys later. A new command would
// end the way back to earlier releases. Stewards that wrote it themselves would need a further request and further
// rights, and a full store could then refuse a release. The cost is that clients can see those keys.
//
// A master says how long ago its job has ended, so its clock does not matter. But the request of a master that has
// stalled may have waited in the socket of a frozen server. So if that one seems older than a second, it counts from
// its sender's date. The cost is that a clock which is further behind overstates the gap after a stalled term.
package termhistory
