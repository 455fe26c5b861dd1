package demo

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
)

const long = `Start a cluster of real server processes on this machine, and play with it.

First, three candidates of veche elect run a job. The master's job is killed, and the
next one starts. --browser and -o json leave this scene out.

At a terminal the rest is interactive: kill and restart servers, cut the network, write,
and watch which server leads and why. The screen shows an address for the same in a
browser; with --browser it runs only there. Without a terminal, or with --script, it
plays six situations while a client writes all the time, reads everything back, and
prints what was expected and what was seen. It exits with 1 if they differ.`

// Command returns veche demo.
func Command() *cobra.Command {
	var opts cluster.Options
	var scripted, inBrowser bool
	var output string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start a cluster on this machine and play with it",
		Long:  long,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output != "text" && output != "json" {
				return cli.Usagef("-o is %q; it must be text or json", output)
			}
			if opts.Nodes < 1 || opts.Nodes > cluster.MaxNodes {
				return cli.Usagef("--nodes is %d; it must be from 1 to %d", opts.Nodes, cluster.MaxNodes)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, os.Interrupt, syscall.SIGHUP)
			defer stop()
			out := cmd.OutOrStdout()
			switch {
			case inBrowser && (scripted || output == "json"):
				return cli.Usagef("--browser is for people, and --script and -o json are not; leave one out")
			case inBrowser:
				return playInBrowser(ctx, opts, out)
			}
			if scripted || output == "json" || !cli.IsTerminal(out) || !cli.IsTerminal(os.Stdin) {
				if opts.Nodes < 5 || opts.Nodes%2 == 0 {
					return cli.Usagef("--nodes is %d; the script needs an odd number from 5 on, so that a leader can be cut off with a companion", opts.Nodes)
				}
				if output == "text" {
					if err := playMaster(ctx, opts.Keep, out); err != nil {
						return err
					}
				}
				return playScript(ctx, opts, out, cmd.ErrOrStderr(), output == "json")
			}
			if err := playMaster(ctx, opts.Keep, out); err != nil && ctx.Err() == nil {
				return err
			}
			if ctx.Err() != nil || !awaitEnter(ctx, os.Stdin, out) {
				return nil // a signal is a way to quit
			}
			return playLive(ctx, opts, out)
		},
	}
	cmd.Flags().IntVar(&opts.Nodes, "nodes", 5, "how many servers")
	cmd.Flags().BoolVar(&scripted, "script", false, "play the six situations even at a terminal")
	cmd.Flags().BoolVar(&inBrowser, "browser", false, "show it only in a browser, until Ctrl-C")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "with --script: text or json (one line for each situation)")
	cmd.Flags().BoolVar(&opts.Keep, "keep", false, "keep the data directories and logs")
	cmd.Flags().BoolVar(&opts.NoFast, "no-fast-detection", false, "let followers wait for their timeout when the leader's process dies")
	return cmd
}

// onStage starts a cluster with a client that writes and a dashboard, and calls play. Then it
// ends all of them, and prints what became of the writes.
func onStage(ctx context.Context, opts cluster.Options, out io.Writer, play func(*liveStage, *demoPage) error) error {
	t, err := cluster.NewTrial(ctx, opts, "demo/")
	if err != nil {
		return err
	}
	defer t.Close()
	if err := t.Cluster.StartAll(); err != nil {
		return err
	}
	l := &liveStage{ctx: ctx, Trial: t}
	l.Writer.Every = liveWriteEvery
	l.Writer.Run()
	dashboard, err := servePage(t.Cluster, l.harm)
	if err != nil {
		return err
	}
	defer dashboard.close()
	err = play(l, dashboard)
	if ctx.Err() != nil {
		err = nil // a signal is a way to quit
	}
	st := l.Writer.Stats()
	fmt.Fprintf(out, "%d writes were acknowledged, %d lost.\n", st.Acked, l.lostSoFar())
	if opts.Keep {
		fmt.Fprintf(out, "The data and the logs are in %s\n", t.Cluster.Dir)
	}
	return err
}

// playInBrowser runs the demo until a signal; the faults come from the browser.
func playInBrowser(ctx context.Context, opts cluster.Options, out io.Writer) error {
	return onStage(ctx, opts, out, func(l *liveStage, dashboard *demoPage) error {
		fmt.Fprintf(out, "%d servers run. Look at them, and harm them, in a browser; Ctrl-C ends them:\n%s\n", opts.Nodes, dashboard.url)
		l.keepVerifying(ctx)
		return nil
	})
}

// playLive runs the interactive demo at the terminal.
func playLive(ctx context.Context, opts cluster.Options, out io.Writer) error {
	return onStage(ctx, opts, out, func(l *liveStage, dashboard *demoPage) error { return l.onScreen(dashboard) })
}

// onScreen shows the stage at the terminal until the user quits.
func (l *liveStage) onScreen(dashboard *demoPage) error {
	ctx, c := l.ctx, l.Cluster
	screen := newScreen(l, time.Now)
	screen.page = dashboard.url
	p := tea.NewProgram(screen, tea.WithContext(ctx), tea.WithoutSignalHandler())
	feedCtx, stopFeed := context.WithCancel(ctx)
	var feeds sync.WaitGroup
	for i := range c.Nodes {
		feeds.Go(func() { c.Follow(feedCtx, i, func(e cluster.Event) { p.Send(e) }) })
	}
	feeds.Go(func() { l.keepVerifying(feedCtx) })
	_, err := p.Run()
	stopFeed()
	feeds.Wait()
	if err != nil && ctx.Err() == nil {
		return cli.Failf("the screen failed: %v", err)
	}
	return nil
}

// liveStage is the real cluster under the screen or the page.
type liveStage struct {
	ctx context.Context
	*cluster.Trial

	mu     sync.Mutex // guards: all below
	lost   int
	manual uint64 // values written by hand
}

// sample looks at everything.
func (l *liveStage) sample() sampleMsg {
	views := l.Cluster.Views(l.ctx)
	pids := make([]int, len(views))
	for i := range pids {
		pids[i] = l.Cluster.PID(i)
	}
	l.Referee.Judge(views)
	return sampleMsg{views: views, pids: pids, sides: l.Cluster.Sides(), writer: l.Writer.Stats(),
		lost: l.lostSoFar(), twice: l.Referee.Verdict()}
}

func (l *liveStage) lostSoFar() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// keepVerifying reads the writes back every few seconds.
func (l *liveStage) keepVerifying(ctx context.Context) {
	t := time.NewTicker(liveVerifyEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		l.verify(ctx)
	}
}

// verify reads the writes back once, from the first member that answers.
func (l *liveStage) verify(ctx context.Context) {
	for i := range l.Cluster.Nodes {
		if l.Cluster.Up(i) && l.verifyAt(ctx, i) == nil {
			return
		}
	}
}

// verifyAt reads the writes back from one member.
func (l *liveStage) verifyAt(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.WriteMax)
	defer cancel()
	_, lost, _, err := l.Writer.Verify(ctx, i, false)
	if err == nil {
		l.mu.Lock()
		l.lost = max(l.lost, lost) // what was missing once was lost, also if it came back
		l.mu.Unlock()
	}
	return err
}

// act carries out a key of the terminal.
func (l *liveStage) act(a action, nodes []int) (string, error) {
	said, err := l.do(a, nodes)
	return said.text, err
}

// do carries out an action, and returns what came of it.
func (l *liveStage) do(a action, nodes []int) (saying, error) {
	c := l.Cluster
	switch a {
	case actKill:
		return l.kill(nodes[0]), nil
	case actRestart:
		if c.Up(nodes[0]) {
			return saying{}, refuse("restart.runs", map[string]any{"name": c.Nodes[nodes[0]].Name})
		}
		if err := c.Start(nodes[0]); err != nil {
			return saying{}, err
		}
		return say("restart", map[string]any{"name": c.Nodes[nodes[0]].Name}), nil
	case actCut:
		return l.cut(nodes)
	case actHeal:
		c.Heal()
		return say("heal", nil), nil
	case actWrite:
		return l.write()
	case actStopAll:
		if err := c.StopAll(); err != nil {
			return saying{}, err
		}
		return saying{text: "You stopped the whole cluster with SIGTERM; what it acknowledged is on the disks."}, nil
	case actStartAll:
		if err := c.StartAll(); err != nil {
			return saying{}, err
		}
		return saying{text: "You started the whole cluster: all come up as followers, and the first to time out asks for votes."}, nil
	case actHandOver:
		return l.handOver(nodes[0])
	}
	return saying{}, fmt.Errorf("there is no action %d", a)
}

