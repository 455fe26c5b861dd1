package daemon

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"veche/internal/cli"
	"veche/secure"
	"veche/server"
)

// Config is everything `veche serve` can be told. Addresses are host:port.
type Config struct {
	Name    string
	DataDir string

	ListenClient, ListenPeer, ListenHTTP string
	AdvertiseClient, AdvertisePeer       string

	InitialCluster string
	ClusterState   string // etcd's new or existing
	ClusterToken   string
	Join           string // client addresses of members of a cluster to be joined
	Learner        bool   // with Join: to stay one

	ElectionTimeout cli.TimeRange
	Heartbeat       time.Duration
	FastDetection   bool
	LifeLanes       bool
	AutoTiming      bool
	LeaseReads      bool
	ClockDrift      drift
	Priority        Priority
	Level           uint8        // for tests: an older program's
	Ballast         cli.ByteSize // for benchmarks: memory to use

	RequestBytes  cli.ByteSize
	WatchProgress time.Duration

	SnapshotBytes cli.ByteSize
	MaxLogBytes   cli.ByteSize
	space         space

	LogLevel  string
	LogFormat string
	TLS       string // directory of keys
	TLSMin    string
	Insecure  bool
	HTTPHosts string

	ConfigFile string

	Found bool // veche found: a cluster of one, founded by this very command
	// AsEtcd is set if the program was called as etcd: etcd's defaults apply. It is set before Flags.
	AsEtcd bool
	// Embedded is for Embed: client and HTTP ports are opened only if they are set, errors name
	// --peers, and Found is ignored once the data directory has a member.
	Embedded bool
	Version  string // of the program
	// TimeoutLimit is up to where the election timeout grows; 0 means raft.DefaultTimeoutLimit.
	TimeoutLimit time.Duration

	realtime bool // this process has real-time priority

	given map[string]bool // settings that somebody made, by load
	said  []string        // of these, as flags: those that are not in ConfigFile
	peers []peer          // InitialCluster, parsed by check
	seeds []string        // Join, parsed by check
	keys  *secure.Keys    // those in TLS, once the server starts; nil without TLS
}

// duration is a positive time.
type duration time.Duration

// String spells the time as Set reads it.
func (d *duration) String() string { return time.Duration(*d).String() }

// Type names the kind of value in --help.
func (d *duration) Type() string { return "duration" }

// Set reads a time.
func (d *duration) Set(s string) error {
	v, err := time.ParseDuration(s)
	if err != nil || v <= 0 {
		return fmt.Errorf("it must be a positive time, like 50ms")
	}
	*d = duration(v)
	return nil
}

// drift is a part of the time, in parts per million.
type drift int

// String spells the part as Set reads it.
func (d *drift) String() string {
	return strconv.FormatFloat(float64(*d)/10_000, 'f', -1, 64) + "%"
}

// Type names the kind of value in --help.
func (d *drift) Type() string { return "part" }

// Set reads a part: 0.5% or 200ppm.
func (d *drift) Set(s string) error {
	for unit, factor := range map[string]float64{"%": 10_000, "ppm": 1} {
		digits, ok := strings.CutSuffix(s, unit)
		if !ok {
			continue
		}
		if v, err := strconv.ParseFloat(strings.TrimSpace(digits), 64); err == nil && v*factor >= 1 && v*factor <= maxDrift {
			*d = drift(math.Round(v * factor))
			return nil
		}
	}
	return fmt.Errorf("it must be above 0 and at most %d%%, like 0.5%% or 200ppm", maxDrift/10_000)
}

// Priority is a small number that may have been left out.
type Priority struct {
	value uint8
	set   bool
}

// String spells the priority as Set reads it.
func (p *Priority) String() string {
	if !p.set {
		return ""
	}
	return strconv.Itoa(int(p.value))
}

// Type names the kind of value in --help.
func (p *Priority) Type() string { return "number" }

// Set reads a priority.
func (p *Priority) Set(s string) error {
	v, err := strconv.ParseUint(s, 10, 8)
	if err != nil {
		return fmt.Errorf("it must be a number from 0 to 255")
	}
	p.value, p.set = uint8(v), true
	return nil
}

