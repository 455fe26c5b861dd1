package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// memberVariable is set in the environment of a process that is to be a member.
const memberVariable = "VECHE_BENCH_MEMBER"

func main() {
	if os.Getenv(memberVariable) != "" {
		if err := serve(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	var o options
	proposers := "1,64,512"
	o.only = regexp.MustCompile("")
	flag.TextVar(o.only, "only", o.only, "`regexp` for the names of the workloads, such as counter or bbolt")
	flag.IntVar(&o.slices, "slices", 15, "`number` of turns of a third of a second, with a state on disk")
	flag.DurationVar(&o.each, "for", 5*time.Second, "`duration` of each measurement of throughput")
	flag.IntVar(&o.rounds, "rounds", 3, "`number` of measurements of each kind")
	flag.StringVar(&proposers, "proposers", proposers, "`numbers` of proposers")
	flag.Int64Var(&o.commands, "commands", 1_000_000, "`number` of commands before memory is measured again")
	flag.DurationVar(&o.rest, "rest", 5*time.Second, "`duration` of rest before memory is measured")
	flag.IntVar(&o.kills, "kills", 5, "`number` of leaders to kill")
	flag.StringVar(&o.dir, "dir", os.TempDir(), "`folder` for data, on the disk to measure")
	flag.StringVar(&o.profiles, "profiles", "", "`folder` for CPU and heap profiles of all members")
	flag.Parse()
	for n := range strings.SplitSeq(proposers, ",") {
		p, err := strconv.Atoi(n)
		if err != nil || p < 1 {
			fmt.Fprintf(os.Stderr, "-proposers: %q is not a number of proposers, like 64\n", n)
			os.Exit(2)
		}
		o.proposers = append(o.proposers, p)
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // it ends the members, and so run, which cleans up
	var err error
	if o.profiles != "" {
		err = os.MkdirAll(o.profiles, 0o750)
	}
	if err == nil && o.only.MatchString(nameCounter) {
		err = run(o, os.Stdout, os.Stderr)
	}
	if err == nil && o.slices > 0 {
		err = runOnDisk(o, os.Stdout, os.Stderr)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type options struct {
	proposers     []int
	each, rest    time.Duration
	rounds, kills int
	commands      int64
	dir, profiles string
	only          *regexp.Regexp
	slices        int
}

// load is what was measured with one number of proposers, in all rounds.
type load struct {
	latency   histogram
	took, cpu time.Duration
}

// figures is what was measured of one library.
type figures struct {
	loads       map[int]*load // by number of proposers
	idle, after uint64        // bytes
	failovers   []time.Duration
}

// run measures the counter in memory, and writes a table to out and each step to progress.
func run(o options, out, progress io.Writer) (err error) {
	dir, err := os.MkdirTemp(o.dir, "veche-hashicorp-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	sync, err := syncTime(dir)
	if err != nil {
		return err
	}
	all := map[string]*figures{}
	var clusters []*cluster
	defer func() {
		for _, c := range clusters {
			err = errors.Join(err, c.stop())
		}
	}()
	for _, library := range []string{nameVeche, nameHashicorp} {
		c, err := startCluster(library, workload{Name: nameCounter}, dir, o.profiles)
		if err != nil {
			return err
		}
		clusters = append(clusters, c)
		all[library] = &figures{loads: map[int]*load{}}
	}
	if err := measureMemory(o, clusters, all, progress); err != nil {
		return err
	}
	for range o.rounds {
		for _, proposers := range o.proposers {
			for _, c := range clusters {
				if err := measureLoad(o, c, proposers, all[c.library], progress); err != nil {
					return err
				}
			}
		}
	}
	for range o.kills {
		for _, c := range clusters {
			took, err := c.failOver()
			if err != nil {
				return err
			}
			fmt.Fprintf(progress, "%s: a write %v after the leader was killed\n", c.library, took)
			all[c.library].failovers = append(all[c.library].failovers, took)
		}
	}
	fmt.Fprintf(out, "Three processes each, commands of %d bytes, %d rounds of %v; a sync takes %.2f ms\n", commandBytes, o.rounds, o.each, ms(sync))
	return writeTable(out, o, all)
}
