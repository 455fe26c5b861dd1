//go:build !unix

package listen

// OpenFilesMax returns a guess at how many files the process may open.
func OpenFilesMax() int { return filesGuess }
