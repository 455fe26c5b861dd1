package electcmd

import (
	"slices"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
)

// witnessVariable stands in for --witness.
const witnessVariable = "VECHE_WITNESS"

// witnessCrashPause is the default of --crash-pause with a witness. A job that fails must not end the votes in turn.
const witnessCrashPause = time.Second

// otherClusterFlags name a cluster in another way than by a witness.
var otherClusterFlags = []string{"peers", "join", "endpoints", "local"}

// witnessFlags are the flags of veche elect for candidates whose cluster holds a witness.
type witnessFlags struct {
	text    string // empty without a witness
	timeout time.Duration
}

func (f *witnessFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.text, "witness", "", "kubernetes:LEASE: the candidates are a cluster that holds this Lease object; "+
		"implies --ephemeral (default: "+witnessVariable+", unless another flag names a cluster)")
	fs.DurationVar(&f.timeout, "witness-timeout", config.DefaultWitnessTimeout, "with --witness: how long a cluster that "+
		"has fallen silent blocks a new one; terms outlast an outage of the witness that is a quarter shorter")
}

// checkWitness checks the flags of a witness, and turns the ephemeral settings on if there is one.
func (e *electCall) checkWitness(fs *pflag.FlagSet) (err error) {
	f, source := &e.witness, "--witness"
	other := slices.IndexFunc(otherClusterFlags, func(name string) bool {
		return fs.Changed(name) && (name != "local" || e.local)
	})
	if !fs.Changed("witness") && other < 0 {
		f.text, source = e.getenv(witnessVariable), witnessVariable
	}
	switch {
	case f.text == "" && fs.Changed("witness"):
		return cli.Usagef("--witness is empty; it must have the form kubernetes:LEASE")
	case f.text == "" && fs.Changed("witness-timeout"):
		return cli.Usagef("--witness-timeout needs --witness")
	case f.text == "":
		return nil
	case other >= 0:
		return cli.Usagef("--witness and --%s exclude each other, since each names a cluster", otherClusterFlags[other])
	case fs.Changed("expect") || fs.Changed("dns-delay"):
		return cli.Usagef("--expect and --dns-delay have no use with a witness, where one candidate can found a cluster")
	}
	lease := &e.ephemeral.Lease
	if *lease, err = config.ParseWitness(f.text); err != nil {
		return cli.Usagef("%s is not valid: %v", source, err)
	}
	e.ephemeral.on, lease.TTL, lease.Timeout = true, e.TTL, f.timeout
	if !fs.Changed("crash-pause") && !e.command.Once {
		e.command.CrashPause = witnessCrashPause
	}
	return config.CheckWitnessTimeout(f.timeout)
}