// Flags declares the settings, with their defaults.
func (c *Config) Flags(fs *pflag.FlagSet) {
	c.ListenClient, c.ListenPeer, c.ListenHTTP = "127.0.0.1:2379", "127.0.0.1:2380", "127.0.0.1:2381"
	c.ElectionTimeout = cli.TimeRange{Min: 150 * time.Millisecond, Max: 300 * time.Millisecond}
	c.Heartbeat = 50 * time.Millisecond
	c.SnapshotBytes = 64 << 20
	c.MaxLogBytes = 2 << 30
	c.ClockDrift = drift(defaultDrift)
	c.RequestBytes = server.DefaultRequestBytes
	c.WatchProgress = server.DefaultWatchProgress
	fs.StringVar(&c.Name, "name", "", "name of this server, as in --initial-cluster")
	fs.StringVar(&c.DataDir, "data-dir", "", "directory for the log and the snapshots (default NAME.veche)")
	fs.Var((*address)(&c.ListenClient), "listen-client", "address for clients: gRPC and HTTP")
	fs.Var((*address)(&c.ListenPeer), "listen-peer", "address for the other servers")
	fs.Var((*address)(&c.ListenHTTP), "listen-http", "address for dashboard, metrics and /leader")
	fs.Var((*address)(&c.AdvertiseClient), "advertise-client", "address that clients are given (default: --listen-client)")
	fs.Var((*address)(&c.AdvertisePeer), "advertise-peer", "address that the other servers use (default: the one in --initial-cluster, or the one that the cluster knows)")
	fs.StringVar(&c.InitialCluster, "initial-cluster", "", "the servers that found the cluster, as name=host:port,…; later, addresses to try")
	fs.StringVar(&c.ClusterState, "initial-cluster-state", "new", "new or existing, as for etcd; if it is existing, an empty data directory founds no cluster")
	fs.StringVar(&c.Join, "join", "", "join the running cluster with these client addresses of members, comma-separated")
	fs.BoolVar(&c.Learner, "learner", false, "with --join: remain a learner instead of becoming a voter")
	fs.StringVar(&c.ClusterToken, "cluster-token", "veche", "a name for the cluster, which its founders must share")
	fs.Var(timeoutRange{&c.ElectionTimeout}, "election-timeout", "range from which a follower draws how long it waits for its leader; unless it is set, it grows while the network or a server is slow")
	fs.Var(interval{(*duration)(&c.Heartbeat)}, "heartbeat", "time between two heartbeats of a leader")
	fs.BoolVar(&c.FastDetection, "fast-detection", true, "start an election when the leader's process has ended, without waiting for the election timeout")
	fs.BoolVar(&c.LifeLanes, "life-lanes", true, "notice the death of another server before its memory is freed, and be certain of it; turn it off on all servers if others can write packets into their network")
	fs.BoolVar(&c.AutoTiming, "auto-timing", false, "shorten heartbeat and election timeout below the settings above as far as measured round trips allow")
	fs.BoolVar(&c.LeaseReads, "lease-reads", false, "let the leader answer reads by itself while a majority has promised to elect no other leader")
	fs.Var(&c.ClockDrift, "clock-drift", "with --lease-reads: how far any member's clock may drift")
	fs.Var(&c.Priority, "priority", "0 to 255: a server with a higher one is preferred as the leader; it decides no election")
	fs.Var(&c.SnapshotBytes, "snapshot-bytes", "size of the log after which a snapshot is written, if the last one was not larger")
	fs.Var(&c.MaxLogBytes, "max-log-bytes", "size of the log at which writes are refused until a snapshot can shorten it")
	c.space.flags(fs)
	fs.Var((*duration)(&c.WatchProgress), "watch-progress-notify-interval", "how often watches without events learn the current revision, if they ask for that; at least 100ms")
	fs.Var(&c.RequestBytes, "max-request-bytes", "largest request of a client; at most 32MiB")
	fs.StringVar(&c.LogLevel, "log-level", "info", "debug, info, warn or error")
	fs.StringVar(&c.LogFormat, "log-format", "text", "text or json")
	fs.StringVar(&c.TLS, "tls", "", "directory with tls.crt, tls.key and ca.crt: all ports speak TLS, and clients need a certificate or a token; see veche certs")
	fs.StringVar(&c.TLSMin, "tls-min-version", "TLS1.3", "TLS1.3, or TLS1.2 for old clients")
	fs.BoolVar(&c.Insecure, "insecure-i-understand", false, "listen beyond this machine without TLS: everybody who can reach a port can read and write everything")
	fs.StringVar(&c.HTTPHosts, "http-hosts", "", "host names under which HTTP is served besides addresses, comma-separated; *.example.com is every name below example.com")
	fs.StringVar(&c.ConfigFile, "config", "", "YAML file with these settings under the same names")
	fs.Uint8Var(&c.Level, "level", 0, "act as a program of that feature level, for tests; 0 is this program's own")
	_ = fs.MarkHidden("level")
	fs.Var(&c.Ballast, "ballast", "use that much memory, for benchmarks")
	_ = fs.MarkHidden("ballast")
	acceptEtcdNames(fs)
}

