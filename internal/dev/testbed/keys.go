package testbed

import (
	"os"
	"path/filepath"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secret"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// makeKeys makes the authority or the secret, and the test's keys, if the options ask for them.
func (c *Cluster) makeKeys() {
	if c.options.TLS {
		var err error
		c.authority = securetest.New(c)
		c.Keys, err = secure.Open(c.authority.Dir(secure.Operator, "test"), nil)
		testenv.Check(c, err)
	} else if c.options.Secret {
		c.secret = c.takeSecret(secret.New())
	}
}

// takeSecret gives the test the keys of a secret, and returns a file that has it.
func (c *Cluster) takeSecret(text string) (file string) {
	file = filepath.Join(c.TempDir(), "secret")
	testenv.Check(c, os.WriteFile(file, []byte(text), 0o600))
	self := secure.Identity{Cluster: "veche", Role: secure.Operator, Name: "test"}
	keys, err := secure.OpenSecret(secret.Source{Setting: "--secret-file", File: file}, self, nil)
	testenv.Check(c, err)
	c.Keys = keys
	return file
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
