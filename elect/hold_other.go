//go:build !linux

package elect

import "time"

// hold does nothing, since only stewards on Linux send that line.
func (*process) hold(string, time.Duration) {}