// Load fills in what the command line left out: from VECHE_… and ETCD_… variables, then
// from the file, then from the defaults that flags has set. lookup is
// os.LookupEnv.
func (c *Config) Load(fs *pflag.FlagSet, lookup func(string) (string, bool)) error {
	given := map[string]bool{} // settled by something of higher precedence
	c.given = given
	fs.Visit(func(f *pflag.Flag) { given[f.Name] = true })

	var err error
	fs.VisitAll(func(f *pflag.Flag) {
		if err != nil || given[f.Name] || f.Name == "help" {
			return
		}
		name, value := "", ""
		for _, name = range variablesOf(f.Name) {
			if value, _ = lookup(name); value != "" {
				break
			}
		}
		if value == "" { // an empty variable is like none, as for etcd
			return
		}
		given[f.Name] = true
		if e := f.Value.Set(value); e != nil {
			err = cli.Usagef("the variable %s is %q: %s", name, value, plainReason(f, e))
		}
	})
	if err != nil {
		return err
	}
	fs.VisitAll(func(f *pflag.Flag) {
		if given[f.Name] {
			c.said = append(c.said, cli.FlagText(f.Name, f.Value.String()))
		}
	})
	if c.ConfigFile == "" {
		return nil
	}
	return c.loadFile(fs, given)
}

// againCommand is the command line that this server has, but to start a cluster that was founded.
func (c *Config) againCommand() string {
	parts := append([]string{"veche", "serve"}, c.said...)
	if !c.given["data-dir"] {
		parts = append(parts, cli.FlagText("data-dir", c.DataDir))
	}
	return strings.Join(parts, " ")
}

// joinCommand is the command line that this server has, but to join a cluster.
func (c *Config) joinCommand(endpoints string) string {
	if c.Embedded {
		return "the same command, with " + cli.FlagText("listen-peer", c.ListenPeer) + " " + cli.FlagText("advertise-peer", c.peerAddr("")) + " " +
			cli.FlagText("join", endpoints) + " instead of --peers; all members need --listen-client for that"
	}
	parts := []string{"veche", "serve"}
	for _, flag := range c.said {
		if !strings.HasPrefix(flag, "--initial-cluster") && !strings.HasPrefix(flag, "--join=") {
			parts = append(parts, flag)
		}
	}
	if own := c.peerAddr(""); !c.given["advertise-peer"] && own != c.ListenPeer {
		parts = append(parts, cli.FlagText("advertise-peer", own))
	}
	variable := func(name string) bool { return os.Getenv(name) != "" }
	if c.ConfigFile != "" || slices.ContainsFunc(variablesOf("initial-cluster"), variable) {
		parts = append(parts, cli.FlagText("initial-cluster", "")) // which goes before the file and the variable
	}
	return strings.Join(append(parts, cli.FlagText("join", endpoints)), " ")
}

// WarnOfVariables logs the environment variables that look like settings of fs and have no effect.
func WarnOfVariables(fs *pflag.FlagSet, log *slog.Logger) {
	for _, name := range unknownVariables(fs, os.Environ()) {
		log.Warn("a variable that is no setting is ignored",
			"variable", name, "nearest", nearest(name, settingVariables(fs)))
	}
	names, instead := etcdVariables(fs, os.Environ())
	for i, name := range names {
		log.Warn("a variable of etcd is ignored", "variable", name, "instead", instead[i])
	}
}

