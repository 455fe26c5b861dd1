package config

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

// A Witness is where candidates record their voters. It is a Lease of Kubernetes.
type Witness struct {
	Name  string
	Port  uint16
	TTL   time.Duration // of this candidate's steward
	Later bool          // this process has been a client of another one in its pod

	Timeout time.Duration // of --witness; 0 with --peers
}

// IsLease reports whether a value of --peers is meant as a Lease.
func IsLease(peers string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(peers)), "kubernetes:")
}

// ParseLease reads kubernetes:LEASE:PORT. Package kube checks the name.
func ParseLease(text string) (Witness, error) {
	parts := strings.Split(strings.TrimSpace(text), ":")
	if len(parts) != 3 || parts[1] == "" {
		return Witness{}, errors.New("it must have the form kubernetes:LEASE:PORT")
	}
	port, err := parsePort(parts[2])
	return Witness{Name: parts[1], Port: port}, err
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

// checkByLease makes sure that only one process of a pod can answer at the recorded port.
func (c *Config) checkByLease() error {
	if c.Ephemeral.Witness.Timeout != 0 {
		return c.checkByWitness()
	}
	want := c.Ephemeral.Witness.Port
	if a, err := netip.ParseAddrPort(c.AdvertisePeer); c.AdvertisePeer != "" && (err != nil || a.Port() != want) {
		return cli.Usagef("--advertise-peer is %q; it must be an IP address of this pod, with the port %d", c.AdvertisePeer, want)
	}
	c.listenUnlessGiven("", int(want))
	if urls, err := endpoint.Parse(c.ListenPeer); err == nil {
		if _, port := urls[0].HostPort(); port != int(want) {
			return cli.Usagef("--listen-peer has the port %d, but --peers tells the others to dial the port %d; make them equal", port, want)
		}
	}
	return nil
}
