// Package memory finds how much memory the process may use, and divides it between the store,
// the log and the clients. It knows nothing of what they keep there.
//
// Start reading at shares.go.
package memory
