// Package volume gives the servers of a test small volumes of their own, and fills those. It needs Linux and root.
//
// It must never fill a disk of the machine, or leave a volume mounted.
package volume
