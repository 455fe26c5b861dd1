//go:build system

package veche

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Goal: members with keys found a cluster, accept a new one by an invitation, refuse all who have
// no business at their port, and use newer keys without a restart. Method: three members, a fourth,
// the table of securetest, and another directory of keys.
func TestTLS_Cluster(t *testing.T) {
	t.Parallel()
	w, keys := bed.Real(t, "a b c"), securetest.New(t)
	open := func(name, invitation string) *Node {
		return w.Open(name, &list{}, Config{TLS: keys.Dir(secure.Member, name), Invitation: invitation})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a := open("a", "")
	open("b", "")
	open("c", "")
	if err := errors.Join(os.RemoveAll(a.cfg.TLS), os.Rename(keys.Dir(secure.Member, "a"), a.cfg.TLS)); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Propose(ctx, []byte("x")); err != nil {
		t.Fatal(err)
	}
	at := testenv.FreeAddr(t)
	invitation, err := a.Add(ctx, "d", at)
	if err != nil {
		t.Fatal(err)
	}
	d := open("d", invitation)
	if _, err := d.Propose(ctx, []byte("y")); err != nil {
		t.Fatal(err)
	}
	if said := w.Logs(); strings.Contains(said, "no TLS connection") || strings.Contains(said, "refused a connection") {
		t.Errorf("members refuse each other: %s", said)
	}
	keys.Refuses(t, securetest.Port{Addr: at, Members: true, Log: w.Logs})
	w.Log("a").Await("uses newer keys")
	page := httptest.NewRecorder()
	a.Handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	want := fmt.Sprintf(`ca.crt",kind="authority",subject="CN=authority,O=prod"} %d`, a.keys.Expires().Unix())
	if text := page.Body.String(); !strings.Contains(text, want) || strings.Count(text, "\nveche_certificate_") != 4 {
		t.Errorf("the metrics lack certificates: %s", text)
	}
}

// Goal: without keys a member listens only where no other machine can reach it, unless its program
// has said that this is safe. Method: listen on all addresses.
func TestOpen_BeyondLoopback(t *testing.T) {
	t.Parallel()
	w, keys := bed.Real(t, "a"), securetest.New(t)
	_, port, _ := net.SplitHostPort(w.Peers["a"])
	for k, tt := range []struct {
		cfg Config
		ok  bool
	}{
		{Config{}, false},
		{Config{Insecure: true}, true},
		{Config{TLS: keys.Dir(secure.Member, "a")}, true},
	} {
		tt.cfg.Listen, tt.cfg.Found = "0.0.0.0:"+port, true
		n, err := w.TryOpen(fmt.Sprint(k), "a", w.Peers, nil, tt.cfg)
		if (err == nil) != tt.ok || !tt.ok && !strings.Contains(fmt.Sprint(err), "set Config.TLS, or Config.Insecure") {
			t.Errorf("TLS %q, insecure %v: %v", tt.cfg.TLS, tt.cfg.Insecure, err)
		}
		if err == nil {
			if err := n.Close(t.Context()); err != nil {
				t.Error(err)
			}
		}
	}
}
