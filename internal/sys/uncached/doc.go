// Package uncached reads files from the disk, past the kernel's cache, as the first start after a reboot does.
// It does so only on Linux.
//
// What it must never do: change a file, or even its access time, since an idle member writes nothing.
//
// Where to start reading: file_linux.go.
package uncached
