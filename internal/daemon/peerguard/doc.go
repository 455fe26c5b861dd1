// Package peerguard keeps clients out of the peer port if they have certificates from the authority
// of the members. Package trust has the rule; a Guard gathers its facts, and applies it to each
// connection in either direction and to each request.
//
// What it must never do: keep out a member because this one lags behind. Before it refuses, it asks
// the members that it knows for newer ones.
//
// Where to start reading: guard.go. members.go has what a Guard knows, survey.go how it asks,
// record.go what it keeps on disk, and warnings.go the settings with which it cannot work.
package peerguard
