package electcmd

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/rules/founding/diskless"
	"veche/internal/steward"
	"veche/internal/steward/ephemeral"
)

// ephemeralFlags are the flags of veche elect for candidates that come and go.
type ephemeralFlags struct {
	on bool
	config.Ephemeral
}

func (f *ephemeralFlags) declare(fs *pflag.FlagSet) {
	fs.BoolVar(&f.on, "ephemeral", false, "implied by --witness; the packages pass it")
	fs.StringVar(&f.FailureDomain, "failure-domain", "", "with --witness: the name of this candidate's zone or rack; "+
		"the voters spread over those first, and then over machines")
}

// checkEphemeral checks the flags of ephemeral candidates, and copies them into the voter's settings.
func (e *electCall) checkEphemeral() (err error) {
	f := &e.ephemeral
	ttlMax := time.Duration(diskless.TTLMax) * time.Millisecond
	switch {
	case config.IsLease(e.peers):
		return cli.Usagef("--peers takes a list; name a Lease in --witness kubernetes:LEASE")
	case !f.on && f.FailureDomain != "":
		return cli.Usagef("--failure-domain needs --ephemeral")
	case !f.on:
		return nil
	case e.witness.text == "":
		return cli.Usagef("--ephemeral needs --witness. With PostgreSQL, use --store; at fixed addresses, list them in --peers")
	case e.TTL > ttlMax:
		return cli.Usagef("--ttl is %v, and with --ephemeral it is at most %v, since a new cluster waits that long for an earlier master", e.TTL, ttlMax)
	}
	e.voter.Ephemeral = &f.Ephemeral
	return nil
}

func (e *electCall) startEphemeral(ctx context.Context, voters func(cluster uint64, addrs []string)) (steward.Candidate, error) {
	n, err := ephemeral.Start(ctx, &e.voter, voters, e.Deploy, e.Log)
	if err != nil {
		return nil, err
	}
	e.Metrics.ShowWitness(n.Witness)
	return n, nil
}
