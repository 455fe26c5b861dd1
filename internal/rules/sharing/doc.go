// Package sharing decides whether a process of veche elect may rely on the one that holds its peer port.
//
// The package is pure. Package secondary asks the primary, and acts on the verdicts. Before that, TLS has shown that
// the primary has the same secret or authority.
//
// What it must never do: lead a process to a cluster that it would not have used as the primary.
//
// Start reading with Trust.Judge in trust.go.
package sharing
