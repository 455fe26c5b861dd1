//go:build !unix

package testenv

// openFilesMax returns a number that no test reaches.
func openFilesMax() int { return 1 << 30 }
