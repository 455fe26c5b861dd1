package electcmd

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/ephemeral"
	"veche/internal/elect/pgstore"
	"veche/internal/elect/postgres"
	"veche/internal/elect/reach"
	"veche/internal/elect/steward"
	"veche/internal/rules/founding/diskless"
)

const witnessVariable = reach.WitnessVariable

// otherClusterFlags name a cluster in another way than by a witness.
var otherClusterFlags = []string{"peers", "join", "endpoints", "local"}

// witnessFlags are the flags of veche elect for candidates whose cluster holds a witness.
type witnessFlags struct {
	text    string // empty without a witness
	timeout time.Duration
	domain  string
	account string
}

func (f *witnessFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.text, "witness", "", "kubernetes:LEASE: the pods elect the master among themselves, "+
		"and record their cluster in this Lease object (default: "+witnessVariable+", unless another flag names a "+
		"cluster)")
	fs.DurationVar(&f.timeout, "witness-timeout", config.DefaultWitnessTimeout,
		"with --witness: how long new pods wait for a silent cluster; the master outlasts an outage of Kubernetes' "+
			"API that is a quarter shorter")
	fs.StringVar(&f.domain, "failure-domain", "",
		"with --witness: the name of this candidate's zone or rack, of up to 63 characters; "+
			"the voters spread over those first, and then over machines")
	fs.StringVar(&f.account, "service-account", "", "for tests: the directory of the pod's token")
	fs.Lookup("service-account").Hidden = true
}

// otherCluster returns the first of otherClusterFlags that is given, or "".
func (e *electCall) otherCluster(fs *pflag.FlagSet) string {
	for _, name := range otherClusterFlags {
		if fs.Changed(name) && (name != "local" || e.local) {
			return name
		}
	}
	return ""
}

// findWitness returns the flag or the variable that names the witness, and its text. That is empty without a witness.
func (e *electCall) findWitness(fs *pflag.FlagSet) (source, text string) {
	store := fs.Changed("store") || e.getenv(pgstore.Variable) != ""
	if !fs.Changed("witness") && e.otherCluster(fs) == "" && !store {
		return witnessVariable, e.getenv(witnessVariable)
	}
	return "--witness", e.witness.text
}

// checkWitness checks the flags of a witness, and copies them into the voter's settings.
func (e *electCall) checkWitness(fs *pflag.FlagSet) error {
	f, other := &e.witness, e.otherCluster(fs)
	source, text := e.findWitness(fs)
	f.text = text
	switch ttlMax := time.Duration(diskless.TTLMax) * time.Millisecond; {
	case text == "" && fs.Changed("witness"):
		return cli.Usagef("--witness is empty; %s", config.WitnessForms)
	case text == "" && fs.Changed("witness-timeout"):
		return cli.Usagef("--witness-timeout needs --witness")
	case text == "" && f.domain != "":
		return cli.Usagef("--failure-domain needs --witness")
	case text == "":
		return nil
	case other != "":
		return cli.Usagef("--witness and --%s exclude each other, since each names a cluster", other)
	case e.command.OncePer != 0:
		return cli.Usagef("--once-per needs --endpoints: with %s, the cluster ends with its last candidate, "+
			"and forgets that the period was claimed. With PostgreSQL, use --store", source)
	case e.TTL > ttlMax:
		return cli.Usagef("--ttl is %v, and with --witness it is at most %v, since a new cluster waits that long "+
			"for an earlier master", e.TTL, ttlMax)
	}
	w, err := config.ParseWitness(text)
	if err != nil {
		return cli.Usagef("%s is not valid: %v", source, err)
	}
	w.TTL, w.Timeout = e.TTL, f.timeout
	e.voter.Platform.AccountDir = f.account
	e.voter.Ephemeral = &config.Ephemeral{Witness: w, FailureDomain: f.domain}
	return config.CheckWitnessTimeout(f.timeout)
}

func (e *electCall) startEphemeral(
	ctx context.Context, voters func(cluster uint64, addrs []string),
) (steward.Candidate, error) {
	n, err := ephemeral.Start(ctx, &e.voter, voters, e.Deploy, e.Log)
	if err != nil {
		return nil, err
	}
	e.Metrics.ShowWitness(n.Witness)
	return n, nil
}

// take hides the witness from all children, and returns the variable for a second process of the same command.
func (f *witnessFlags) take() []string { return takeURL("--witness", witnessVariable, f.text) }

// takeURL removes the setting of a database from the environment and from os.Args, so that no child sees its password.
func takeURL(name, variable, text string) []string {
	if text == "" {
		return nil
	}
	_ = os.Unsetenv(variable) // the name is valid
	for i, arg := range os.Args {
		flag, value, _ := strings.Cut(arg, "=")
		switch {
		case arg == "--":
			return []string{variable + "=" + text}
		case flag == name && postgres.IsURL(value):
			os.Args[i] = name + "=$" + variable
		case i > 0 && os.Args[i-1] == name && postgres.IsURL(arg):
			os.Args[i] = "$" + variable
		}
	}
	return nil
}
