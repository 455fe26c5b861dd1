package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"veche/internal/dev/beam"
	"veche/internal/dev/journal"
	"veche/internal/local/cluster"
	"veche/internal/rules/election"
	"veche/internal/sys/sleep"
)

// kind is what the candidates are.
type kind int

const (
	erlang  kind = iota // Erlang nodes with the application veche
	command             // commands under veche elect
	global              // Erlang nodes that register a name with the module global
	etcdctl             // commands under etcdctl lock, on etcd
)

// script is the job of a command. Its read is a pause that starts no process.
const script = `step() { echo "step $$ ${VECHE_TOKEN:-0} ${EPOCHREALTIME/[.,]}"; }
step; exec 9<> <(:); while step; do read -t 0.002 -u 9; done`

// setup describes the candidates of an election.
type setup struct {
	kind    kind
	nodes   int
	peers   bool // the candidates are the voters; otherwise they use a service of as many servers
	listed  bool // with peers: Erlang has the setting nodes instead
	proxied bool // with peers: the voters talk through proxies
	leader  place
	ttl     time.Duration
	mib     int // memory that each Erlang node fills
}

// field is the running candidates of one election.
type field struct {
	setup
	tools
	*journal.Journal
	cluster    *cluster.Cluster // the service, or only the voters' addresses and proxies
	network    *beam.Network
	candidates []*beam.Family // nil while one does not run
	started    int

	logMu sync.Mutex // guards: log
	log   []string   // the latest lines that were not for the journal
}

// run starts the candidates and calls play. It returns the history once all processes have ended.
func run(ctx context.Context, t tools, s setup, play func(*field) error) ([]journal.Term, error) {
	f := &field{setup: s, tools: t, Journal: journal.New(), candidates: make([]*beam.Family, s.nodes)}
	err := f.open()
	if err == nil {
		err = play(f)
	}
	if err != nil && ctx.Err() == nil {
		f.logMu.Lock()
		err = fmt.Errorf("%w\nThe candidates' latest output:\n%s", err, strings.Join(f.log, "\n"))
		f.logMu.Unlock()
	}
	err = errors.Join(err, f.close())
	return f.History(), err
}

func (f *field) open() (err error) {
	opts := cluster.Options{Nodes: f.nodes, Program: filepath.Join(f.programs, "veche"), Founders: f.nodes}
	if f.proxied {
		opts.Founders = 0
	}
	if f.kind == etcdctl {
		opts.Program, opts.Etcd = filepath.Join(f.programs, "etcd"), true
	}
	if f.cluster, err = cluster.New(opts); err != nil {
		return err
	}
	if f.network, err = beam.NewNetwork(f.cluster.Dir); err != nil {
		return err
	}
	if !f.peers && f.kind != global {
		return f.cluster.StartAll()
	}
	return nil
}

func (f *field) close() error {
	err := f.endAll()
	if f.network != nil {
		f.network.Close()
	}
	if f.cluster != nil {
		f.cluster.Close()
	}
	return err
}

func (f *field) endAll() error {
	// All are stopped first, so that none takes over from one that is killed.
	var err error
	for _, c := range f.candidates {
		if c != nil {
			err = errors.Join(err, c.Freeze())
		}
	}
	for i := range f.candidates {
		err = errors.Join(err, f.end(i, 0))
	}
	return err
}

// end ends the processes of a node, if it runs.
func (f *field) end(node int, timeout time.Duration) error {
	c := f.candidates[node]
	if c == nil {
		return nil
	}
	f.candidates[node] = nil
	return c.End(timeout)
}

// fill starts the nodes that do not run, and returns the master once all are in the queue.
func (f *field) fill(ctx context.Context) (journal.Term, error) {
	if f.kind == etcdctl && f.started == 0 { // etcdctl gives up on a cluster without a leader
		if err := f.awaitQueue(ctx, 0); err != nil {
			return journal.Term{}, err
		}
	}
	for i, c := range f.candidates {
		if c == nil {
			if err := f.start(i); err != nil {
				return journal.Term{}, err
			}
		}
	}
	var err error
	if f.kind == erlang || f.kind == global {
		err = f.AwaitReady(ctx, f.started)
	}
	if err == nil && f.kind != global {
		err = f.awaitQueue(ctx, f.nodes)
	}
	if err != nil {
		return journal.Term{}, err
	}
	return f.Master(ctx)
}

func (f *field) start(node int) error {
	cmd, err := f.command(node)
	if err != nil {
		return err
	}
	cmd.Env, cmd.Dir = f.network.Env, f.cluster.Dir
	f.started++
	f.candidates[node], err = beam.Launch(cmd, func(line string) {
		if !f.Record(node, line) {
			f.logMu.Lock()
			defer f.logMu.Unlock()
			f.log = append(f.log[max(0, len(f.log)+1-logLines):], nodeName(node)+": "+line)
		}
	})
	return err
}

