package daemon

import (
	"os"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
)

// shownFlags returns the flags that this server has, for a message. A digest stays out of logs, since its password can be guessed from it.
func (c *Setup) shownFlags() []string {
	const digest = "--zookeeper-super-digest="
	flags := slices.Clone(c.Said)
	for k, flag := range flags {
		if strings.HasPrefix(flag, digest) {
			flags[k] = digest + "NAME:HASH"
		}
	}
	return flags
}

// againCommand is the command line that this server has, but to start a cluster that was founded.
func (c *Setup) againCommand() string {
	parts := append([]string{"veche", "serve"}, c.shownFlags()...)
	if !c.Given["data-dir"] {
		parts = append(parts, cli.FlagText("data-dir", c.DataDir))
	}
	return strings.Join(parts, " ")
}

// joinCommand is the command line that this server has, but to join a cluster.
func (c *Setup) joinCommand(endpoints string) string {
	if c.Embedded {
		return "the same command, with " + cli.FlagText("join", endpoints)
	}
	parts := []string{"veche", "serve"}
	for _, flag := range c.shownFlags() {
		if !strings.HasPrefix(flag, "--initial-cluster") && !strings.HasPrefix(flag, "--join=") {
			parts = append(parts, flag)
		}
	}
	if own := c.PeerAddr(""); !c.Given["advertise-peer"] && own != c.ListenPeer {
		parts = append(parts, cli.FlagText("advertise-peer", own))
	}
	variable := func(name string) bool { return os.Getenv(name) != "" }
	if c.ConfigFile != "" || slices.ContainsFunc([]string{"VECHE_INITIAL_CLUSTER", "ETCD_INITIAL_CLUSTER"}, variable) {
		parts = append(parts, cli.FlagText("initial-cluster", "")) // which goes before the file and the variable
	}
	return strings.Join(append(parts, cli.FlagText("join", endpoints)), " ")
}

// fullError is what a server says that has no room, at its end or at its start.
func (c *Setup) fullError() error {
	return cli.Failf("the disk is full: free space on %s, and start %s again; nothing that was confirmed is lost", c.DataDir, c.Name)
}
