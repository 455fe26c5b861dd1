package testbed

import (
	"veche/internal/dev/testenv"
	"veche/secure"
	"veche/secure/securetest"
)

// makeKeys makes the authority and the test's keys, if the options ask for them.
func (c *Cluster) makeKeys() {
	var err error
	if c.options.TLS {
		c.authority = securetest.New(c)
		c.keys, err = secure.Open(c.authority.Dir(secure.Operator, "test"), nil)
	}
	testenv.Check(c, err)
}

// keyFlags returns the flags that give a new member its keys.
func (c *Cluster) keyFlags(name string) []string {
	if c.options.TLS {
		return []string{"--tls=" + c.authority.Dir(secure.Member, name)}
	}
	return nil
}
