//go:build !linux

package uncached

// Drop does nothing.
func Drop(string) (read int64, differs bool) { return 0, false }

// KeepAccessTime does nothing.
func KeepAccessTime(uintptr) {}
