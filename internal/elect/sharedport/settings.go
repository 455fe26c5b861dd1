package sharedport

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"veche/internal/daemon/config"
	"veche/internal/rules/sharing"
)

// DirFlag names the setting with the absolute path of the data directory.
const DirFlag = "data-dir"

// Settings returns what makes a candidate the same one, whichever process runs it. Releases compare these texts, so
// their form must not change.
func Settings(c *config.Config) (all []sharing.Setting) {
	add := func(flag, value string) { all = append(all, sharing.Setting{Flag: flag, Value: value}) }
	var peers []string
	for _, p := range c.Peers {
		peers = append(peers, p.Name+"="+p.Addr)
	}
	e := c.Ephemeral
	if e != nil {
		peers = []string{e.Witness.String()}
	}
	add("ephemeral", strconv.FormatBool(e != nil))
	add("cluster-token", c.ClusterToken)
	add("peers", sorted(peers))
	add("join", sorted(c.Seeds))
	if e == nil { // otherwise the address alone is the candidate
		add("name", c.Name)
		dir, _ := filepath.Abs(c.DataDir) // without a working directory, no voter starts
		add(DirFlag, dir)
	} else {
		add("expect", "0") // the candidates of the last release compare these two
		add("dns-delay", "0s")
		add("witness-timeout", e.Witness.Timeout.String())
	}
	add("listen-peer", c.ListenPeer)
	add("life-lanes", strconv.FormatBool(c.LifeLanes))
	for _, s := range [][2]string{
		{"advertise-peer", c.AdvertisePeer}, {"listen-client", c.ListenClient}, {"advertise-client", c.AdvertiseClient}, {"listen-http", c.ListenHTTP},
		{"http-hosts", c.HTTPHosts}, {"election-timeout", c.ElectionTimeout.String()}, {"heartbeat", c.Heartbeat.String()},
	} {
		if !c.Given[s[0]] {
			s[1] = ""
		}
		add(s[0], s[1])
	}
	return all
}

func sorted(list []string) string { return strings.Join(slices.Sorted(slices.Values(list)), ",") }
