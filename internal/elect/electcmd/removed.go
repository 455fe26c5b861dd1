package electcmd

import (
	"cmp"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/reach"
)

// declareRemoved declares the flags that were removed, so that checkRemoved can name what replaces them.
// The packages of 6506bfc4 pass --ephemeral beside a witness, and its manual has --witness-name beside a store.
// Neither has an effect there.
func (e *electCall) declareRemoved(fs *pflag.FlagSet) {
	fs.BoolVar(&e.ephemeral, "ephemeral", false, "")
	fs.String("expect", "", "")
	fs.String("dns-delay", "", "")
	fs.String("witness-name", "", "")
	for _, name := range []string{"ephemeral", "expect", "dns-delay", "witness-name"} {
		fs.Lookup(name).Hidden = true
	}
}

// checkRemoved refuses the ways to a cluster that were removed.
func (e *electCall) checkRemoved(fs *pflag.FlagSet) error {
	source, witness := e.findWitness(fs)
	if err := cmp.Or(reach.CheckPeers(e.peers), reach.CheckWitness(source, witness)); err != nil {
		return err
	}
	if e.ephemeral && witness == "" || fs.Changed("expect") || fs.Changed("dns-delay") {
		return cli.Usagef("--ephemeral, --expect and --dns-delay were removed. Use a list in --peers with a lasting "+
			"--data-dir, --store with PostgreSQL, or --witness on Kubernetes. %s", config.HowToReplace)
	}
	return nil
}

// removedVariable looks up the one variable of veche serve that a voter must refuse. The others are left to the
// command, which may be a server itself.
func (e *electCall) removedVariable(name string) (string, bool) {
	if name != "VECHE_RENEWALS_IN_LOG" {
		return "", false
	}
	value := e.getenv(name)
	return value, value != ""
}
