//go:build !linux && !darwin

package listen

func limitUnsentOf(uintptr) {}

// OpenFilesMax returns a guess at how many files the process may open.
func OpenFilesMax() int { return filesGuess }
