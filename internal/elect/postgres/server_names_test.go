//go:build postgres

package postgres_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/daemon/platform"
	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
	"veche/internal/elect/postgres"
	"veche/internal/sys/lookup"
)

// withNames returns a client whose machine has two name servers.
func withNames(t *testing.T, url string, first, second func(*dnstest.Reply)) client {
	port := netip.MustParseAddrPort(dnstest.Serve(t, first)).Port()
	_, err := dnstest.ServeAt(t, fmt.Sprint("127.0.0.2:", port), second)
	testenv.Check(t, err)
	names := lookup.Files{Conf: filepath.Join(t.TempDir(), "resolv.conf"), Port: port}
	testenv.Check(t, os.WriteFile(names.Conf, []byte("nameserver 127.0.0.1\nnameserver 127.0.0.2\n"), 0o600))
	db, err := postgres.Parse(url)
	testenv.Check(t, err)
	c := client{Client: postgres.OpenTable(db, notes, &platform.Platform{Names: names}), t: t}
	t.Cleanup(c.Close)
	return c
}

// Goal: a request of one second can connect, whatever is silent before the right server is found.
func TestConnect_PassesWhatIsSilent(t *testing.T) {
	s := newServer(t)
	mute, err := net.Listen("tcp", "127.0.0.3:"+s.Port)
	testenv.Check(t, err)
	defer mute.Close()
	silent := func(r *dnstest.Reply) { r.Drop = true }
	sound := func(r *dnstest.Reply) { r.List("127.0.0.1"); r.Drop = strings.HasPrefix(r.Name, "lost.") }
	onlyFour := func(r *dnstest.Reply) { sound(r); r.Drop = r.Type == dnsmessage.TypeAAAA }
	for name, x := range map[string]struct {
		hosts         string
		first, second func(*dnstest.Reply)
	}{
		"first name server":      {"db.test", silent, sound},
		"queries for IPv6":       {"db.test", onlyFour, onlyFour},
		"name of the first host": {"lost.test,db.test", sound, sound},
		"name of the last host":  {"db.test,lost.test", sound, sound},
		"host and name server":   {"127.0.0.3,db.test", silent, sound},
		"first address":          {"db.test", func(r *dnstest.Reply) { r.List("127.0.0.3", "127.0.0.1") }, silent},
	} {
		t.Run(name, func(t *testing.T) {
			c := withNames(t, at(x.hosts)+"?port="+s.Port, x.first, x.second)
			until(t, "a script is in time", func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				return c.try(ctx) == nil
			})
			s.in(t).await("select count(*)"+backends, "1")
		})
	}
}

// Goal: no old address is used after a name has gone, and the error has the cause for each host.
func TestConnect_LooksTheNameUpAgain(t *testing.T) {
	s := newServer(t)
	var gone atomic.Bool
	answer := func(r *dnstest.Reply) {
		if r.List("127.0.0.1"); gone.Load() {
			r.RCode, r.Answers = dnsmessage.RCodeNameError, nil
		}
	}
	c := withNames(t, at(testenv.FreeAddr(t)+",db.test:"+s.Port), answer, answer)
	c.mustConnect()
	c.Close()
	gone.Store(true)
	c.mustRefuse("connection refused", "lookup db.test", "no such host")
}
