//go:build !linux

package pgroup

// KillOffspring does nothing on this system, which has no marks.
func KillOffspring() {}
