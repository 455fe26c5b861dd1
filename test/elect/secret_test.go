//go:build system

package elect

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/elect"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

func (s *shell) newSecret() string { return s.start(s.veche, "secret").Out.Await() }

// secretVoter starts one of the first three members as a voter, with a variable.
func (s *shell) secretVoter(variable string, m *testbed.Member, args ...string) *child.Process {
	place := peers(s.Members[:3]...)
	if slices.Contains(args, "--join") {
		place = "--listen-peer=" + m.PeerAddr()
	}
	m.Env = []string{variable}
	return s.on(m, slices.Concat([]string{"elect", "job", "--ttl=10m", "--name", m.Name, place, "--listen-client", m.ClientAddr()},
		args, []string{"--", "sh", "-c", "env; echo runs; read line"})...)
}

// stop ends a voter, whose exit code must tell of the signal.
func stop(m *testbed.Member) { leave(m); m.Process().MustExit(143) }

// Goal: voters with a secret elect a master, name the cause if one has a wrong secret or token, and show the secret to nobody.
// Commands, a steward of the package and a voter with a new disk get in with it, and only with it.
func TestSecret_StandsForCertificates(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	secret := s.newSecret()
	right, wrong, at := "VECHE_SECRET="+secret, "VECHE_SECRET="+s.newSecret(), "--endpoints="+a.ClientAddr()
	master := s.secretVoter(right, a, "--check=env > checked")
	all := []*child.Process{master, s.secretVoter(right, b, "--check=false")}
	for cause, with := range map[string][]string{"has another secret": {wrong}, "another --cluster-token": {right, "--cluster-token=two words"}} {
		all = append(all, s.secretVoter(with[0], c, append(with[1:], "--data-dir", t.TempDir())...))
		c.MustLog("WARN", cause)
		stop(c)
	}
	all = append(all, s.secretVoter(right, c, "--check=false"))
	master.Out.Await("runs")
	c.MustLog("knows that the configuration")

	s.with(wrong, "get", "x", at).Log.Await("has another secret")
	s.with("NO_SECRET=", "get", "x", at).Log.Await("speaks TLS", "VECHE_SECRET")
	refused := s.with(wrong, "elect", "other", at, "--", "true")
	refused.Log.Await("has another secret")
	s.Until("the status is healthy", func() bool {
		p := s.with(right, "status", at)
		all = append(all, p)
		return p.Exit() == 0
	})
	for _, args := range [][]string{{"put", "x", "1"}, {"elections", "job"}, {"backup", "backup"}} {
		p := s.with(right, append(args, at)...)
		p.MustExit(0)
		all = append(all, p)
	}
	steward := must(elect.Start(elect.Config{Program: s.veche, Endpoints: testbed.ClientAddrs(a), Secret: secret, TTL: hang}))
	defer steward.Close(t.Context())
	if err := steward.Lead(t.Context(), "other", func(_ context.Context, term elect.Term) error { return steward.PutIn(t.Context(), term, "y", "2") }); err != nil {
		t.Errorf("the package: %v", err)
	}

	stop(c)
	s.ChangeVoters("env", right, s.veche, "member", "replace", "c", "--detach", at)
	again := s.secretVoter(right, c, "--join", a.ClientAddr(), "--data-dir=new")
	again.Log.Await("msg=waiting", "master=a")

	shown := string(must(os.ReadFile(filepath.Join(master.Dir, "checked"))))
	for _, p := range append(all, again, refused) {
		shown += p.Out.String() + p.Log.String()
	}
	if strings.Contains(shown, secret) || strings.Contains(master.Out.String(), "VECHE_SECRET") || !strings.Contains(master.Out.String(), "VECHE_TOKEN") {
		t.Errorf("a job, a check or a log has the secret:\n%s", shown)
	}
	_ = filepath.WalkDir(filepath.Dir(s.dir), func(name string, _ fs.DirEntry, _ error) error { // the members' directories are there too
		if stored, _ := exec.Command("head", "-c", "4000000", name).Output(); strings.Contains(string(stored), secret) {
			t.Errorf("%s has the secret", name)
		}
		return nil
	})
}

