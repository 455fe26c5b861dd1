//go:build !linux

package process

import (
	"io"
	"os"
)

// QuietPipe returns the file itself on this system.
func QuietPipe(f *os.File) io.ReadWriter { return f }
