//go:build !cgo || !linux

package engine

// returnFreedMemory is needed only with glibc.
func returnFreedMemory() {}
