package config

import (
	"net"
	"strconv"
	"strings"
	"unicode"

	"veche/internal/daemon/cli"
)

// failureDomainMax is the length of a label's value in Kubernetes.
const failureDomainMax = 63

// Ephemeral has the settings of a candidate that comes and goes.
type Ephemeral struct {
	Witness Witness

	FailureDomain string // the zone of this candidate; may be empty
}

// checkEphemeral is checkAddresses for an ephemeral candidate. It leaves AdvertisePeer empty if the candidate has to find it out.
func (c *Config) checkEphemeral() (err error) {
	e := c.Ephemeral
	switch {
	case c.Given["advertise-client"]:
		return cli.Usagef("--advertise-client has no use with --witness, since clients reach a voter at its peer port")
	case len(e.FailureDomain) > failureDomainMax || strings.ContainsFunc(e.FailureDomain, outsideDomainName):
		return cli.Usagef("--failure-domain is %q; it must have at most %d letters, digits and characters of -_./: as in eu-west-1a", e.FailureDomain, failureDomainMax)
	}
	if err := c.checkByWitness(); err != nil {
		return err
	}
	ports, _ := c.Ports() // checkListen reports the error
	for _, p := range ports {
		if p.IsSocket() || p.IsTLS() != c.OwnKeys() && p.Flag != "listen-http" {
			return cli.Usagef("%s cannot be used with --witness; give an address of the form host:port", p.Text)
		}
	}
	if !c.OwnKeys() && !c.Insecure && !IsLocal(c.ListenPeer) {
		return cli.Usagef("the peer port %s can be reached from beyond this machine and has no TLS: give all candidates one secret in VECHE_SECRET (veche secret makes one), "+
			"or pass --insecure-i-understand if the network is yours alone", c.ListenPeer)
	}
	return c.checkListen()
}

// outsideDomainName reports whether the name of a failure domain may not have a character. That catches a variable which was not expanded.
func outsideDomainName(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:", r) || r > unicode.MaxASCII
}

// listenUnlessGiven sets the default of --listen-peer.
func (c *Config) listenUnlessGiven(host string, port int) {
	if !c.Given["listen-peer"] {
		c.ListenPeer = net.JoinHostPort(host, strconv.Itoa(port))
	}
}
