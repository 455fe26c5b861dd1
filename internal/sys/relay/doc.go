// Package relay calls a program's functions and its logger on a separate goroutine, so that a
// member keeps running if they block or call it back. It recovers no panic.
package relay
