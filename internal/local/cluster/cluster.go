package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"veche/internal/daemon/server"
	"veche/internal/local/cgroup"
	"veche/internal/local/loopback"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Options describe a cluster.
type Options struct {
	Nodes   int
	NoFast  bool
	Keep    bool     // leave the data directories behind
	Dir     string   // where to make them; if empty, in the machine's temporary directory
	Serve   []string // further flags of every server
	Program string   // the veche to run; if empty, this one
	Starter []string // a command that starts every server, such as chrt; empty for none
	Etcd    bool     // Program is an etcd; needs Founders. With TLS, this program must be veche
	Memory  int64    // limit in bytes of each server that is started from now on; 0 for none
	// Founders, if not 0, is how many servers found the cluster; the others join
	// it when they are started. Then there is no proxy between them.
	Founders int
	TLS      bool // needs Founders, since the proxy reads what servers say
}

// Cluster is several real server processes on loopback with a proxy between
// them. Its methods may be called from any goroutine.
type Cluster struct {
	Opts  Options
	Dir   string
	Nodes []*Node // fixed after New

	keys    *secure.Keys // of an operator; nil without TLS
	initial string
	byID    map[raft.NodeID]string
	net     *Proxy
	claims  []io.Closer // of the servers' ports, until close

	spawns chan spawn // to the one thread that starts processes
	ended  chan struct{}
	once   sync.Once

	mu      sync.Mutex // guards: all below, and every node's proc
	side    []int      // of each node; nil while the network is whole
	burners []*Process
	group   *cgroup.Group // nil until a server has a limit
}

// Node is one server of a cluster.
type Node struct {
	Name   string
	ID     raft.NodeID
	Client string // addresses, host:port
	Peer   string // where it listens
	Front  string // where the others dial: the proxy
	HTTP   string
	Dir    string
	Args   []string // of its own, after all others
	proc   *Process // nil while it does not run
}

