// Package period decides which start of veche elect --once-per runs a period, and what the others report. It is pure.
// It must never let a period run twice, also beside starts of the last release, which share the key.
//
// The claim on a period is the value of one key without a lease. It begins with the date of the claimant's start, in a
// form that sorts like the date, and ends with a state:
//
//	at DATE by NAME (NONCE), waiting, unless killed
//	at DATE by NAME (NONCE), running with token 7 and lease ff, unless killed
//	at DATE by NAME (NONCE), running with token 7 and lease ff, unless killed, asked by NONCE?
//	at DATE by NAME (NONCE), done
//	at DATE by NAME (NONCE), failed with 3
//
// The command begins only after an atomic change from waiting to running. So a waiting claim has not run, and another
// start may take it. Any other claim spends its period, unless its claimant gives it back.
//
// A start that finds an open claim appends a question, which the claimant removes. A lease would tell of a kill only
// after its TTL, which is minutes here, and regular beats would fill an etcd that never compacts.
//
// The key may still hold a claim of an earlier release. That has no state, or one that is not open. It may have run, so
// it is neither asked nor taken.
//
// Start reading with claim.go, which has the claimant's changes. bidder.go has those of the other starts.
package period
