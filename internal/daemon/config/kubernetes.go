package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Witness is where candidates record their voters. It is a Lease of Kubernetes.
type Witness struct {
	Name  string
	Port  uint16
	TTL   time.Duration // of this candidate's steward
	Later bool          // this process has been a client of another one in its pod

	Timeout time.Duration // of --witness
}

// IsLease reports whether a value of --peers is meant as a Lease.
func IsLease(peers string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(peers)), "kubernetes:")
}

func parsePort(text string) (uint16, error) {
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil || number == 0 {
		return 0, fmt.Errorf("the port %q is no number from 1 to 65535", text)
	}
	return uint16(number), nil
}

// String returns the value of --peers.
func (w Witness) String() string {
	return fmt.Sprintf("kubernetes:%s:%d", w.Name, w.Port)
}
