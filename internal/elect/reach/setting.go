package reach

import (
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/elect/pgstore"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/secret"
	"veche/internal/sys/secure"
)

// WitnessVariable stands in for --witness.
const WitnessVariable = "VECHE_WITNESS"

// clusterFlags each name a cluster.
var clusterFlags = []string{"witness", "peers", "nodes", "endpoints"}

// A Setting is the flags by which a command names candidates.
type Setting struct {
	Platform platform.Platform
	Timeout  time.Duration // of each request

	flags                           *pflag.FlagSet
	witness, peers                  string
	nodes, port, cookie, cookieFile string
}

// A Target is where a command asks.
type Target struct {
	Endpoints []string
	// Derived says that a setting of candidates has led here, and not --endpoints alone.
	Derived bool
	// Witness names the witness that was read, if any.
	Witness string

	secret  string // empty if the command uses its own keys, or none
	origin  string // of the secret, for errors
	epoch   uint64 // of the cluster that the witness names
	local   string // where a candidate of the witness would listen on this machine
	timeout time.Duration
}

// Declare adds the flags to those of a command that has --endpoints.
func (s *Setting) Declare(fs *pflag.FlagSet) {
	s.flags = fs
	fs.StringVar(&s.witness, "witness", "", "in a pod, kubernetes:LEASE: ask the voters that this "+
		"witness names, or those in --endpoints (default: "+WitnessVariable+")")
	fs.StringVar(&s.peers, "peers", "", "ask these voters, as veche elect lists them")
	fs.StringVar(&s.nodes, "nodes", "", "ask these Erlang nodes, as app@host,…")
	fs.StringVar(&s.port, "port", "", "with --nodes: their setting port, as a number or as app@host=port,…")
	fs.StringVar(&s.cookieFile, "cookie-file", "", "with --nodes: file with their cookie "+
		"(default without a secret or --tls: "+cookieVariable+", or ~/.erlang.cookie)")
	fs.StringVar(&s.cookie, "cookie", "", "instead of --cookie-file: the cookie itself, which other programs can see")
}

// NamesCluster reports whether a command line names a cluster, so that no variable does.
func NamesCluster(fs *pflag.FlagSet) bool { return slices.ContainsFunc(clusterFlags, fs.Changed) }

// Find returns the target of the setting, or else one with the given endpoints. ctx has the command's own keys.
func (s *Setting) Find(ctx context.Context, endpoints []string) (_ *Target, err error) {
	fs, source := s.flags, "--witness"
	if !NamesCluster(fs) && !fs.Changed("store") && os.Getenv(pgstore.Variable) == "" {
		s.witness, source = os.Getenv(WitnessVariable), WitnessVariable
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	t := &Target{Endpoints: endpoints, Derived: true, timeout: min(s.Timeout, askMax)}
	switch {
	case fs.Changed("nodes"):
		err = s.findNodes(ctx, t)
	case fs.Changed("peers"):
		err = s.findPeers(ctx, t)
	case fs.Changed("witness"), s.witness != "":
		err = s.findWitness(ctx, t, source)
	default:
		t.Derived = false
	}
	return t, err
}

// check refuses flags that contradict each other, or would have no effect.
func (s *Setting) check() error {
	for _, names := range [][]string{
		{"store", "witness", "peers", "nodes"}, {"peers", "nodes", "endpoints"},
		{"cookie", "cookie-file", "secret-file"}, {"cookie", "cookie-file", "tls"},
	} {
		if given := s.given(names...); len(given) > 1 {
			return cli.Usagef("--%s and --%s exclude each other; use the one that the candidates have", given[0], given[1])
		}
	}
	if given := s.given("port", "cookie", "cookie-file"); len(given) > 0 && !s.flags.Changed("nodes") {
		return cli.Usagef("--%s needs --nodes", given[0])
	}
	return nil
}

// given returns those of some flags that are on the command line.
func (s *Setting) given(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !s.flags.Changed(name) })
}

func (s *Setting) findPeers(ctx context.Context, t *Target) error {
	peers, err := config.ParsePeers(s.peers, secure.FromContext(ctx) != nil)
	if err != nil {
		return cli.Usagef("--peers: %v", err)
	}
	t.Endpoints = nil
	for _, p := range peers {
		t.Endpoints = append(t.Endpoints, endpoint.First(p.Addr))
	}
	return nil
}

// WithKeys returns a context whose requests use the secret that was found, if there is one.
func (t *Target) WithKeys(ctx context.Context) (context.Context, error) {
	if t.secret == "" {
		return ctx, nil
	}
	source := secret.FromText(t.origin, t.secret)
	keys, err := (&cli.Keys{Secret: source}).Open(nil)
	return secure.NewContext(ctx, keys), err
}

func address(host string, port uint16) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }
