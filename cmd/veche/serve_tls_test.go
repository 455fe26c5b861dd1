package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testpki"
	"veche/secure"
	"veche/secure/securetest"
)

// tlsCluster prepares servers with keys, and a context with those of an operator.
func tlsCluster(t *testing.T, nodes int) (*cluster.Cluster, *securetest.Cluster, context.Context) {
	t.Helper()
	keys := securetest.New(t)
	c := testCluster(t, cluster.Options{Nodes: nodes, Founders: nodes})
	for _, n := range c.Nodes {
		n.Args = []string{"--tls", keys.Dir(secure.Member, n.Name)}
	}
	operator, err := secure.Open(keys.Dir(secure.Operator, "anna"), nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(secure.NewContext(t.Context(), operator), 5*time.Minute)
	t.Cleanup(cancel)
	return c, keys, ctx
}

// Goal: every port of a server refuses all who have no business there, and the log says what to
// do. Method: the table of package securetest, over HTTP/2 as gRPC and over HTTP/1.
func TestServe_RefusesStrangersAtEveryPort(t *testing.T) {
	c, keys, ctx := tlsCluster(t, 1)
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	mustAgree(t, ctx, c)
	for _, p := range []struct {
		name, addr string
		members    bool
	}{{"peer", c.Nodes[0].Peer, true}, {"client", c.Nodes[0].Client, false}, {"http", c.Nodes[0].HTTP, false}} {
		t.Run(p.name, func(t *testing.T) {
			before := len(c.Log(0))
			keys.Refuses(t, securetest.Port{Addr: p.addr, Members: p.members, Log: func() string { return c.Log(0)[before:] }})
		})
	}
}

// Goal: with TLS another server leads soon after the leader's process was killed, and takes
// writes. Method: three processes.
func TestServe_FailsOverWithTLS(t *testing.T) {
	c, _, ctx := tlsCluster(t, 3)
	cl, err := cluster.Dial(ctx, c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	leader, _ := mustAgree(t, ctx, c)
	mustPut(t, ctx, cl.KV[(leader+1)%3], "first", "1")
	killed := time.Now()
	c.Kill(leader)
	mustPut(t, ctx, cl.KV[(leader+1)%3], "second", "2")
	t.Logf("a write was acknowledged %v after the leader's death", time.Since(killed))
	if err := c.Start(leader); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
}

// Goal: the commands that are printed to be copied work in a cluster with TLS. Method: add and
// remove a member with keys.
func TestMember_CommandsToCopyHaveKeys(t *testing.T) {
	c, keys, ctx := tlsCluster(t, 1)
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	mustAgree(t, ctx, c)
	for _, step := range []struct{ args, want string }{
		{"add 127.0.0.1:9 --detach --name late", "veche serve --name late --tls late --listen-peer 127.0.0.1:9 --join "},
		{"remove late", "veche certs --revoke late"},
	} {
		var out, errs bytes.Buffer
		args := append([]string{"member", "--endpoints", c.Nodes[0].Client, "--tls", keys.Dir(secure.Operator, "anna")}, strings.Fields(step.args)...)
		if code := run(ctx, args, &out, &errs); code != 0 || !strings.Contains(out.String(), step.want) {
			t.Errorf("veche member %s ends with %d: %s%s", step.args, code, &out, &errs)
		}
	}
}

// Goal: the commands work with etcd's certificates, over TCP and a unix socket, and say what is
// missing without them. Method: one process with kubeadm's certificates.
func TestCommands_WithEtcdsCertificates(t *testing.T) {
	ca := testpki.New(t, testpki.KubeadmShape)
	node := ca.Kubeadm("n1")
	c := testCluster(t, cluster.Options{Nodes: 1, Founders: 1})
	t.Chdir(t.TempDir()) // for a short name of the socket
	client := c.Nodes[0].Client
	c.Nodes[0].Args = append(ca.Flags("", node.Server), "--listen-client-http-urls=unixs://socket")
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	veche := func(args string, more ...string) (int, string) {
		var out bytes.Buffer
		code := run(ctx, append(strings.Fields(args), more...), &out, &out)
		return code, out.String()
	}
	keys := ca.ClientFlags(node.Healthcheck)
	for code, out := 1, ""; code != 0; code, out = veche("status --endpoints "+client, keys...) {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			t.Fatal(out)
		}
	}
	for k, endpoint := range []string{client, "https://" + client, "unixs://socket"} {
		for _, step := range []struct{ args, want string }{
			{"put greeting hello", ""}, {"get greeting", "hello"}, {"status", "leader"}, {"elections", ""}, {fmt.Sprint("backup saved", k), "saved"},
			{"member add https://127.0.0.1:9 --detach --name late", "added https://127.0.0.1:9"}, {"member list", "https://" + client}, {"member remove 127.0.0.1:9", "late"},
		} {
			if code, out := veche(step.args+" --endpoints "+endpoint, keys...); code != 0 || !strings.Contains(out, step.want) || strings.Contains(out, "--tls") {
				t.Errorf("veche %s at %s ends with %d: %s", step.args, endpoint, code, out)
			}
		}
	}
	for flag, want := range map[string]string{"--timeout=1m": "--cacert", keys[0]: "has refused this side's certificate"} {
		if code, out := veche("status --timeout=1m --endpoints https://"+client, flag); code == 0 || !strings.Contains(out, want) {
			t.Errorf("veche status %s ends with %d: %s", flag, code, out)
		}
	}
	elect := exec.CommandContext(ctx, buildVeche(t), slices.Concat([]string{"elect", "job", "--once", "--ttl=1m", "--endpoints=unixs://socket"}, keys, []string{"--", "echo", "elected"})...)
	if out, err := elect.Output(); err != nil || string(out) != "elected\n" {
		t.Errorf("veche elect: %v: %s", err, out)
	}
}

// Goal: a refusal is reported as what it is, and with the program's name once. Method: one server
// with keys is asked without keys, with those of another authority, and by a reader that writes.
func TestCommands_ReportRefusals(t *testing.T) {
	c, keys, ctx := tlsCluster(t, 1)
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	mustAgree(t, ctx, c)
	addr := c.Nodes[0].Client
	at, patient, insecure := "--endpoints="+addr, "--timeout=1m", "\nno secure connection to "+addr+": "
	says(t, statusNoAnswer, insecure+"this port speaks TLS", "status", at, patient)
	says(t, statusNoAnswer, insecure+"the certificate is from an authority", "status", at, patient, "--tls", securetest.New(t).Dir(secure.Operator, "bert"))
	text := says(t, cli.Failed, "needs the role writer", "put", "a", "1", at, patient, "--tls", keys.Dir(secure.Reader, "eve"))
	if !strings.HasPrefix(text, "veche: "+addr+": ") || strings.Count(text, "veche: ") != 1 {
		t.Errorf("veche put says %q", text)
	}
}
