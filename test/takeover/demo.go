package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/sys/sleep"
)

// demo plays the situations of docs/teach/model.md with five Erlang nodes.
type demo struct {
	*field
	step  bool
	input *bufio.Reader
}

func newDemo(flags *flag.FlagSet) *demo {
	d := &demo{input: bufio.NewReader(os.Stdin)}
	flags.BoolVar(&d.step, "step", false, "wait for Enter before each scene")
	return d
}

func (d *demo) run(ctx context.Context, t tools) error {
	scenes := []struct {
		title string
		play  func(context.Context) error
	}{
		{"Five Erlang nodes start. Each is a voter; nothing else runs.", d.begin},
		{"A replica crashes.", d.replicaCrash},
		{"The master crashes.", d.masterCrash},
		{"The network splits.", d.split},
		{"The master freezes, and returns.", d.frozen},
	}
	history, err := run(ctx, t, setup{kind: erlang, nodes: 5, peers: true, proxied: true, ttl: defaultTTL}, func(f *field) error {
		d.field = f
		for i, scene := range scenes {
			fmt.Printf("\n%d. %s\n", i+1, scene.title)
			d.pause(ctx)
			if err := scene.play(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err = judge(history, err); err != nil {
		return err
	}
	fmt.Printf("\n%d. All nodes are redeployed.\n", len(scenes)+1)
	d.pause(ctx)
	more, err := run(ctx, t, setup{kind: erlang, nodes: 3, peers: true, listed: true}, func(f *field) error {
		d.field = f
		return d.redeploy(ctx)
	})
	if err = judge(more, err); err == nil {
		fmt.Printf("\n%d terms with increasing tokens. No two were valid at once.\n", len(history)+len(more))
	}
	return err
}

// judge returns an error if the history has two masters, or else err.
func judge(history []journal.Term, err error) error {
	if found := journal.Violations(history); len(found) > 0 {
		return fmt.Errorf("two masters: %s", strings.Join(found, "; "))
	}
	return err
}

func (d *demo) pause(ctx context.Context) {
	if !d.step {
		sleep.For(ctx, 500*time.Millisecond)
		return
	}
	fmt.Print("   [Enter]")
	entered := make(chan struct{})
	go func() {
		defer close(entered)
		_, _ = d.input.ReadString('\n') // without input the demo continues
	}()
	select {
	case <-entered:
	case <-ctx.Done():
	}
}

func say(format string, args ...any) { fmt.Printf("   "+format+"\n", args...) }

// announce says who is the master, and for how long none was since a fault.
func (d *demo) announce(master journal.Term, fault time.Time) {
	if gap := journal.Vacancy(d.History(), fault, master.First); gap > 0 {
		say("Master: %v. No master for %s.", master.Job, rounded(gap))
	} else {
		say("Master: still %v, without a gap.", master.Job)
	}
}

// rejoin restarts a node if need be, and waits until the queue is whole.
func (d *demo) rejoin(ctx context.Context, what string) error {
	master, err := d.fill(ctx)
	if err == nil {
		say("%s All five are in the queue; the master is %v.", what, master.Job)
	}
	return err
}

func (d *demo) begin(ctx context.Context) error {
	begun := time.Now()
	master, err := d.fill(ctx)
	if err == nil {
		d.announce(master, begun)
	}
	return err
}

func (d *demo) replicaCrash(ctx context.Context) error {
	master, err := d.Master(ctx)
	if err != nil {
		return err
	}
	victim, fault := (master.Node+1)%d.nodes, time.Now()
	say("kill -KILL %s", nodeName(victim))
	if err := d.end(victim, release); err != nil {
		return err
	}
	if err := d.awaitQueue(ctx, d.nodes-1); err != nil {
		return err
	}
	if master, err = d.Master(ctx); err != nil {
		return err
	}
	d.announce(master, fault)
	return d.rejoin(ctx, nodeName(victim)+" has restarted.")
}

// depose does something to the master, and announces its successor.
func (d *demo) depose(ctx context.Context, describe func(node int) string, inject func(node int) error) (old journal.Term, err error) {
	if old, err = d.Master(ctx); err != nil {
		return old, err
	}
	say("%s", describe(old.Node))
	if err := d.candidates[old.Node].Survey(); err != nil {
		return old, err
	}
	fault := time.Now()
	if err := inject(old.Node); err != nil {
		return old, err
	}
	next, err := d.Successor(ctx, old)
	if err == nil {
		d.announce(next, fault)
	}
	return old, err
}

func (d *demo) signalMaster(ctx context.Context, name string, sig syscall.Signal) (journal.Term, error) {
	return d.depose(ctx,
		func(node int) string { return "kill -" + name + " " + nodeName(node) },
		func(node int) error { return d.candidates[node].First.Signal(sig) })
}

func (d *demo) masterCrash(ctx context.Context) error {
	old, err := d.signalMaster(ctx, "KILL", syscall.SIGKILL)
	if err != nil {
		return err
	}
	if err := d.end(old.Node, release); err != nil {
		return err
	}
	return d.rejoin(ctx, nodeName(old.Node)+" has restarted.")
}

func (d *demo) split(ctx context.Context) error {
	var cut time.Time
	old, err := d.depose(ctx, func(node int) string {
		return fmt.Sprintf("The master %s and %s are cut off from the other three.", nodeName(node), nodeName((node+1)%d.nodes))
	}, func(node int) error {
		cut = time.Now()
		d.cluster.Split([]int{node, (node + 1) % d.nodes})
		return nil
	})
	if err != nil {
		return err
	}
	if old, err = d.ended(ctx, old); err != nil {
		return err
	}
	say("%s stopped its job by itself, %s after the cut.", nodeName(old.Node), rounded(max(0, old.Last.Sub(cut))))
	d.cluster.Heal()
	return d.rejoin(ctx, "The network has healed.")
}

func (d *demo) frozen(ctx context.Context) error {
	old, err := d.signalMaster(ctx, "STOP", syscall.SIGSTOP)
	if err != nil {
		return err
	}
	say("kill -CONT %s", nodeName(old.Node))
	thawed := time.Now()
	if err := d.candidates[old.Node].First.Signal(syscall.SIGCONT); err != nil {
		return err
	}
	if old, err = d.ended(ctx, old); err != nil {
		return err
	}
	say("%s finds its term invalid and ends the job, whose last step was %s before.", nodeName(old.Node), rounded(thawed.Sub(old.Last)))
	return d.rejoin(ctx, nodeName(old.Node)+" is a replica again.")
}

// redeploy replaces each node in turn by one with an empty disk. A stored key shows that the cluster is still the same.
func (d *demo) redeploy(ctx context.Context) error {
	const key = `{"key": "a2VwdA=="}`
	say("Three other nodes start, with the setting nodes.")
	first, err := d.fill(ctx)
	if err == nil {
		err = post(ctx, d.cluster.Nodes[0].Client, "/v3/kv/put", key, new(any))
	}
	if err != nil {
		return err
	}
	say("Master: %v. It stores a key.", first.Job)
	began, last := time.Now(), first
	for node, n := range d.cluster.Nodes {
		say("kill -TERM %s. It starts again with an empty disk.", n.Name)
		err := errors.Join(d.candidates[node].First.Signal(syscall.SIGTERM), d.end(node, release), os.RemoveAll(n.Dir))
		if err == nil {
			last, err = d.fill(ctx)
		}
		if err != nil {
			return err
		}
	}
	var stored struct{ Kvs []any }
	if err := post(ctx, d.cluster.Nodes[0].Client, "/v3/kv/range", key, &stored); err != nil || len(stored.Kvs) == 0 {
		return errors.Join(errors.New("the stored key is gone"), err)
	}
	say("No first disk is left, and the key is still there. Master: %v. No master for at most %s.",
		last.Job, rounded(journal.Vacancy(d.History(), began, last.Last)))
	return nil
}

func (d *demo) ended(ctx context.Context, old journal.Term) (journal.Term, error) {
	return d.Find(ctx, "the end of the old job", func(t journal.Term) bool { return t.Job == old.Job && t.Ended })
}