func (f *field) command(node int) (*exec.Cmd, error) {
	n, veche := f.cluster.Nodes[node], filepath.Join(f.programs, "veche")
	endpoints := "--endpoints=" + strings.Join(f.cluster.Endpoints(), ",")
	var peers, names []string
	for _, peer := range f.cluster.Nodes {
		peers, names = append(peers, peer.Name+"="+peer.Front), append(names, peer.Name+"@localhost")
	}
	flags := []string{"--ttl=" + f.ttl.String(), endpoints}
	if f.peers { // The client port is for awaitQueue.
		flags = append(flags[:1], "--peers="+strings.Join(peers, ","), "--data-dir="+n.Dir,
			"--listen-peer="+n.Peer, "--listen-client="+n.Client)
	}
	erl := []string{"-noinput", "-sname", names[node], "-pa", f.ebin}
	switch f.kind {
	case erlang:
		config := filepath.Join(f.cluster.Dir, n.Name+".config")
		settings := fmt.Sprintf("{name, %s}, {args, [%s]}", n.Name, quoted(flags))
		if f.listed {
			settings, erl = f.listedSettings(node), append(erl, "-env", "XDG_STATE_HOME", n.Dir)
		}
		text := fmt.Sprintf("[{veche, [{program, %q}, %s]}].\n", veche, settings)
		erl = append(erl, "-config", config, "-run", "contender", "veche", strconv.Itoa(f.mib))
		return exec.Command("erl", erl...), os.WriteFile(config, []byte(text), 0o600)
	case global:
		return exec.Command("erl", append(append(erl, "-run", "contender", "global", strconv.Itoa(f.mib)), names...)...), nil
	case command:
		return exec.Command(veche, append(append([]string{"elect", "job", "--name=" + n.Name}, flags...), "--", "bash", "-c", script)...), nil
	default:
		lock := []string{filepath.Join(f.programs, "etcdctl"), endpoints, "lock", fmt.Sprint("--ttl=", f.ttl.Seconds()), "job", "--", "bash", "-c", script}
		if f.besideServers() { // Like a steward that votes, it uses its machine's server, and enters the queue again if its lease ends.
			lock[1] = "--endpoints=" + n.Client
			lock = append([]string{"bash", "-c", `until "$@"; do sleep 0.01; done`, "bash"}, lock...)
		}
		return exec.Command(lock[0], lock[1:]...), nil
	}
}

// listedSettings returns the settings of an Erlang node with the setting nodes. The client port is for awaitQueue,
// which has no secret.
func (f *field) listedSettings(node int) string {
	var names, ports []string
	for _, n := range f.cluster.Nodes {
		_, port, _ := strings.Cut(n.Peer, ":")
		names, ports = append(names, n.Name+"@localhost"), append(ports, n.Name+"@localhost => "+port)
	}
	return fmt.Sprintf(`{nodes, [%s]}, {port, #{%s}}, {args, ["--listen-client=%s", "--insecure-i-understand"]}`,
		strings.Join(names, ", "), strings.Join(ports, ", "), f.cluster.Nodes[node].Client)
}

func quoted(words []string) string {
	var all []string
	for _, w := range words {
		all = append(all, strconv.Quote(w))
	}
	return strings.Join(all, ", ")
}

// awaitQueue waits until all servers that run say that the queue has a length.
func (f *field) awaitQueue(ctx context.Context, want int) error {
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	for i, n := range f.cluster.Nodes {
		for !f.peers || f.candidates[i] != nil {
			got, err := queueLength(ctx, n.Client)
			if err == nil && got == want {
				break
			}
			if sleep.For(ctx, 20*time.Millisecond); ctx.Err() != nil {
				return errors.Join(fmt.Errorf("wait for %d candidates: %s knows %d: %w", want, n.Name, got, ctx.Err()), err)
			}
		}
	}
	return nil
}

func queueLength(ctx context.Context, server string) (int, error) {
	start, end := election.Range("job")
	encode := func(key string) string { return base64.StdEncoding.EncodeToString([]byte(key)) }
	body := fmt.Sprintf(`{"key": %q, "range_end": %q, "count_only": true}`, encode(start), encode(end))
	var answer struct {
		Count int `json:"count,string"`
	}
	err := post(ctx, server, "/v3/kv/range", body, &answer)
	return answer.Count, err
}

// post sends a request to the JSON gateway of a server.
func post(ctx context.Context, server, path, body string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+server+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}

// nodeName returns the name that package cluster gives to a node.
func nodeName(node int) string { return fmt.Sprint("n", node+1) }