// newTerm waits for a write acknowledged in a term above term. It returns the term and how
// long after at that was, or false if no such write came in time.
func (l *liveStage) newTerm(at time.Time, term uint64) (map[string]any, bool) {
	ctx, cancel := context.WithTimeout(l.ctx, liveElectionMax)
	defer cancel()
	var writing sync.WaitGroup
	writing.Go(func() {
		t := time.NewTicker(liveAckEvery)
		defer t.Stop()
		for ctx.Err() == nil {
			l.Writer.One()
			<-t.C
		}
	})
	a, err := l.Writer.FirstAck(ctx, at, term)
	cancel()
	writing.Wait()
	if err != nil {
		return map[string]any{}, false
	}
	return map[string]any{"term": a.Term, "took": tookMS(a.At.Sub(at))}, true
}

func (l *liveStage) kill(i int) saying {
	name := l.Cluster.Nodes[i].Name
	views := l.Cluster.Views(l.ctx)
	v := views[i]
	at := l.Cluster.Kill(i)
	switch {
	case v.Role == view.RoleLeader:
		with, ok := l.newTerm(at, v.Term)
		with["name"] = name
		switch {
		case !ok:
			return say("kill.leader.none", with)
		case l.Cluster.Opts.NoFast:
			return say("kill.leader.slow", with)
		}
		return say("kill.leader", with)
	case view.AgreedLeader(views, l.Cluster.Majority()) >= 0:
		return say("kill.follower", map[string]any{"name": name})
	}
	return say("kill.other", map[string]any{"name": name})
}

func (l *liveStage) cut(nodes []int) (saying, error) {
	if len(nodes) == 0 {
		return saying{}, fmt.Errorf("a cluster of one server has no network to cut")
	}
	c := l.Cluster
	views := c.Views(l.ctx)
	leader := view.AgreedLeader(views, c.Majority())
	c.Split(nodes)
	at := time.Now()
	var names []string
	holdsLeader := false
	for _, i := range nodes {
		names = append(names, c.Nodes[i].Name)
		holdsLeader = holdsLeader || i == leader
	}
	if !holdsLeader || leader < 0 {
		return say("cut.follower", map[string]any{"names": names}), nil
	}
	with, ok := l.newTerm(at, views[leader].Term)
	with["names"] = names
	if !ok {
		return say("cut.leader.none", with), nil
	}
	return say("cut.leader", with), nil
}

func (l *liveStage) write() (saying, error) {
	l.mu.Lock()
	l.manual++
	n := l.manual
	l.mu.Unlock()
	return l.putOne(n)
}

func (l *liveStage) handOver(i int) (saying, error) {
	name := l.Cluster.Nodes[i].Name
	v := view.Fetch(l.ctx, l.Cluster.Nodes[i].Client)
	at := time.Now()
	if err := l.Cluster.Stop(i); err != nil {
		return saying{}, err
	}
	then := "No write has been acknowledged since: is there a majority?"
	if with, ok := l.newTerm(at, v.Term); ok {
		then = fmt.Sprintf("A new leader acknowledged the first write in term %s after %s ms.", word(with["term"]), word(with["took"]))
	}
	return saying{text: fmt.Sprintf("You sent SIGTERM to %s. It handed over to the best follower and stopped. %s", name, then)}, nil
}

// putOne writes a value for the user.
func (l *liveStage) putOne(n uint64) (saying, error) {
	ctx, cancel := context.WithTimeout(l.ctx, cluster.WriteMax)
	defer cancel()
	began := time.Now()
	var err error
	for i := range l.Cluster.Nodes {
		if !l.Cluster.Up(i) {
			continue
		}
		var r *pb.PutResponse
		r, err = l.Clients.KV[i].Put(ctx, &pb.PutRequest{Key: []byte("hello"), Value: fmt.Appendf(nil, "world %d", n)})
		if err == nil {
			return say("write", map[string]any{"value": fmt.Sprint("world ", n), "name": l.Cluster.Nodes[i].Name,
				"took": tookMS(time.Since(began)), "revision": r.Header.GetRevision()}), nil
		}
	}
	if err == nil {
		return saying{}, refuse("write.none", nil)
	}
	return saying{}, refuse("write.unknown", map[string]any{"why": cli.Printable(err.Error())})
}
