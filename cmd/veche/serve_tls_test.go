//go:build system

package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/sys/secure/securetest"
)

// Goal: every port of a server refuses all who have no business there, and the log says what to
// do. Method: the table of package securetest, over HTTP/2 as gRPC and over HTTP/1.
func TestServe_RefusesStrangersAtEveryPort(t *testing.T) {
	c := testbed.Processes(t, 0)
	n1 := c.Add("n1")
	keys := certify(c)
	c.Found(n1)
	for _, p := range []struct {
		name, addr string
		members    bool
	}{{"peer", n1.PeerAddr(), true}, {"client", n1.ClientAddr(), false}, {"http", n1.HTTPAddr(), false}} {
		t.Run(p.name, func(t *testing.T) {
			before := len(n1.Log())
			keys.Refuses(t, securetest.Port{Addr: p.addr, Members: p.members, Log: func() string { return n1.Log()[before:] }})
		})
	}
}

// Goal: the commands work with etcd's certificates, over TCP and a unix socket, and say what is
// missing without them. Method: one process with kubeadm's certificates.
func TestCommands_WithEtcdsCertificates(t *testing.T) {
	ca := testpki.New(t, testpki.KubeadmShape)
	node := ca.Kubeadm("n1")
	c := testbed.Processes(t, 0)
	n1 := c.Add("n1")
	t.Chdir(filepath.Dir(n1.Dir())) // for a short name of the socket
	client, late := n1.ClientAddr(), testenv.FreeAddr(t)
	n1.Found(append(ca.Flags("", node.Server), "--listen-client-http-urls=unixs://socket")...)
	veche := func(args string, more ...string) (int, string) {
		var out bytes.Buffer
		code := run(c.Context(), append(strings.Fields(args), more...), &out, &out)
		return code, out.String()
	}
	keys := ca.ClientFlags(node.Healthcheck)
	c.Until("it serves", func() bool { code, _ := veche("status --endpoints "+client, keys...); return code == 0 })
	for k, endpoint := range []string{client, "https://" + client, "unixs://socket"} {
		for _, step := range []struct{ args, want string }{
			{"put greeting hello", ""}, {"get greeting", "hello"}, {"status", "leader"}, {"elections", ""}, {fmt.Sprint("backup saved", k), "saved"},
			{"member add https://" + late + " --detach --name late", "added https://" + late}, {"member list", "https://" + client}, {"member remove " + late, "late"},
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
	elect := c.Spawn(exec.Command(n1.Program, slices.Concat([]string{"elect", "job", "--once", "--ttl=1m", "--endpoints=unixs://socket"}, keys, []string{"--", "echo", "elected"})...))
	if elect.MustExit(cli.OK); elect.Out.String() != "elected\n" {
		t.Errorf("veche elect prints %q", elect.Out)
	}
}
