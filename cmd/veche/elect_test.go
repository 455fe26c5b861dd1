package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

const (
	// shortTTL is one that a test waits for. With longTTL, an expiry cannot pass for a release.
	shortTTL, longTTL = "--ttl=4s", "--ttl=10m"
	// exitRefused is the exit code of veche elect if the service refuses it, or its voter has failed.
	exitRefused = 69
)

func addABC(bed *testbed.Cluster) (a, b, c *testbed.Member) {
	return bed.Add("a"), bed.Add("b"), bed.Add("c")
}

// addAtLocalhost adds a member at 127.0.0.1, where a steward listens if it is given no address.
func addAtLocalhost(bed *testbed.Cluster, name string) *testbed.Member {
	return bed.AddAt(name, "127.0.0.1:701")
}

func peersFlag(voters ...*testbed.Member) string { return "--peers=" + testbed.List(voters...) }

func endpointsFlag(members ...*testbed.Member) string {
	return "--endpoints=" + testbed.Endpoints(members...)
}

// startVoter starts a steward that votes and serves clients, and is in no queue.
// Its TTL is short, unless flags name another.
func startVoter(m *testbed.Member, flags ...string) *testbed.Application {
	return m.Elect(append([]string{shortTTL, "--listen-client=" + m.ClientAddr()}, flags...)...)
}

// electOnce starts a steward on a new machine, waits for a job of an election, and lets the steward leave.
func electOnce(bed *testbed.Cluster, election string, flags ...string) *testbed.Member {
	bed.Helper()
	m := bed.Add("once")
	w := m.Elect(flags...).Work(election)
	w.NextToken()
	w.Leave()
	return m
}

// mustBeRefused starts a candidate on a new machine, which must exit since the service refuses it.
func mustBeRefused(bed *testbed.Cluster, election, cause string, flags ...string) {
	bed.Helper()
	m := bed.Add("refused")
	m.Elect(flags...).Work(election)
	m.MustExitWith(exitRefused, "the cluster refuses", cause)
}

// startCommand starts a command line on a new machine, whose log gets the standard output.
func startCommand(bed *testbed.Cluster, name string, args ...string) *testbed.Member {
	m := bed.Add(name)
	m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
		var complaints strings.Builder
		ctx = context.WithValue(ctx, platformKey{}, &on)
		if code := run(on.Context(ctx), args, log, &complaints); code != cli.OK {
			return &cli.Error{Code: code, Text: complaints.String()}
		}
		return nil
	})
	return m
}

// awaitSaying repeats a command against a member until it says all parts, with any exit code.
func awaitSaying(bed *testbed.Cluster, m *testbed.Member, command string, parts ...string) {
	bed.Helper()
	bed.Await(func(context.Context) error {
		if _, text := runAt(bed, m, strings.Fields(command)...); !child.HasAll(text, parts...) {
			return fmt.Errorf("veche %s does not say %q:\n%s", command, parts, text)
		}
		return nil
	})
}

// awaitHealthy repeats veche status at a member until all is well, and returns what it has said then.
func awaitHealthy(bed *testbed.Cluster, m *testbed.Member, flags ...string) (text string) {
	bed.Helper()
	bed.Await(func(context.Context) error {
		var code int
		if code, text = runAt(bed, m, append([]string{"status"}, flags...)...); code != statusHealthy {
			return fmt.Errorf("veche status ends with %d:\n%s", code, text)
		}
		return nil
	})
	return text
}
