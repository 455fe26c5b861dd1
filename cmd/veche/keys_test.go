package main

import (
	"bytes"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// certify gives all members and the test the keys of a new authority, and returns that.
func certify(c *testbed.Cluster) *securetest.Cluster {
	keys := securetest.New(c)
	for _, m := range c.Members {
		m.Flags = append(m.Flags, "--tls", keys.Dir(secure.Member, m.Name))
	}
	c.Keys = openKeys(c.T, keys.Dir(secure.Operator, "anna"))
	return keys
}

// Goal: the commands that are printed to be copied work in a cluster with TLS. Method: add and
// remove a member with keys.
func TestMember_CommandsToCopyHaveKeys(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		n1 := c.Add("n1")
		keys := certify(c)
		c.Found(n1)
		for _, step := range []struct{ args, want string }{
			{"add 127.0.0.1:9 --detach --name late", "veche serve --name late --tls late --listen-peer 127.0.0.1:9 --join "},
			{"remove late", "veche certs --revoke late"},
		} {
			var out, errs bytes.Buffer
			args := append([]string{"member", "--endpoints", n1.ClientAddr(), "--tls", keys.Dir(secure.Operator, "anna")}, strings.Fields(step.args)...)
			if code := run(c.Context(), args, &out, &errs); code != 0 || !strings.Contains(out.String(), step.want) {
				c.Errorf("veche member %s ends with %d: %s%s", step.args, code, &out, &errs)
			}
		}
	})
}

// Goal: a refusal is reported as what it is, and with the program's name once. Method: one server
// with keys is asked without keys, with those of another authority, and by a reader that writes.
func TestCommands_ReportRefusals(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		n1 := c.Add("n1")
		keys := certify(c)
		c.Found(n1)
		c.Keys = nil
		addr := n1.ClientAddr()
		at, patient, insecure := "--endpoints="+addr, "--timeout=1m", "\nno secure connection to "+addr+": "
		says(c, statusNoAnswer, insecure+"this port speaks TLS", "status", at, patient)
		says(c, statusNoAnswer, insecure+"the certificate is from an authority", "status", at, patient, "--tls", securetest.New(c).Dir(secure.Operator, "bert"))
		text := says(c, cli.Failed, "needs the role writer", "put", "a", "1", at, patient, "--tls", keys.Dir(secure.Reader, "eve"))
		if !strings.HasPrefix(text, "veche: "+addr+": ") || strings.Count(text, "veche: ") != 1 {
			c.Errorf("veche put says %q", text)
		}
	})
}
