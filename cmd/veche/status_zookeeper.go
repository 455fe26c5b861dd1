package main

import (
	"fmt"

	"veche/internal/api"
	"veche/internal/cli"
	"veche/internal/repair"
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
		if z := v.Report.ZooKeeper; z.Address != "" {
			ports = append(ports, fmt.Sprintf("%s serves ZooKeeper's clients at %s (connections: %d, watches: %d)", v.Label(), cli.Printable(z.Address), z.Connections, z.Watches))
		}
	}
	if newest != nil && newest.ZooKeeper.Nodes > 0 && len(s.clusters) == 1 {
		out = append(out, "ZooKeeper's tree has "+repair.TreeText(newest.ZooKeeper.TreeReport))
	}
	return append(out, ports...)
}
