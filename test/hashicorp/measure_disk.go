package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"text/tabwriter"
	"time"
)

// workloads are the states on disk that are compared.
var workloads = []workload{
	{"bbolt, ordered keys", "bbolt", 10_000, false, commandBytes},
	{"bbolt, random keys", "bbolt", 10_000, true, commandBytes},
	{"bbolt, 16 KiB", "bbolt", 1000, false, 16 << 10},
	{"bbolt, 30 MB", "bbolt", 117_000, true, commandBytes},
	{"bbolt, 300 MB", "bbolt", 1_170_000, true, commandBytes},
	{"SQLite, ordered keys", "SQLite", 10_000, false, commandBytes},
	{"SQLite, random keys", "SQLite", 10_000, true, commandBytes},
}

// diskCases take turns in slices of diskSlice, since the speed of a disk changes from second to second.
var diskCases = []string{nameVeche, nameHashicorp, nameHashicorp1024, nameAlone}

const diskSlice = time.Second / 3

// runOnDisk measures the workloads that o selects, and writes a table to out.
func runOnDisk(o options, out, progress io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "commands per second, and CPU µs for each\tproposers\t")
	for _, name := range diskCases {
		fmt.Fprint(table, name, "\t")
	}
	fmt.Fprintln(table, "veche is better than "+nameHashicorp)
	for _, w := range workloads {
		if !o.only.MatchString(w.Name) {
			continue
		}
		fmt.Fprintln(progress, w.Name)
		all, err := measureWorkload(o, w, progress)
		if err != nil {
			return err
		}
		for _, p := range o.proposers {
			fmt.Fprintf(table, "%s\t%d\t", w.Name, p)
			for _, name := range diskCases {
				fmt.Fprintf(table, "%.0f, %.0f\t", all[name].loads[p].rate(), all[name].loads[p].cost())
			}
			v, h := all[nameVeche].loads[p], all[nameHashicorp].loads[p]
			fmt.Fprintf(table, "%.2f ×, %.2f ×\n", v.rate()/h.rate(), h.cost()/v.cost())
		}
	}
	return table.Flush()
}

// measureWorkload measures all cases with one workload.
func measureWorkload(o options, w workload, progress io.Writer) (all map[string]*figures, err error) {
	dir, err := os.MkdirTemp(o.dir, "veche-hashicorp-")
	if err != nil {
		return nil, err
	}
	var clusters []*cluster
	defer func() {
		for _, c := range clusters {
			err = errors.Join(err, c.stop())
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	all, o.each = map[string]*figures{}, diskSlice
	for _, name := range diskCases {
		c, err := startCluster(name, w, dir, o.profiles)
		if err != nil {
			return nil, err
		}
		clusters, all[name] = append(clusters, c), &figures{loads: map[int]*load{}}
	}
	for range o.slices {
		for _, proposers := range o.proposers {
			for _, c := range clusters {
				if err := measureLoad(o, c, proposers, all[c.library], progress); err != nil {
					return nil, err
				}
			}
		}
	}
	return all, nil
}

// loadAll has all members of a cluster without Raft carry out a task at once. Its report counts a third of their
// commands, as each command of a real cluster is applied three times.
func (c *cluster) loadAll(t task) (report, error) {
	var all sync.WaitGroup
	reports, errs := make([]report, len(c.members)), make([]error, len(c.members))
	for k, m := range c.members {
		all.Go(func() { reports[k], errs[k] = m.do(t) })
	}
	all.Wait()
	sum := report{Leads: true, Latency: &histogram{}}
	for k, r := range reports {
		if r.Err != "" || errs[k] != nil {
			return sum, errors.Join(errs[k], errors.New(r.Err))
		}
		sum.Took += r.Took / time.Duration(len(reports))
		sum.Latency.add(r.Latency)
	}
	rest := uint32(0)
	for k, n := range sum.Latency {
		sum.Latency[k], rest = (n+rest)/uint32(len(reports)), (n+rest)%uint32(len(reports))
	}
	return sum, nil
}
