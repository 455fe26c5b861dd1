package testbed

import (
	"os"
	"path/filepath"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secret"
	"veche/secure"
	"veche/secure/securetest"
)

// makeKeys makes the authority or the secret, and the test's keys, if the options ask for them.
func (c *Cluster) makeKeys() {
	var err error
	if c.options.TLS {
		c.authority = securetest.New(c)
		c.Keys, err = secure.Open(c.authority.Dir(secure.Operator, "test"), nil)
	} else if c.options.Secret {
		c.secret = filepath.Join(c.TempDir(), "secret")
		testenv.Check(c, os.WriteFile(c.secret, []byte(secret.New()), 0o600))
		c.Keys, err = secure.OpenSecret(secret.Source{Setting: "--secret-file", File: c.secret}, secure.Identity{Cluster: "veche", Role: secure.Operator, Name: "test"}, nil)
	}
	testenv.Check(c, err)
}

// keyFlags returns the flags that give a new member its keys.
func (c *Cluster) keyFlags(name string) []string {
	if c.options.TLS {
		return []string{"--tls=" + c.authority.Dir(secure.Member, name)}
	}
	if c.options.Secret {
		return []string{"--secret-file=" + c.secret}
	}
	return nil
}
