package engine

import "github.com/cockroachdb/pebble/v2/vfs"

// Space returns the bytes that this process may still write to the file system of a directory, and the
// size of that. Both are 0 if they are not known.
func Space(dir string) (free, total int64) {
	return SpaceOn(vfs.Default, dir)
}

// SpaceOn is Space on another file system.
func SpaceOn(fs vfs.FS, dir string) (free, total int64) {
	usage, err := fs.GetDiskUsage(dir)
	if err != nil {
		return 0, 0
	}
	return int64(usage.AvailBytes), int64(usage.TotalBytes)
}