// unknownVariables gives the names in environ (os.Environ's) that look like
// settings and are none.
func unknownVariables(fs *pflag.FlagSet, environ []string) []string {
	known := append(settingVariables(fs), variableOf("config"), "VECHE_PROGRAM", "VECHE_ELECTION", "VECHE_TOKEN") // the last three are of veche elect
	var unknown []string
	for _, e := range environ {
		name, _, _ := strings.Cut(e, "=")
		if strings.HasPrefix(name, "VECHE_") && !slices.Contains(known, name) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

func settingVariables(fs *pflag.FlagSet) []string {
	var names []string
	for _, name := range settingNames(fs) {
		names = append(names, variableOf(name))
	}
	return names
}

func (c *Config) loadFile(fs *pflag.FlagSet, given map[string]bool) error {
	raw, err := readBounded(c.ConfigFile, maxConfigBytes)
	if err != nil {
		return cli.Usagef("the configuration file %s cannot be read: %v", c.ConfigFile, err)
	}
	var doc map[string]yaml.Node
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return cli.Usagef("the configuration file %s is not YAML of the form name: value: %s",
			c.ConfigFile, strings.ReplaceAll(err.Error(), "\n", " "))
	}
	keys := make([]string, 0, len(doc))
	for k := range doc {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	for _, key := range keys {
		f := fs.Lookup(key)
		if instead := InsteadOf(key); f == nil && instead != "" {
			return cli.Usagef("the configuration file %s has %q, a flag of etcd: %s", c.ConfigFile, key, instead)
		}
		if f == nil || key == "config" || key == "help" {
			return cli.Usagef("the configuration file %s has a setting %q that does not exist; the nearest is %q",
				c.ConfigFile, key, nearest(key, settingNames(fs)))
		}
		node := doc[key]
		value, ok := flatten(&node)
		if !ok {
			return cli.Usagef("the configuration file %s gives %q something that is neither a value nor a list", c.ConfigFile, key)
		}
		if given[f.Name] { // key may be etcd's name
			continue // a flag or a variable says otherwise
		}
		if f.Name == "data-dir" && value == "" { // as from a template whose variable was unset
			return cli.Usagef("the configuration file %s has an empty data-dir; name the directory, or remove the line to use NAME.veche in the working directory", c.ConfigFile)
		}
		given[f.Name] = true
		if err := f.Value.Set(value); err != nil {
			return cli.Usagef("the configuration file %s sets %s to %q: %s", c.ConfigFile, key, value, plainReason(f, err))
		}
	}
	return nil
}

// flatten turns a YAML value into the text a flag takes: lists and maps become
// a,b and a=x,b=y.
func flatten(n *yaml.Node) (string, bool) {
	switch n.Kind {
	case yaml.ScalarNode:
		if n.Tag == "!!null" {
			return "", true
		}
		return n.Value, true
	case yaml.SequenceNode, yaml.MappingNode:
		var parts []string
		for i, child := range n.Content {
			if child.Kind != yaml.ScalarNode {
				return "", false
			}
			if n.Kind == yaml.MappingNode && i%2 == 1 {
				parts[len(parts)-1] += "=" + child.Value
				continue
			}
			parts = append(parts, child.Value)
		}
		return strings.Join(parts, ","), true
	}
	return "", false
}

// plainReason takes the Go out of the error of a flag's value.
func plainReason(f *pflag.Flag, err error) string {
	if f.Value.Type() == "bool" {
		return "it must be true or false"
	}
	return err.Error()
}

// variableOf gives the environment variable of a setting.
func variableOf(setting string) string {
	return "VECHE_" + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

func settingNames(fs *pflag.FlagSet) []string {
	var names []string
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && f.Name != "config" {
			names = append(names, f.Name)
		}
	})
	return names
}

// nearest gives the candidate that takes the fewest edits to reach from s.
func nearest(s string, candidates []string) string {
	best, bestCost := "", len(s)+MaxNameBytes
	for _, c := range candidates {
		if cost := edits(s, c); cost < bestCost {
			best, bestCost = c, cost
		}
	}
	return best
}

// edits counts the insertions, deletions and replacements from a to b
// (Levenshtein).
func edits(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], cost
		}
	}
	return row[len(b)]
}

// readBounded reads a whole file of at most limit bytes.
func readBounded(name string, limit int64) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, cli.PlainPathError(err)
	case info.IsDir():
		return nil, fmt.Errorf("it is a directory")
	case info.Size() > limit:
		return nil, fmt.Errorf("it is larger than %d bytes", limit)
	}
	raw, err := os.ReadFile(filepath.Clean(name))
	return raw, cli.PlainPathError(err)
}
