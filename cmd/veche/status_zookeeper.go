package main

import (
	"fmt"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/service/api"
)

// zooKeeperFacts returns sentences on ZooKeeper's tree, as the most advanced member has it, and on the members' ports for its clients.
func (s *statusSurvey) zooKeeperFacts() (out []string) {
	var newest *api.StatusReport
	var ports []string
	for _, v := range s.members {
		if v.Report == nil || v.Report.ZooKeeper == nil {
			continue
		}
		if newest == nil || v.Report.Applied > newest.Applied {
			newest = v.Report
		}
		var at []string
		z := v.Report.ZooKeeper
		if z.Address != "" {
			at = append(at, "at "+z.Address)
		}
		if z.TLSAddress != "" {
			at = append(at, "with TLS at "+z.TLSAddress)
		}
		if at != nil {
			ports = append(ports, fmt.Sprintf("%s serves ZooKeeper's clients %s (connections: %d, watches: %d)", v.Label(), cli.Printable(strings.Join(at, " and ")), z.Connections, z.Watches))
		}
	}
	if newest != nil && newest.ZooKeeper.Nodes > 0 && len(s.clusters) == 1 {
		out = append(out, "ZooKeeper's tree has "+repair.TreeText(newest.ZooKeeper.TreeReport))
	}
	return append(out, ports...)
}
