package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"veche/cluster"
	"veche/internal/dev/journal"
)

const (
	// insideVariable is set for the process that has namespaces of its own.
	insideVariable = "VECHE_DEPLOYS_INSIDE"
	// foundingWait is longer than the wait of founders with dnsDelay.
	foundingWait = 17 * time.Second
)

// deploys replaces the containers of an application in all the usual ways.
type deploys struct {
	*fleet
	containers             *containerSite
	nodes, rolls, scaledTo int
	ipv6                   bool
}

func newDeploys(flags *flag.FlagSet) *deploys {
	d := &deploys{}
	flags.IntVar(&d.nodes, "nodes", 3, "how many nodes the application has")
	flags.IntVar(&d.rolls, "rolls", 50, "how many rolling deploys are made")
	flags.IntVar(&d.scaledTo, "scale", 20, "to how many nodes the application is scaled")
	flags.BoolVar(&d.ipv6, "ipv6", false, "use IPv6 alone")
	return d
}

// isolate runs this command line again in new namespaces, which end with it. It first looks for some programs.
func isolate(ctx context.Context, programs ...string) error {
	for _, program := range append(programs, "unshare", "nsenter", "ip") {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w; containers need Linux, root, util-linux, iproute2 and dnsmasq-base", err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "unshare", slices.Concat([]string{"--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh", self}, os.Args[1:])...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), insideVariable+"=1"), os.Stdout, os.Stderr
	return cmd.Run()
}

func (d *deploys) run(ctx context.Context, t tools) (err error) {
	network := netip.MustParsePrefix("10.77.0.0/16")
	if d.ipv6 {
		network = netip.MustParsePrefix("fd77::/64")
	}
	if d.containers, err = newContainerSite(network, d.nodes); err != nil {
		return err
	}
	defer d.containers.close()
	history, err := sail(ctx, t, d.containers, func(f *fleet) error {
		d.fleet = f
		for _, scene := range []func(context.Context) error{d.begin, d.rollAll, d.scale, d.blueAndGreen, d.dnsOutage, d.allAtOnce} {
			if err := scene(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		fmt.Printf("%d nodes have had %d terms with increasing tokens. No two were valid at once.\n", d.started, len(history))
	}
	return err
}

func (d *deploys) begin(ctx context.Context) error {
	began := time.Now()
	err := d.add(ctx, d.nodes)
	if err == nil {
		fmt.Printf("The first start of %d nodes has taken %s.\n", d.nodes, rounded(time.Since(began)))
	}
	return err
}

// rollAll makes the rolling deploys. They take SIGTERM and SIGKILL in turn, and start the new node before or after that.
func (d *deploys) rollAll(ctx context.Context) error {
	gaps := map[syscall.Signal][]time.Duration{}
	signals := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}
	for i := range d.rolls {
		sig, surge := signals[i%2], i%4 == 0 || i%4 == 3
		gap, err := d.unbroken(ctx, func() error { return d.roll(ctx, sig, surge, func(_, _ *vessel) {}) })
		if err != nil {
			return fmt.Errorf("rolling deploy %d: %w", i+1, err)
		}
		fmt.Printf("Rolling deploy %d of %d (%v, surge %t): at most %s without a master.\n", i+1, d.rolls, sig, surge, rounded(gap))
		gaps[sig] = append(gaps[sig], gap)
	}
	for _, sig := range signals {
		if all := slices.Sorted(slices.Values(gaps[sig])); len(all) > 0 {
			fmt.Printf("Longest time without a master in a deploy (%v): median %s, worst %s of %d.\n", sig, rounded(all[len(all)/2]), rounded(all[len(all)-1]), len(all))
		}
	}
	return nil
}

// scale stops the oldest nodes at once, among which are the master and voters.
func (d *deploys) scale(ctx context.Context) error {
	gap, err := d.unbroken(ctx, func() error {
		if err := d.add(ctx, d.scaledTo-d.nodes); err != nil {
			return err
		}
		return errors.Join(d.stop(ctx, syscall.SIGTERM, d.running[:d.scaledTo-d.nodes]...), d.awaitReady(ctx))
	})
	if err == nil {
		fmt.Printf("Scaling to %d nodes and back: at most %s without a master.\n", d.scaledTo, rounded(gap))
	}
	return err
}

// blueAndGreen starts a second set, which at first reaches only itself and DNS. Then it stops the first set.
func (d *deploys) blueAndGreen(ctx context.Context) error {
	gap, err := d.unbroken(ctx, func() error {
		blue := slices.Clone(d.running)
		d.containers.hidden = blue
		green, err := d.start(d.nodes)
		if err != nil {
			return err
		}
		if cluster.Pause(ctx, foundingWait); slices.ContainsFunc(green, (*vessel).ready) {
			return errors.New("a green node is ready, although it is cut off")
		}
		return errors.Join(d.containers.reveal(green), d.awaitReady(ctx), d.stop(ctx, syscall.SIGTERM, blue...), d.awaitReady(ctx))
	})
	if err == nil {
		fmt.Printf("A green set beside the blue one, at first cut off from it: at most %s without a master.\n", rounded(gap))
	}
	return err
}

// dnsOutage stops DNS until the master's term has ended.
func (d *deploys) dnsOutage(ctx context.Context) error {
	gap, err := d.unbroken(ctx, func() error {
		master, err := d.Master(ctx)
		if err = errors.Join(err, d.containers.dnsmasq.Process.Signal(syscall.SIGSTOP)); err != nil {
			return err
		}
		if _, err := d.Find(ctx, "the end of the master's term", func(t journal.Term) bool { return t.Job == master.Job && t.Ended }); err != nil {
			return err
		}
		return errors.Join(d.containers.dnsmasq.Process.Signal(syscall.SIGCONT), d.awaitReady(ctx))
	})
	if err == nil {
		fmt.Printf("DNS fails until the master has stopped: %s without a master, and the cluster is the same.\n", rounded(gap))
	}
	return err
}

func (d *deploys) allAtOnce(ctx context.Context) error {
	began, founders := time.Now(), d.foundersSoFar()
	if err := errors.Join(d.stop(ctx, syscall.SIGKILL, d.running...), d.add(ctx, d.nodes)); err != nil {
		return err
	}
	master, err := d.Master(ctx)
	if err == nil && d.foundersSoFar() == founders {
		err = errors.New("all nodes were killed, and yet no cluster was founded")
	}
	if err == nil {
		fmt.Printf("All nodes killed and replaced at once: %s without a master.\n", rounded(master.First.Sub(began)))
	}
	return err
}
