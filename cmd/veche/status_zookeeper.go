package main

import (
	"fmt"
	"maps"
	"slices"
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
	return slices.Concat(out, ports, s.zooKeeperSettingFacts())
}

// zooKeeperSettingFacts returns a warning for each setting that differs among the members that report it.
func (s *statusSurvey) zooKeeperSettingFacts() (out []string) {
	names := map[string]map[string][]string{} // by flag and value
	for _, v := range s.members {
		if v.Report == nil || v.Report.ZooKeeper == nil {
			continue
		}
		for flag, value := range v.Report.ZooKeeper.Settings {
			if names[flag] == nil {
				names[flag] = map[string][]string{}
			}
			names[flag][value] = append(names[flag][value], v.Label())
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(names)) {
		var groups []string
		for _, value := range slices.Sorted(maps.Keys(names[flag])) {
			groups = append(groups, value+" on "+strings.Join(names[flag][value], ", "))
		}
		if len(groups) > 1 && len(s.clusters) <= 1 {
			out = append(out, cli.Printable(fmt.Sprintf("warning: --%s is %s; give all members the same value", flag, strings.Join(groups, " but "))))
		}
	}
	return out
}
