//go:build !linux

package cluster

import (
	"errors"
	"time"
)

// Silence needs Linux.
func (c *Cluster) Silence(int) (time.Time, error) {
	return time.Time{}, errors.New("only Linux has life lanes")
}
