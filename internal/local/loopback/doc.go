// Package loopback is the network between processes on this machine: reserved ports, and a proxy
// whose links can be cut. It imports only the standard library, because the library's tests use
// it, and what they import ends up in the go.sum of every user.
package loopback
