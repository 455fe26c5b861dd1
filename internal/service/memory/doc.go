// Package memory finds how much memory the process may use, keeps it within that, and lends clients
// what the store does not use. Package capacity divides it.
//
// Start reading at limit.go.
package memory
