//go:build faults && linux

package faults

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
)

const databaseMachine = 4

// useStore gives the team a database on a machine of its own, in place of voters.
func (g *tenancy) useStore() {
	m := newMachine(g.t, g.wire, databaseMachine)
	db, err := pgserver.New(pgserver.Config{
		Addr: m.addr.String() + ":5432", Netns: fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), m.netns),
	})
	g.must(err)
	pgserver.Keep(g.t, db)
	g.env = append(g.env, "STORE="+db.URL())
	g.outage = func() { g.must(db.Restart()) }
}

// useWitness makes each machine a pod. It reaches the API server at its own loopback address, so no split cuts that.
func (g *tenancy) useWitness() {
	c := testbed.Processes(g.t, 0)
	k := c.AddKubernetes()
	var api []string
	for _, s := range g.list {
		pod := c.Add(s.name)
		k.AddPod(pod, testbed.Pod{IP: s.addr})
		api = pod.Env[len(pod.Env)-2:]
		account := strings.TrimPrefix(pod.Flags[len(pod.Flags)-2], "--service-account=")
		const script = `cp "$0"/* "$1"; chmod a+r "$1"/*`
		g.must(exec.Command("sh", "-ec", script, account, s.dir).Run())
		_, host, _ := strings.Cut(api[0], "=")
		_, port, _ := strings.Cut(api[1], "=")
		g.forward(s, net.JoinHostPort(host, port))
	}
	g.table = filepath.Join(g.dir, "table")
	g.env = append(append(g.env, api...), "WITNESS=kubernetes:"+testbed.LeaseName, "TABLE="+g.table)
	g.env = append(g.env, "VECHE_SECRET="+teamCookie)
	g.outage = func() {
		k.Down()
		g.change(g.list[1:])
		k.Heal()
	}
}

// forward makes an address of the test's own loopback interface reachable on a machine.
func (g *tenancy) forward(s *site, addr string) {
	var l net.Listener
	g.must(s.do(func() (err error) { l, err = net.Listen("tcp4", addr); return err }))
	g.t.Cleanup(func() { l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go func() {
				defer client.Close()
				if server, err := net.Dial("tcp4", addr); err == nil {
					go func() { _, _ = io.Copy(server, client); server.Close() }()
					_, _ = io.Copy(client, server)
				}
			}()
		}
	}()
}
