//go:build !linux && !darwin

package listen

func limitUnsentOf(uintptr) {}