// New makes data directories, ports and the proxy. Nothing runs yet.
// The caller must close the cluster.
func New(opts Options) (*Cluster, error) {
	if opts.Nodes < 1 || opts.Nodes > MaxNodes {
		return nil, fmt.Errorf("--nodes is %d; it must be from 1 to %d", opts.Nodes, MaxNodes)
	}
	if opts.Program == "" {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("find this program's own file: %w", err)
		}
		opts.Program = self
	}
	dir, err := os.MkdirTemp(opts.Dir, "veche-demo-")
	if err != nil {
		return nil, fmt.Errorf("make a directory for the data: %w", err)
	}
	c := &Cluster{Opts: opts, Dir: dir, byID: map[raft.NodeID]string{},
		spawns: make(chan spawn), ended: make(chan struct{})}
	c.net = NewProxy(c.identify)
	go c.spawnLoop()
	err = c.layOut()
	if err == nil && opts.TLS {
		err = c.makeKeys()
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// makeKeys makes keys for all servers and an operator.
func (c *Cluster) makeKeys() (err error) {
	dir := filepath.Join(c.Dir, "certs")
	args, veche := []string{"certs", "--dir", dir}, c.Opts.Program
	if c.Opts.Etcd {
		if veche, err = os.Executable(); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		args = append(args, n.Name+"=127.0.0.1")
		n.Args = append(n.Args, tlsArgs(filepath.Join(dir, n.Name), c.Opts.Etcd)...)
	}
	if out, err := exec.Command(veche, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("make keys: %w: %s", err, out)
	}
	c.keys, err = secure.Open(filepath.Join(dir, "admin"), nil)
	return err
}

// tlsArgs returns the flags for a directory of keys.
func tlsArgs(dir string, etcd bool) (args []string) {
	if !etcd {
		return []string{"--tls", dir}
	}
	for _, port := range []string{"--", "--peer-"} {
		args = append(args, port+"client-cert-auth", port+"trusted-ca-file", filepath.Join(dir, "ca.crt"),
			port+"cert-file", filepath.Join(dir, "tls.crt"), port+"key-file", filepath.Join(dir, "tls.key"))
	}
	return args
}

// Context returns a context for requests to the servers.
func (c *Cluster) Context(ctx context.Context) context.Context {
	if c.keys == nil {
		return ctx // which may have keys
	}
	return secure.NewContext(ctx, c.keys)
}

// layOut assigns ports to every node.
func (c *Cluster) layOut() error {
	n := c.Opts.Nodes
	held, claims, err := HoldPorts(4 * n)
	if err != nil {
		return err
	}
	c.claims = claims
	var founders []string
	for i := range n {
		l := held[4*i : 4*i+4]
		name := "n" + strconv.Itoa(i+1)
		node := &Node{
			Name:   name,
			Front:  l[0].Addr().String(),
			Client: l[1].Addr().String(),
			Peer:   l[2].Addr().String(),
			HTTP:   l[3].Addr().String(),
			Dir:    filepath.Join(c.Dir, name),
		}
		for _, free := range l[1:] {
			loopback.Release(free)
		}
		c.Nodes = append(c.Nodes, node)
		if c.Opts.Founders > 0 {
			l[0].Close()
			node.Front = node.Peer
		}
		if i < c.founders() {
			node.ID = server.FounderID(name)
			c.byID[node.ID] = name
			founders = append(founders, name+"="+node.Front)
		}
	}
	c.initial = strings.Join(founders, ",")
	if c.Opts.Founders > 0 {
		return nil
	}
	for i, node := range c.Nodes { // only now: identify reads byID
		c.net.Serve(held[4*i], node.Name, node.Peer)
	}
	return nil
}

// Start runs node i. It returns when the process exists, not when it is ready.
func (c *Cluster) Start(i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.Nodes[i]
	if n.proc != nil && !n.proc.Ended() {
		return fmt.Errorf("%s runs already", n.Name)
	}
	verb := "serve"
	if _, err := os.Stat(n.Dir); c.founders() == 1 && i == 0 && err != nil {
		verb = "found" // once
	}
	args := []string{verb, "--name", n.Name, "--data-dir", n.Dir,
		"--listen-client", n.Client, "--listen-peer", n.Peer, "--listen-http", n.HTTP,
		"--advertise-peer", n.Front}
	if c.Opts.NoFast {
		args = append(args, "--fast-detection=false")
	}
	if i < c.founders() {
		args = append(args, "--initial-cluster", c.initial, "--cluster-token", Token)
	} else {
		args = append(args, "--join", strings.Join(c.Endpoints()[:c.founders()], ","))
	}
	if c.Opts.Etcd {
		args = n.etcdArgs(c.initial, c.Opts.TLS)
	}
	logs, err := os.OpenFile(c.logFile(i), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the log of %s: %w", n.Name, err)
	}
	defer logs.Close()
	var limit []string
	if c.Opts.Memory > 0 {
		if limit, err = c.memoryGroup().Starter(c.Opts.Memory); err != nil {
			return fmt.Errorf("limit the memory of %s: %w", n.Name, err)
		}
	}
	command := slices.Concat(limit, c.Opts.Starter, []string{c.Opts.Program}, args, c.Opts.Serve, n.Args)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = logs, logs
	p, err := c.launch(cmd)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	n.proc = p
	return nil
}

// etcdArgs returns the arguments of an etcd with its defaults.
func (n *Node) etcdArgs(initial string, tls bool) []string {
	scheme := "http://"
	if tls {
		scheme = "https://"
	}
	return []string{"--name", n.Name, "--data-dir", n.Dir, "--log-level", "error",
		"--listen-client-urls", scheme + n.Client, "--advertise-client-urls", scheme + n.Client,
		"--listen-peer-urls", scheme + n.Peer, "--initial-advertise-peer-urls", scheme + n.Front,
		"--initial-cluster", strings.ReplaceAll(initial, "=", "="+scheme)}
}

// StartAll runs every node that does not run.
func (c *Cluster) StartAll() error {
	for i := range c.Nodes {
		if !c.Up(i) {
			if err := c.Start(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// Up reports whether node i runs.
func (c *Cluster) Up(i int) bool { return c.PID(i) != 0 }

// PID returns the process id of node i, or 0.
func (c *Cluster) PID(i int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.Nodes[i].proc; p != nil && !p.Ended() {
		return p.Cmd.Process.Pid
	}
	return 0
}

// Kill ends node i with SIGKILL, waits for its end, and returns the moment
// just before.
func (c *Cluster) Kill(i int) time.Time {
	at := time.Now()
	if p := c.Signal(i, syscall.SIGKILL); p != nil {
		<-p.Done
	}
	return at
}

// Stop ends node i with SIGTERM, so that it hands over what it leads, and
// waits. A server that does not end in time is killed, and that is an error.
func (c *Cluster) Stop(i int) error {
	p := c.Signal(i, syscall.SIGTERM)
	if p == nil {
		return nil
	}
	t := time.NewTimer(stopMax)
	defer t.Stop()
	select {
	case <-p.Done:
		if p.Err != nil {
			return fmt.Errorf("%s ended with %v: see %s", c.Nodes[i].Name, p.Err, c.logFile(i))
		}
		return nil
	case <-t.C:
		p.Cmd.Process.Kill()
		<-p.Done
		return fmt.Errorf("%s did not end within %v of SIGTERM and was killed", c.Nodes[i].Name, stopMax)
	}
}

// StopAll ends every node with SIGTERM, all at once.
func (c *Cluster) StopAll() error {
	errs := make([]error, len(c.Nodes))
	var all sync.WaitGroup
	for i := range c.Nodes {
		all.Go(func() { errs[i] = c.Stop(i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// Signal sends a signal to node i, and returns its process, or nil if it does not run.
func (c *Cluster) Signal(i int, sig syscall.Signal) *Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.Nodes[i].proc
	if p == nil || p.Ended() {
		return nil
	}
	p.Cmd.Process.Signal(sig)
	return p
}

// Endpoints returns the client addresses of all nodes.
func (c *Cluster) Endpoints() []string {
	out := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		out[i] = n.Client
	}
	return out
}

// founders returns how many nodes found the cluster.
func (c *Cluster) founders() int {
	if c.Opts.Founders > 0 {
		return c.Opts.Founders
	}
	return c.Opts.Nodes
}

// Majority returns how many nodes are a majority.
func (c *Cluster) Majority() int { return len(c.Nodes)/2 + 1 }

// Close kills what still runs and removes the data, unless Keep is set.
func (c *Cluster) Close() {
	c.once.Do(func() {
		for i := range c.Nodes {
			c.Kill(i)
		}
		c.mu.Lock()
		burners := c.burners
		if c.group != nil {
			c.group.Remove()
		}
		c.mu.Unlock()
		for _, b := range burners {
			b.Cmd.Process.Kill()
			<-b.Done
		}
		close(c.ended)
		c.net.Close()
		for _, x := range c.claims {
			x.Close()
		}
		if !c.Opts.Keep {
			os.RemoveAll(c.Dir)
		}
	})
}

// StartBurner starts a process that keeps one core busy, for d at most.
func (c *Cluster) StartBurner(d time.Duration) error {
	p, err := c.launch(exec.Command(c.Opts.Program, "burn", "--for", d.String()))
	if err != nil {
		return fmt.Errorf("start a burner: %w", err)
	}
	c.mu.Lock()
	c.burners = append(c.burners, p)
	c.mu.Unlock()
	return nil
}

// Log returns the log of node i, over all its starts.
func (c *Cluster) Log(i int) string {
	text, err := os.ReadFile(c.logFile(i))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func (c *Cluster) logFile(i int) string { return filepath.Join(c.Dir, c.Nodes[i].Name+".log") }

// Ended waits until the server of node i has ended, and returns its exit code.
func (c *Cluster) Ended(ctx context.Context, i int) (code int, err error) {
	c.mu.Lock()
	p := c.Nodes[i].proc
	c.mu.Unlock()
	select {
	case <-p.Done:
		return p.Cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("%s still runs", c.Nodes[i].Name)
	}
}

// Move assigns another peer address to every node, without a proxy. None may run.
func (c *Cluster) Move() error {
	held, claims, err := HoldPorts(len(c.Nodes))
	if err != nil {
		return err
	}
	c.claims = append(c.claims, claims...)
	for i, n := range c.Nodes {
		to := held[i].Addr().String()
		c.initial = strings.Replace(c.initial, n.Front, to, 1)
		n.Peer, n.Front = to, to
		loopback.Release(held[i])
	}
	return nil
}

// AnyUp returns a node that runs, at random.
func (c *Cluster) AnyUp() int {
	for _, i := range rand.Perm(len(c.Nodes)) {
		if c.Up(i) {
			return i
		}
	}
	return 0
}
