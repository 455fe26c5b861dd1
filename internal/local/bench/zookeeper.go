package bench

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
	"veche/internal/local/loopback"
	"veche/internal/local/zktest"
)

// zooKeeperOptions are the settings of veche bench zookeeper.
type zooKeeperOptions struct {
	ensemble             []string // addresses; empty for none
	pids                 []int    // of its members
	clients, nodes, size int
	turns                int
	program              string // the veche that runs
}

func zooKeeperCommand() *cobra.Command {
	var o zooKeeperOptions
	cmd := &cobra.Command{
		Use:   "zookeeper",
		Short: "Measure what ZooKeeper's requests cost, beside any ensemble",
		Long: `Measure three servers on this machine through ZooKeeper's protocol, in turns with the running
ensemble at --ensemble, if it is given. That may be ZooKeeper or Veche, without TLS or a login.

In each turn the clients create, set, get and delete persistent nodes. They are spread over the members, and
each has one request in flight. A first turn does not count, so that Java has compiled its code.
CPU is the processor time of all members for one request. Other load on the machine changes
it less than the other figures. The ensemble's is known if it runs on this machine, and --pids names its processes.

The load slows the ensemble's other clients. It stays below a new node /veche-bench-…, which is removed
after each turn, also after an error or Ctrl-C.`,
		Example: "  veche bench zookeeper --ensemble 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183 --pids 4711,4712,4713",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := o.check(); err != nil {
				return err
			}
			if o.program, err = os.Executable(); err != nil {
				return cli.Failf("find this program's own file: %v", err)
			}
			return run(cmd, o, benchZooKeeper)
		},
	}
	cmd.Flags().StringSliceVar(&o.ensemble, "ensemble", nil, "HOST:PORT of each member of an ensemble to compare with")
	cmd.Flags().IntSliceVar(&o.pids, "pids", nil, "process ids of the ensemble's members")
	cmd.Flags().IntVar(&o.clients, "clients", kvCallers, "clients, each with a session")
	cmd.Flags().IntVar(&o.nodes, "nodes", 250, "nodes of each client in a turn")
	cmd.Flags().IntVar(&o.size, "size", 100, "bytes in a node")
	cmd.Flags().IntVar(&o.turns, "turns", kvTurns, "turns, of which the median counts")
	return cmd
}

func (o *zooKeeperOptions) check() error {
	switch {
	case o.clients < 1 || o.nodes < 1 || o.nodes > zooKeeperNodesMax/o.clients:
		return cli.Usagef("--clients is %d and --nodes %d; both must be at least 1, and their product at most %d", o.clients, o.nodes, zooKeeperNodesMax)
	case o.size < 0 || o.size > zooKeeperSizeMax || int64(o.size)*int64(o.clients*o.nodes) > zooKeeperBytesMax:
		return cli.Usagef("--size is %d; it must be from 0 to %d, and all %d nodes must fit into %d MiB", o.size, zooKeeperSizeMax, o.clients*o.nodes, zooKeeperBytesMax>>20)
	case o.turns < 1:
		return cli.Usagef("--turns is %d; it must be at least 1", o.turns)
	case len(o.pids) > 0 && len(o.ensemble) == 0:
		return cli.Usagef("--pids needs --ensemble")
	}
	for _, address := range o.ensemble {
		_, port, err := net.SplitHostPort(address)
		if err == nil {
			_, err = net.LookupPort("tcp", port)
		}
		if err != nil {
			return cli.Usagef("--ensemble has %q, which is no HOST:PORT", address)
		}
	}
	if _, err := usageOf(o.pids); err != nil {
		return cli.Usagef("--pids: %v", err)
	}
	return nil
}

// A zooKeeperSubject is what a column of the table measures.
type zooKeeperSubject struct {
	name  string
	load  zktest.Load
	turns [][len(zktest.LoadNames)]zktest.Cost
}

func (o *zooKeeperOptions) subject(name string, members []string, pids []int) *zooKeeperSubject {
	return &zooKeeperSubject{name: name, load: zktest.Load{
		Members: members, Clients: o.clients, Each: o.nodes, Size: o.size, Root: zktest.NewRoot(),
		CPU: func() (time.Duration, error) { u, err := usageOf(pids); return u.cpu, err },
	}}
}

func benchZooKeeper(ctx context.Context, o zooKeeperOptions, out, progress io.Writer) error {
	own, ports, stop, err := startWithZooKeeperPorts(ctx, o.program)
	if err != nil {
		return err
	}
	defer stop()
	subjects := []*zooKeeperSubject{o.subject("VECHE", ports, own.pids())}
	if len(o.ensemble) > 0 {
		subjects = append(subjects, o.subject("ENSEMBLE", o.ensemble, o.pids))
	}
	for turn := range 1 + o.turns {
		for _, s := range slices.Backward(subjects) { // a wrong address fails at once
			fmt.Fprintf(progress, "turn %d of %d, %s, below %s\n", turn+1, 1+o.turns, s.name, s.load.Root)
			costs, err := s.load.Run(ctx)
			if err != nil {
				return cli.Failf("%v", err) // also after a signal, since it may say what is left
			}
			if turn > 0 {
				s.turns = append(s.turns, costs)
			}
		}
	}
	_, err = io.WriteString(out, zooKeeperTable(subjects, cli.WantsColour(out)))
	return err
}

// startWithZooKeeperPorts starts three servers, and returns their addresses for ZooKeeper's clients.
func startWithZooKeeperPorts(ctx context.Context, program string) (c *kvCluster, ports []string, stop func(), err error) {
	all, err := cluster.New(cluster.Options{Program: program, Nodes: 3, Founders: 3})
	if err != nil {
		return nil, nil, nil, err
	}
	held, claims, err := cluster.HoldPorts(len(all.Nodes))
	stop = func() {
		all.Close()
		for _, claim := range claims {
			claim.Close()
		}
	}
	for i, l := range held {
		ports = append(ports, l.Addr().String())
		all.Nodes[i].Args = append(all.Nodes[i].Args, "--listen-zookeeper", ports[i])
		loopback.Release(l)
	}
	if err == nil {
		err = all.StartAll()
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, cluster.SettleMax)
		defer cancel()
		_, _, err = all.AwaitAll(ctx, "all servers follow one leader")
	}
	if err != nil {
		stop()
	}
	return &kvCluster{Cluster: all}, ports, stop, err
}

// zooKeeperRows are those of each kind of request.
var zooKeeperRows = []struct {
	label, format string
	of            func(zktest.Cost) float64
}{
	{"CPU µs", "%.1f", func(c zktest.Cost) float64 { return c.CPU.Seconds() * 1e6 }},
	{"in a second", "%.0f", func(c zktest.Cost) float64 { return c.Rate }},
	{"median ms", "%.2f", func(c zktest.Cost) float64 { return c.Median.Seconds() * 1e3 }},
	{"99th percentile ms", "%.2f", func(c zktest.Cost) float64 { return c.P99.Seconds() * 1e3 }},
}

func zooKeeperTable(subjects []*zooKeeperSubject, colour bool) string {
	t := cli.Table{Header: []string{"MEDIANS"}, Colour: colour}
	for _, s := range subjects {
		t.Header = append(t.Header, s.name)
	}
	if len(subjects) == 2 {
		t.Header = append(t.Header, "RATIO")
	}
	cell := func(format string, x float64) cli.Cell {
		if x == 0 || math.IsInf(x, 0) || math.IsNaN(x) {
			return cli.Cell{Text: "-", Right: true}
		}
		return cli.Cell{Text: fmt.Sprintf(format, x), Right: true}
	}
	for k, name := range zktest.LoadNames {
		for _, row := range zooKeeperRows {
			cells, medians := []cli.Cell{{Text: name + ", " + row.label}}, []float64{}
			for _, s := range subjects {
				var all []float64
				for _, turn := range s.turns {
					all = append(all, row.of(turn[k]))
				}
				cells, medians = append(cells, cell(row.format, median(all))), append(medians, median(all))
			}
			if len(medians) == 2 {
				cells = append(cells, cell("%.2f", medians[0]/medians[1]))
			}
			t.Rows = append(t.Rows, cells)
		}
	}
	return t.String()
}
