package elect

import (
	"cmp"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// Config holds the settings of a steward. Most are flags of veche elect, and have its defaults.
// Set either Endpoints or Peers.
type Config struct {
	// Name is the name of the candidate; by default that of the host.
	Name string
	// Value is what observers see, such as an address; by default Name.
	Value string
	// Endpoints are the client addresses of a Veche service.
	Endpoints []string
	// Peers maps the names of all voters to their peer addresses. The steward is the voter Name.
	Peers map[string]string
	// DataDir is the data directory of a voter.
	DataDir string
	// TLS is a directory with certificates.
	TLS string
	// Secret is what the voters share instead of certificates, and SecretFile a file that has it; by default
	// the variables VECHE_SECRET and VECHE_SECRET_FILE. The secret is not on the steward's command line.
	Secret, SecretFile string
	// User and Password are for a service with authentication. The password is not on the steward's
	// command line.
	User, Password string
	// TTL is the length of the lease. A lost machine is replaced after about this time.
	TTL time.Duration
	// StopGrace is how long before the end of its term the context of a job ends; by default TTL/10.
	StopGrace time.Duration
	// Args are further flags.
	Args []string

	// Program is the path of veche; by default the variable VECHE_PROGRAM, or else veche on the path.
	Program string
	// Overdue is called if a job still runs after its term and its grace have ended, so that
	// another job may run beside it. It may end the process.
	Overdue func()
	// Logger receives restarts of the steward and overdue jobs; by default slog.Default().
	Logger *slog.Logger
	// Stderr receives the steward's own log; by default os.Stderr.
	Stderr io.Writer
}

func (c Config) program() string { return cmp.Or(c.Program, os.Getenv("VECHE_PROGRAM"), "veche") }

func (c Config) args() []string {
	args := []string{"elect", "--stdio"}
	add := func(flag, value string) {
		if value != "" {
			args = append(args, "--"+flag+"="+value)
		}
	}
	var peers []string
	for _, name := range slices.Sorted(maps.Keys(c.Peers)) {
		peers = append(peers, name+"="+c.Peers[name])
	}
	add("name", c.Name)
	add("value", c.Value)
	add("endpoints", strings.Join(c.Endpoints, ","))
	add("peers", strings.Join(peers, ","))
	add("data-dir", c.DataDir)
	add("tls", c.TLS)
	add("secret-file", c.SecretFile)
	add("user", c.User)
	if c.TTL != 0 {
		add("ttl", c.TTL.String())
	}
	if c.StopGrace != 0 {
		add("grace", c.StopGrace.String())
	}
	return append(args, c.Args...)
}
