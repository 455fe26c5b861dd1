//go:build !unix

package check

import "time"

// processorTime returns 0, since the system does not report it.
func processorTime() time.Duration { return 0 }
