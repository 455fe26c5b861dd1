//go:build system

package transport

import (
	"context"
	"net"
	"strings"
	"testing"

	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// Goal: members read a notice with and without a Transport, and with keys no other client does, nor
// does another member pass for the one that is asked. Method: both kinds of server on loopback.
func TestNotice_IsForMembers(t *testing.T) {
	pki := securetest.New(t)
	keysOf := func(role secure.Role, name string) *secure.Keys {
		keys, err := secure.Open(pki.Dir(role, name), nil)
		if err != nil {
			t.Fatal(err)
		}
		return keys
	}
	a, b := keysOf(secure.Member, "a"), keysOf(secure.Member, "b")
	notice := func() []byte { return []byte(strings.Repeat("x", 70_000)) }
	for name, serve := range map[string]func(net.Listener) (stop func()){
		"alone": func(l net.Listener) func() {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { ServeNotice(ctx, l, a, notice); close(done) }()
			return func() { cancel(); <-done }
		},
		"in a transport": func(l net.Listener) func() {
			tr, err := New(Config{Self: 1, Boot: 1, Listener: l, Keys: a, Notice: notice, Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {}})
			if err != nil {
				t.Fatal(err)
			}
			return func() { tr.Close() }
		},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		stop, addr := serve(l), l.Addr().String()
		if got, err := ReadNotice(t.Context(), b, 2, addr, "a"); err != nil || string(got) != string(notice()) {
			t.Errorf("%s: a member reads %d bytes: %v", name, len(got), err)
		}
		if _, err := ReadNotice(t.Context(), b, 2, addr, "c"); err == nil {
			t.Errorf("%s: a passes for c", name)
		}
		if got, _ := ReadNotice(t.Context(), keysOf(secure.Operator, "admin"), 2, addr, "a"); len(got) > 0 {
			t.Errorf("%s: an operator reads the notice", name)
		}
		stop()
	}
}
