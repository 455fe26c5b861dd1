package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

// kvValue is the value of every put but those that fill. It cannot be compressed.
var kvValue = noise(0, 256)

// kvSubject is what a column of the table measures.
type kvSubject struct {
	column int
	name   string
	pids   func() []int
	idle   float64 // processor time in a second without requests

	put, read, renewAtLeader, renewAtFollower kvCall // nil if it has none
}

// measureKV measures all columns.
func measureKV(ctx context.Context, o kvOptions, progress io.Writer) (*kvFigures, error) {
	var f kvFigures
	if o.wants("put", "read", "renew", "watchers") {
		if err := f.measureRequests(ctx, o, progress); err != nil {
			return nil, err
		}
	}
	if !o.wants("data") {
		return &f, nil
	}
	return &f, f.measureData(ctx, o, progress)
}

// kinds returns the clusters to start.
func (o *kvOptions) kinds() map[int]cluster.Options {
	all := map[int]cluster.Options{ours: {Program: o.program, Nodes: 3, Founders: 3}}
	if o.etcd != "" {
		all[etcd] = cluster.Options{Program: o.etcd, Etcd: true, Nodes: 3, Founders: 3}
	}
	return all
}

// measureRequests measures the processor time of puts and reads, and how soon watchers are
// told.
func (f *kvFigures) measureRequests(ctx context.Context, o kvOptions, progress io.Writer) error {
	bare, stop, err := startKVEcho(ctx, o.program)
	if err != nil {
		return err
	}
	defer stop()
	subjects := []*kvSubject{bare}
	watched := map[int]*kvCluster{}
	kinds := o.kinds()
	kinds[overTLS] = cluster.Options{Program: o.program, Nodes: 3, Founders: 3, TLS: true}
	if opts, found := kinds[etcd]; found {
		opts.TLS = true
		kinds[etcdOverTLS] = opts
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for column, opts := range kinds {
		c, err := startKVCluster(ctx, opts)
		if err != nil {
			return err
		}
		defer c.close()
		watched[column] = c
		s := c.clients.subject(column, c.pids)
		if err := s.addRenewals(ctx, c); err != nil {
			return err
		}
		subjects = append(subjects, s)
	}
	if err := f.measureIdle(ctx, subjects, o.idle); err != nil {
		return err
	}
	for _, load := range kvLoads {
		turns := o.turns
		switch {
		case load.row == putCPU && !o.wants("put") && o.wants("read"):
			turns = 1 // for the keys that are read
		case !o.wants(load.shape):
			continue
		}
		if err := f.measureLoad(ctx, o, load, turns, subjects, progress); err != nil {
			return err
		}
	}
	if !o.wants("watchers") {
		return nil
	}
	return f.measureWatchers(ctx, o, watched, progress)
}

// measureLoad measures one kind of request, with the subjects in turns.
func (f *kvFigures) measureLoad(ctx context.Context, o kvOptions, load kvLoad, turns int, subjects []*kvSubject, progress io.Writer) error {
	times, rates := map[int][]float64{}, map[int][]float64{}
	for turn := range turns {
		for _, s := range subjects {
			if load.call(s) == nil {
				continue
			}
			us, rate, err := s.turn(ctx, load, turn, load.each(o.each))
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			times[s.column], rates[s.column] = append(times[s.column], us), append(rates[s.column], rate)
			fmt.Fprintf(progress, "%s, turn %d of %d, %s: %.1f\n", kvLabels(o)[load.row], turn+1, turns, s.name, us)
		}
	}
	for column, t := range times {
		if f[load.row][column] = median(t); load.rateRow != 0 {
			f[load.rateRow][column] = median(rates[column])
		}
	}
	return nil
}

// measureIdle measures what the servers use without requests, all in the same time.
func (f *kvFigures) measureIdle(ctx context.Context, subjects []*kvSubject, idle time.Duration) error {
	sleep.For(ctx, idle/2) // until they have settled
	return atOnce(len(subjects), func(k int) error {
		s := subjects[k]
		before, err := usageOf(s.pids())
		if err != nil {
			return err
		}
		begin := time.Now()
		sleep.For(ctx, idle)
		after, err := usageOf(s.pids())
		s.idle = (after.cpu - before.cpu).Seconds() / time.Since(begin).Seconds()
		f[idleCPU][s.column] = s.idle * 1000
		return err
	})
}

// turn returns the processor time of one operation in µs, and how many there were in a second.
func (s *kvSubject) turn(ctx context.Context, load kvLoad, turn, each int) (us, rate float64, err error) {
	before, err := usageOf(s.pids())
	if err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	err = atOnce(load.callers, func(k int) error { return load.call(s)(ctx, k, (turn*load.callers+k)*each%kvKeys, each) })
	if err != nil {
		return 0, 0, err
	}
	took, all := time.Since(begin).Seconds(), float64(load.callers*each)
	after, err := usageOf(s.pids())
	used := (after.cpu - before.cpu).Seconds() - s.idle*took
	return max(0, used) * 1e6 / all, all / took, err
}

// atOnce calls f with 0 to n-1, all at once, and returns the errors when all have ended.
func atOnce(n int, f func(k int) error) error {
	errs := make([]error, n)
	var all sync.WaitGroup
	for k := range n {
		all.Go(func() { errs[k] = f(k) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// startKVEcho starts the bare server.
func startKVEcho(ctx context.Context, program string) (*kvSubject, func(), error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, program, "bench", "kv-echo")
	stop := func() {
		cancel()
		cmd.Wait()
	}
	_, err := cmd.StdinPipe() // ends it with this program
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(err, outErr, cmd.Start()); err != nil {
		cancel()
		return nil, nil, err
	}
	addr, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		stop()
		return nil, nil, fmt.Errorf("start the echo server: %w", err)
	}
	clients, err := dialKV(ctx, strings.TrimSpace(addr))
	if err != nil {
		stop()
		return nil, nil, err
	}
	s := clients.subject(echo, func() []int { return []int{cmd.Process.Pid} })
	return s, func() { clients.close(); stop() }, nil
}

// kvClients are connections to one server.
type kvClients []*grpc.ClientConn

func dialKV(ctx context.Context, addr string) (kvClients, error) {
	var c kvClients
	for range kvConns {
		conn, err := cli.Dial(ctx, addr)
		if err != nil {
			c.close()
			return nil, err
		}
		c = append(c, conn)
	}
	return c, nil
}

// kv returns the client of a caller.
func (c kvClients) kv(caller int) pb.KVClient { return pb.NewKVClient(timedConn{c[caller%kvConns]}) }

// A timedConn sets a deadline on each request, as applications do. Deadlines cost a server CPU time.
type timedConn struct{ *grpc.ClientConn }

func (c timedConn) Invoke(ctx context.Context, method string, request, reply any, options ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(ctx, kvDeadline)
	defer cancel()
	return c.ClientConn.Invoke(ctx, method, request, reply, options...)
}

func (c kvClients) close() {
	for _, conn := range c {
		conn.Close()
	}
}

func (c kvClients) subject(column int, pids func() []int) *kvSubject {
	return &kvSubject{column: column, name: kvColumnNames[column], pids: pids,
		put: func(ctx context.Context, caller, from, count int) error {
			for k := from; k < from+count; k++ {
				if err := c.put(ctx, caller, kvKey(k), kvValue); err != nil {
					return err
				}
			}
			return nil
		},
		read: func(ctx context.Context, caller, _, count int) error {
			kv := c.kv(caller)
			for k := range count {
				r, err := kv.Range(ctx, &pb.RangeRequest{Key: kvKey(k)}, grpc.WaitForReady(true))
				if err != nil {
					return err
				}
				if len(r.Kvs) != 1 || len(r.Kvs[0].Value) != len(kvValue) {
					return fmt.Errorf("%s has another value than was put", kvKey(k))
				}
			}
			return nil
		}}
}

func (c kvClients) put(ctx context.Context, caller int, key, value []byte) error {
	_, err := c.kv(caller).Put(ctx, &pb.PutRequest{Key: key, Value: value}, grpc.WaitForReady(true))
	return err
}

func kvKey(k int) []byte { return fmt.Appendf(nil, "key%08d", k) }

// kvCluster is servers, and clients of the leader.
type kvCluster struct {
	*cluster.Cluster
	leader  int
	clients kvClients
}

func startKVCluster(ctx context.Context, opts cluster.Options) (*kvCluster, error) {
	all, err := cluster.New(opts)
	if err != nil {
		return nil, err
	}
	c := &kvCluster{Cluster: all}
	if err = all.StartAll(); err == nil {
		err = c.findLeader(ctx)
	}
	if err != nil {
		err = fmt.Errorf("start %s: %w; the first server's log: %s", opts.Program, err, all.Log(0))
		c.close()
		return nil, err
	}
	return c, nil
}

// findLeader waits until a server says that it leads, and connects to that one.
func (c *kvCluster) findLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.SettleMax)
	defer cancel()
	for i := 0; ; i = (i + 1) % len(c.Nodes) {
		clients, err := dialKV(c.Context(ctx), c.Nodes[i].Client)
		if err != nil {
			return err
		}
		st, err := pb.NewMaintenanceClient(clients[0]).Status(ctx, &pb.StatusRequest{})
		if err == nil && st.Leader != 0 && st.Leader == st.Header.MemberId {
			c.leader, c.clients = i, clients
			return nil
		}
		clients.close()
		if ctx.Err() != nil {
			return errors.New("no server leads")
		}
		sleep.For(ctx, lookEvery)
	}
}

func (c *kvCluster) close() {
	c.clients.close()
	c.Close()
}

func (c *kvCluster) pids() (pids []int) {
	for i := range c.Nodes {
		pids = append(pids, c.PID(i))
	}
	return pids
}
