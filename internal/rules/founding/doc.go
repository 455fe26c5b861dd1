// Package founding decides how a starting server comes to its cluster. It is pure, and both
// package daemon and package internal/sim/terms run it. See docs/design/founding.md.
//
// It must never let a server found a cluster by itself once another cluster has dialed that server.
//
// Start reading at decide.go. Its inputs are in settings.go and disk.go.
package founding
