//go:build system

package secure_test

import (
	"io"
	"net"
	"sync"
	"testing"

	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Goal: both kinds of listeners refuse all who have no business there, also if older clients are
// welcome. Method: the table of package securetest.
func TestListeners_Refuse(t *testing.T) {
	c := securetest.New(t)
	for _, tt := range []struct {
		name    string
		listen  func(*secure.Keys, net.Listener) net.Listener
		members bool
	}{
		{"members", (*secure.Keys).ListenMembers, true},
		{"clients", (*secure.Keys).ListenClients, false},
		{"older clients", func(k *secure.Keys, l net.Listener) net.Listener { k.AllowTLS12(); return k.ListenClients(l) }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var log securetest.Log
			k, err := secure.Open(c.Dir(secure.Member, "n1"), log.Logger())
			if err != nil {
				t.Fatal(err)
			}
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			var all sync.WaitGroup
			defer all.Wait()
			defer l.Close()
			all.Go(func() { echo(&all, tt.listen(k, l)) })
			c.Refuses(t, securetest.Port{Addr: l.Addr().String(), Members: tt.members, Log: log.String})
		})
	}
}

// echo sends back what comes.
func echo(all *sync.WaitGroup, l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		all.Go(func() {
			defer conn.Close()
			io.Copy(conn, conn)
		})
	}
}