// Goal: the secret changes by the steps of docs/elect/secret.md, and the master keeps its term. Method: a and a further candidate follow
// a file, while b and c are restarted with other variables. Then only a and c run, so both must accept the new secret.
func TestSecret_ChangesUnderAMaster(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	old, next, file := s.newSecret(), s.newSecret(), filepath.Join(s.dir, "veche.secret")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(old + "\n")
	master := s.secretVoter("VECHE_SECRET_FILE="+file, a)
	roll := func(secrets string) {
		for _, m := range s.Others(a) {
			if secrets != old {
				stop(m)
			}
			if s.secretVoter("VECHE_SECRET="+secrets, m, "--check=false"); secrets != old {
				s.with("VECHE_SECRET="+secrets, "elect", "probe", "--endpoints", m.ClientAddr(), "--ttl=10m", "--", "true").MustExit(0)
			}
		}
	}
	roll(old)
	master.Out.Await("runs")
	client := s.with("NO_SECRET=", "elect", "job", "--secret-file", file, "--endpoints", testbed.Endpoints(a, c), "--ttl=10m", "--", "sh", "-c", "echo runs; read line")
	client.Log.Await("msg=waiting", "master=a")
	for _, secrets := range []string{old + "," + next, next} {
		write(secrets)
		roll(secrets)
		a.MustLog("uses newer keys")
		client.Log.Await("uses newer keys")
	}
	stop(b)
	s.with("VECHE_SECRET="+old, "get", "x", "--endpoints", a.ClientAddr()).Log.Await("has another secret")
	s.with("VECHE_SECRET="+next, "elect", "probe", "--endpoints", a.ClientAddr(), "--ttl=10m", "--", "true").MustExit(0)
	if strings.Count(a.Log(), "msg=elected") != 1 || strings.Contains(a.Log(), "term ended") || client.Out.String() != "" {
		t.Error("the master has changed")
	}
	s.secretVoter("VECHE_SECRET="+next, b, "--check=false") // so that a majority remains
	master.Say("end")
	client.Out.Expect("runs")
}

// Goal: a wrong setting is named, before anything starts, and without the secret.
func TestSecret_WrongSettings(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	secret, list := s.newSecret(), peers(s.Add("a"))
	for cause, line := range map[string]string{
		"VECHE_SECRET: the secret has at most 48 bits":  "VECHE_SECRET=changeme veche",
		"VECHE_SECRET: it has no secret":                "VECHE_SECRET= veche",
		"VECHE_SECRET: it has the name of a file":       "VECHE_SECRET=/bin/sh veche",
		"VECHE_SECRET_FILE: it names no file":           "VECHE_SECRET_FILE= veche",
		"--secret-file: it names no file":               "veche --secret-file=",
		"both VECHE_SECRET and VECHE_SECRET_FILE":       "VECHE_SECRET=$S VECHE_SECRET_FILE=file veche",
		"both VECHE_SECRET and VECHE_TLS":               "VECHE_SECRET=$S VECHE_TLS=certs veche",
		"VECHE_SECRET_FILE: there is no such file, and": "VECHE_SECRET_FILE=$S veche",
		"--secret-file: stat none: no such file":        "veche --secret-file=none",
		"--secret-file: /dev/null is no regular file":   "veche --secret-file=/dev/null",
		"--secret-file excludes --tls":                  "veche --secret-file=file --tls=certs",
		"and --insecure-i-understand exclude":           "VECHE_SECRET=$S veche --insecure-i-understand",
	} {
		words := strings.Fields(strings.ReplaceAll(line, "$S", secret))
		at := slices.Index(words, "veche")
		words = slices.Replace(words, at, at+1, s.veche, "elect", "job", "--name=a", list)
		p := s.start("env", append(words, "--", "true")...)
		if p.MustExit(2); strings.Contains(p.Log.Await(cause), secret) {
			t.Errorf("%s: the error has the secret", cause)
		}
	}
}
