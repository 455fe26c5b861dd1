//go:build system

package secure

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/sys/secret"
)

// withSecret returns keys from a file that has some secrets.
func (w *world) withSecret(self Identity, secrets ...string) *Keys {
	w.t.Helper()
	dir := w.t.TempDir()
	w.writeFile(dir, "secret", []byte(strings.Join(secrets, "\n")))
	k, err := OpenSecret(secret.Source{File: filepath.Join(dir, "secret")}, self, slog.New(slog.NewTextHandler(&w.log, nil)))
	if err != nil {
		w.t.Fatal(err)
	}
	return k
}

// Goal: two programs connect exactly if they share a secret, and two members also the name of their cluster.
// Both sides name the cause of a refusal when they dial.
func TestSecret_WhoMeetsWhom(t *testing.T) {
	w := newWorld(t)
	a, b, c := secret.New(), secret.New(), secret.New()
	n1, n2 := Identity{"prod", Member, "n1"}, Identity{"prod", Member, "n2"}
	for name, pair := range map[string]struct {
		first, second *Keys
		forth, back   error
	}{
		"the same":             {w.withSecret(n1, a), w.withSecret(n2, a), nil, nil},
		"old, and both":        {w.withSecret(n1, a), w.withSecret(n2, b, a), nil, nil},
		"new, and both":        {w.withSecret(n1, b), w.withSecret(n2, b, a), nil, nil},
		"one of two in common": {w.withSecret(n1, c, a), w.withSecret(n2, b, a), nil, nil},
		"another secret":       {w.withSecret(n1, a), w.withSecret(n2, b, c), errOtherSecret, errOtherSecret},
		"another cluster":      {w.withSecret(n1, a), w.withSecret(Identity{"test", Member, "n2"}, a), errOtherToken, errOtherToken},
		"certificates":         {w.withSecret(n1, a), w.keys(Member, "n2"), errHasNoSecret, errHasSecret},
	} {
		if _, _, _, err := meet(t, pair.second.ListenMembers, pair.first.dial); !errors.Is(err, pair.forth) {
			t.Errorf("%s: %v, want %v", name, err, pair.forth)
		}
		server, _, _, err := meet(t, pair.first.ListenMembers, pair.second.dial)
		if !errors.Is(err, pair.back) || err == nil && pair.first.VerifyMember(server, "n2") != nil {
			t.Errorf("%s, back: %v, want %v", name, err, pair.back)
		}
	}
	member, client := w.withSecret(n1, a), w.withSecret(Identity{"any", Operator, "admin"}, a)
	if server, _, _, err := meet(t, member.ListenClients, client.dial); err != nil || server.(*Conn).Identity().Role != Operator {
		t.Errorf("a client: %v", err)
	}
	server, _, err, _ := meet(t, member.ListenMembers, client.dial)
	if err != nil || member.VerifyMember(server, "admin") == nil {
		t.Errorf("a client at the peer port is refused, or passes for a member: %v", err)
	}
	if server.Close() != nil || server.SetDeadline(time.Time{}) == nil {
		t.Error("the socket of a peer port outlasts Close")
	}
}

// Goal: a port refuses those without the secret, also if they do not verify it. Method: a foreign program shows
// no certificate, one from another secret, and one from another secret with the intermediates of a member.
func TestSecret_RefusesStrangers(t *testing.T) {
	w := newWorld(t)
	member := w.withSecret(Identity{"prod", Member, "n1"}, secret.New())
	foreign := w.withSecret(Identity{"prod", Member, "n2"}, secret.New()).current.Load().cert
	borrowed := foreign
	borrowed.Certificate = append(foreign.Certificate[:1:1], member.current.Load().cert.Certificate[1:]...)
	for cause, shown := range map[error][]tls.Certificate{errNoCertificate: {{}}, errOtherSecret: {foreign, borrowed}} {
		for _, cert := range shown {
			config := &tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }}
			if _, _, err, _ := meet(t, member.ListenMembers, program(config)); !errors.Is(err, cause) {
				t.Errorf("%v, want %v", err, cause)
			}
		}
	}
}

// Goal: a changed file takes effect on open connections too, and a bad one changes nothing.
func TestSecret_FollowsItsFile(t *testing.T) {
	w := newWorld(t)
	old, next := secret.New(), secret.New()
	member, stays := w.withSecret(Identity{"prod", Member, "n1"}, old), w.withSecret(Identity{"prod", Member, "n2"}, old)
	if _, _, err, _ := meet(t, member.ListenMembers, stays.dial); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		text, logged string
		open         int
	}{{old + "\n" + next, "uses newer keys", 1}, {next[:20], "the previous ones remain", 1}, {"", "it has no secret", 1}, {next, "made with a removed secret", 0}} {
		w.writeFile(filepath.Dir(member.paths[keyFile]), "secret", []byte(step.text))
		member.reread()
		member.reread()
		log := w.log.take()
		if !strings.Contains(log, step.logged) || len(member.conns) != step.open || strings.Contains(log, old[:20]) || strings.Contains(log, next[:20]) {
			t.Errorf("want %q and %d connections; there are %d, and the log has:\n%s", step.logged, step.open, len(member.conns), log)
		}
	}
}
