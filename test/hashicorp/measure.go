package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"
)

// measureMemory reads the memory of members that rest, before and after many commands.
func measureMemory(o options, clusters []*cluster, all map[string]*figures, progress io.Writer) error {
	time.Sleep(o.rest)
	for _, c := range clusters {
		_, idle, err := c.usage()
		if err != nil {
			return err
		}
		all[c.library].idle = idle
	}
	for _, c := range clusters {
		for left := o.commands; left > 0; {
			leader, err := c.leader()
			if err != nil {
				return err
			}
			r, err := c.load(leader, task{Proposers: slices.Max(o.proposers), Commands: left, For: time.Hour})
			if err != nil {
				return err
			}
			left -= int64(r.Latency.count()) // all, unless leadership was lost
		}
		time.Sleep(o.rest)
		_, after, err := c.usage()
		if err != nil {
			return err
		}
		f := all[c.library]
		f.after = after
		fmt.Fprintf(progress, "%s: %.1f MiB idle, %.1f after %d commands\n", c.library, mib(f.idle), mib(after), o.commands)
	}
	return nil
}

// measureLoad measures one cluster once. It begins again if leadership is lost.
func measureLoad(o options, c *cluster, proposers int, f *figures, progress io.Writer) error {
	for {
		leader, err := c.leader()
		if err != nil {
			return err
		}
		before, _, err := c.usage()
		if err != nil {
			return err
		}
		r, err := c.load(leader, task{Proposers: proposers, Commands: 1 << 62, For: o.each})
		if err == nil {
			err = c.awaitApplied() // what followers have put off counts too
		}
		if err != nil {
			return err
		}
		after, _, err := c.usage()
		if err != nil {
			return err
		}
		if r.Err != "" || !r.Leads {
			fmt.Fprintf(progress, "%s, %d proposers: once more, since leadership was lost: %s\n", c.library, proposers, r.Err)
			continue
		}
		l := &load{took: r.Took, cpu: after - before, latency: *r.Latency}
		fmt.Fprintf(progress, "%s, %d proposers: %.0f commands per second, %.0f µs of CPU each\n", c.library, proposers, l.rate(), l.cost())
		if sum := f.loads[proposers]; sum != nil {
			l.took, l.cpu = l.took+sum.took, l.cpu+sum.cpu
			l.latency.add(&sum.latency)
		}
		f.loads[proposers] = l
		return nil
	}
}

// rate returns commands per second.
func (l *load) rate() float64 { return float64(l.latency.count()) / l.took.Seconds() }

// cost returns microseconds of processor time per command, of all members together.
func (l *load) cost() float64 { return float64(l.cpu.Microseconds()) / float64(l.latency.count()) }

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func mib(bytes uint64) float64 { return float64(bytes) / (1 << 20) }

// writeTable writes what was measured. The last column says how many times better Veche is.
func writeTable(out io.Writer, o options, all map[string]*figures) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	v, h := all[nameVeche], all[nameHashicorp]
	fmt.Fprintf(w, "\t%s\t%s\tveche is better\n", nameVeche, nameHashicorp)
	less := func(what string, v, h float64) { fmt.Fprintf(w, "%s\t%.4g\t%.4g\t%.2f ×\n", what, v, h, h/v) }
	for _, p := range o.proposers {
		v, h := v.loads[p], h.loads[p]
		if v == nil {
			continue // there were no rounds
		}
		fmt.Fprintf(w, "%d proposers: commands per second\t%.0f\t%.0f\t%.2f ×\n", p, v.rate(), h.rate(), v.rate()/h.rate())
		less("  CPU µs per command, three processes", v.cost(), h.cost())
		less("  latency, p50 in ms", ms(v.latency.quantile(0.5)), ms(h.latency.quantile(0.5)))
		less("  latency, p99 in ms", ms(v.latency.quantile(0.99)), ms(h.latency.quantile(0.99)))
	}
	less("resident MiB of the largest process, idle", mib(v.idle), mib(h.idle))
	less(fmt.Sprintf("  after %d commands", o.commands), mib(v.after), mib(h.after))
	if o.kills > 0 {
		less(fmt.Sprintf("kill -9 of the leader to the next write, median of %d in ms", o.kills), median(v.failovers), median(h.failovers))
	}
	return w.Flush()
}

// median returns the median in milliseconds.
func median(d []time.Duration) float64 {
	slices.Sort(d)
	return ms(d[len(d)/2])
}

// syncTime returns the median time of a small durable write in dir.
func syncTime(dir string) (time.Duration, error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var all []time.Duration
	for range 101 {
		begin := time.Now()
		if _, err := f.Write(make([]byte, commandBytes)); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
		all = append(all, time.Since(begin))
	}
	slices.Sort(all)
	return all[len(all)/2], nil
}
