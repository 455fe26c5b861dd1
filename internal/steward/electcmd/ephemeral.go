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
	fs.BoolVar(&f.on, "ephemeral", false,
		"with --peers or --join: candidates come and go, and keep nothing across a restart; "+
			"--ttl and --failure-domain are as with --witness; "+
			"DNS can give two masters, so first read docs/reference/ephemeral.md#founding-by-dns")
	fs.IntVar(&f.Expect, "expect", 0, "with --ephemeral: how many candidates a new cluster waits for; from 5 on it has five voters, otherwise three (default: 3, or all of a list)")
	fs.StringVar(&f.FailureDomain, "failure-domain", "", "with --witness: the name of this candidate's zone or rack; "+
		"the voters spread over those first, and then over machines")
	fs.DurationVar(&f.Delay, "dns-delay", config.DefaultDNSDelay, "with --peers dns:NAME:PORT: how long it can take until every answer of DNS lists a candidate that has started")
}

// checkEphemeral checks the flags of ephemeral candidates, and copies them into the voter's settings.
func (e *electCall) checkEphemeral(fs *pflag.FlagSet) (err error) {
	f, byDNS, byLease := &e.ephemeral, config.IsDNSName(e.peers), config.IsLease(e.peers)
	ttlMax := time.Duration(diskless.TTLMax) * time.Millisecond
	switch {
	case !f.on && (byDNS || byLease):
		return cli.Usagef("--peers %s needs --ephemeral; candidates that keep their disks need a list, as name=host:port,…", e.peers)
	case !f.on && fs.Changed("expect"):
		return cli.Usagef("--expect needs --ephemeral")
	case byLease && (fs.Changed("expect") || fs.Changed("dns-delay")):
		return cli.Usagef("--expect and --dns-delay have no use with --peers kubernetes:LEASE:PORT, where one candidate can found a cluster at once; remove them")
	case !byDNS && fs.Changed("dns-delay"):
		return cli.Usagef("--dns-delay needs --ephemeral, and --peers dns:NAME:PORT")
	case !f.on && f.FailureDomain != "":
		return cli.Usagef("--failure-domain needs --ephemeral")
	case !f.on:
		return nil
	case e.peers == "" && e.voter.Join == "" && e.witness.text == "":
		return cli.Usagef("--ephemeral needs --peers or --join, or use --witness; candidates with --endpoints can come and go without it")
	case fs.Changed("expect") && f.Expect == 0:
		return cli.Usagef("--expect is 0; a cluster needs at least one candidate")
	case e.TTL > ttlMax:
		return cli.Usagef("--ttl is %v, and with --ephemeral it is at most %v, since a new cluster waits that long for an earlier master", e.TTL, ttlMax)
	case byLease:
		if f.Witness, err = config.ParseLease(e.peers); err != nil {
			return cli.Usagef("--peers is %q: %v", e.peers, err)
		}
		f.Witness.TTL, f.Delay, e.peers = e.TTL, 0, ""
	case !byDNS:
		f.Delay = 0
	default:
		if f.DNS, err = config.ParseDNSName(e.peers); err != nil {
			return cli.Usagef("--peers is %q: %v", e.peers, err)
		}
		e.peers = ""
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
