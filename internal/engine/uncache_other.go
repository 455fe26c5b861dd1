//go:build !linux

package engine

import "github.com/cockroachdb/pebble/v2/vfs"

func uncache(vfs.FS, string) {}
