package config

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

const (
	// DefaultWitnessTimeout lets terms outlast an outage of 9 s, and a lost majority cost 17 s.
	DefaultWitnessTimeout = 12 * time.Second
	// The least timeout leaves room for a late renewal, and for a change of the leader.
	witnessTimeoutMin, witnessTimeoutMax = 5 * time.Second, 24 * time.Hour
	// WitnessPort is the peer port, unless a flag names another.
	WitnessPort = 7000
	// WitnessForms names the values of --witness, for errors.
	WitnessForms = "it must have the form kubernetes:LEASE"
)

// A Witness is the Lease object of Kubernetes in which candidates record their voters.
type Witness struct {
	Name    string
	Port    uint16
	Timeout time.Duration
	TTL     time.Duration // of this candidate's steward
	Later   bool          // this process has been a client of another one in its pod
}

// IsLease reports whether a text is meant as the name of a Lease.
func IsLease(text string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(text)), "kubernetes:")
}

// ParseWitness reads kubernetes:LEASE. Package kube checks the name.
// The error never repeats the text, which may be secret.
func ParseWitness(text string) (Witness, error) {
	parts := strings.Split(strings.TrimSpace(text), ":")
	switch {
	case IsLease(text) && len(parts) == 3:
		return Witness{}, errors.New("it must have the form kubernetes:LEASE, without a port; " +
			"the peer port is 7000, unless --listen-peer names another")
	case !IsLease(text) || len(parts) != 2 || parts[1] == "":
		return Witness{}, errors.New(WitnessForms)
	}
	return Witness{Name: parts[1], Port: WitnessPort}, nil
}

// String returns the name with the port. The candidates of a pod compare this text, also across releases.
func (w Witness) String() string {
	return fmt.Sprintf("kubernetes:%s:%d", w.Name, w.Port)
}

// Label returns the value of --witness.
func (w Witness) Label() string {
	return "kubernetes:" + w.Name
}

// CheckWitnessTimeout refuses a value of --witness-timeout that cannot work.
func CheckWitnessTimeout(d time.Duration) error {
	if d < witnessTimeoutMin || d > witnessTimeoutMax {
		return cli.Usagef("--witness-timeout is %v; it must be from %v to %v", d, witnessTimeoutMin, witnessTimeoutMax)
	}
	return nil
}

// checkByWitness finds the peer port.
func (c *Config) checkByWitness() error {
	w := &c.Ephemeral.Witness
	if c.AdvertisePeer != "" {
		host, port, _ := net.SplitHostPort(c.AdvertisePeer) // they are empty after an error
		number, err := strconv.ParseUint(port, 10, 16)
		if w.Port = uint16(number); err != nil || number == 0 || host == "" || net.ParseIP(host).IsUnspecified() {
			return cli.Usagef("--advertise-peer is %q; it must be a host:port at which the others reach this candidate",
				c.AdvertisePeer)
		}
	}
	c.listenUnlessGiven("", int(w.Port))
	if urls, err := endpoint.Parse(c.ListenPeer); err == nil && !urls[0].IsSocket() {
		host, port := urls[0].HostPort()
		if cli.Loopback(host) && c.AdvertisePeer == "" {
			c.warn("--listen-peer is on loopback, so no other pod can reach this candidate", "address", c.ListenPeer)
		}
		if port == 0 {
			return cli.Usagef("--listen-peer needs a fixed port with --witness, by which a restarted voter is recognized")
		}
		w.Port = uint16(port)
	}
	return nil
}
