package elect

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"veche/elect"
)

func (s *stage) newSecret() string { return s.start(s.veche, "secret").out.await() }

// with runs veche with a variable.
func (s *stage) with(variable string, args ...string) *proc {
	p := s.start("env", append([]string{variable, s.veche}, args...)...)
	s.Cleanup(func() { // a steward has its data directory until its log ends
		_ = p.Process.Kill()
		for range p.log.lines {
		}
	})
	return p
}

// secretVoter starts the voter a, b or c, whose peer and client addresses are addrs[i] and addrs[3+i].
func (s *stage) secretVoter(variable string, i int, addrs []string, args ...string) *proc {
	peers := fmt.Sprintf("--peers=a=%s,b=%s,c=%s", addrs[0], addrs[1], addrs[2])
	if slices.Contains(args, "--join") {
		peers = "--listen-peer=" + addrs[i]
	}
	return s.with(variable, slices.Concat([]string{"elect", "job", "--ttl=10m", "--name", "abc"[i : i+1], peers, "--listen-client", addrs[3+i]},
		args, []string{"--", "sh", "-c", "env; echo runs; read line"})...)
}

func (p *proc) stop() { p.signal(syscall.SIGTERM); p.exits(143) }

// Goal: voters with a secret elect a master, name the cause if one has a wrong secret or token, and show the secret to nobody.
// Commands, a steward of the package and a voter with a new disk get in with it, and only with it.
func TestSecret_StandsForCertificates(t *testing.T) {
	s, addrs := emptyStage(t, 6)
	secret := s.newSecret()
	right, wrong, at := "VECHE_SECRET="+secret, "VECHE_SECRET="+s.newSecret(), "--endpoints="+addrs[3]
	a, b := s.secretVoter(right, 0, addrs, "--check=env > checked"), s.secretVoter(right, 1, addrs, "--check=false")
	all := []*proc{a, b}
	for cause, with := range map[string][]string{"has another secret": {wrong}, "another --cluster-token": {right, "--cluster-token=two words"}} {
		c := s.secretVoter(with[0], 2, addrs, append(with[1:], "--data-dir", t.TempDir())...)
		c.log.await("WARN", cause)
		c.stop()
		all = append(all, c)
	}
	c := s.secretVoter(right, 2, addrs, "--check=false")
	a.out.await("runs")
	c.log.await("knows that the configuration")

	s.with(wrong, "get", "x", at).log.await("has another secret")
	s.with("NO_SECRET=", "get", "x", at).log.await("speaks TLS", "VECHE_SECRET")
	refused := s.with(wrong, "elect", "other", at, "--", "true")
	refused.log.await("has another secret")
	for _, args := range [][]string{{"status"}, {"put", "x", "1"}, {"elections", "job"}, {"backup", "backup"}} {
		p := s.with(right, append(args, at)...)
		p.exits(0)
		all = append(all, p)
	}
	steward := must(elect.Start(elect.Config{Program: s.veche, Endpoints: addrs[3:4], Secret: secret, TTL: hang}))
	defer steward.Close(t.Context())
	if err := steward.Lead(t.Context(), "other", func(_ context.Context, term elect.Term) error { return steward.PutIn(t.Context(), term, "y", "2") }); err != nil {
		t.Errorf("the package: %v", err)
	}

	c.stop()
	s.with(right, "member", "replace", "c", "--detach", at).exits(0)
	again := s.secretVoter(right, 2, addrs, "--join", addrs[3], "--data-dir=new")
	again.log.await("msg=waiting", "master=a")

	shown := string(must(os.ReadFile(filepath.Join(s.dir, "checked"))))
	for _, p := range append(all, c, again, refused) {
		shown += p.out.String() + p.log.String()
	}
	if strings.Contains(shown, secret) || strings.Contains(a.out.String(), "VECHE_SECRET") || !strings.Contains(a.out.String(), "VECHE_TOKEN") {
		t.Errorf("a job, a check or a log has the secret:\n%s", shown)
	}
	_ = filepath.WalkDir(s.dir, func(name string, _ fs.DirEntry, _ error) error {
		if stored, _ := exec.Command("head", "-c", "4000000", name).Output(); strings.Contains(string(stored), secret) {
			t.Errorf("%s has the secret", name)
		}
		return nil
	})
}

// Goal: the secret changes by the steps of docs/secret.md, and the master keeps its term. Method: a and a further candidate follow
// a file, while b and c are restarted with other variables. Then only a and c run, so both must accept the new secret.
func TestSecret_ChangesUnderAMaster(t *testing.T) {
	s, addrs := emptyStage(t, 6)
	old, next, file := s.newSecret(), s.newSecret(), filepath.Join(s.dir, "veche.secret")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(old + "\n")
	a := s.secretVoter("VECHE_SECRET_FILE="+file, 0, addrs)
	others := []*proc{1: nil, 2: nil}
	roll := func(secrets string) {
		for i := 1; i <= 2; i++ {
			if others[i] != nil {
				others[i].stop()
			}
			if others[i] = s.secretVoter("VECHE_SECRET="+secrets, i, addrs, "--check=false"); secrets != old {
				s.with("VECHE_SECRET="+secrets, "elect", "probe", "--endpoints", addrs[3+i], "--ttl=10m", "--", "true").exits(0)
			}
		}
	}
	roll(old)
	a.out.await("runs")
	client := s.with("NO_SECRET=", "elect", "job", "--secret-file", file, "--endpoints", addrs[3]+","+addrs[5], "--ttl=10m", "--", "sh", "-c", "echo runs; read line")
	client.log.await("msg=waiting", "master=a")
	for _, secrets := range []string{old + "," + next, next} {
		write(secrets)
		roll(secrets)
		a.log.await("uses newer keys")
		client.log.await("uses newer keys")
	}
	others[1].stop()
	s.with("VECHE_SECRET="+old, "get", "x", "--endpoints", addrs[3]).log.await("has another secret")
	s.with("VECHE_SECRET="+next, "elect", "probe", "--endpoints", addrs[3], "--ttl=10m", "--", "true").exits(0)
	if strings.Count(a.log.String(), "msg=elected") != 1 || strings.Contains(a.log.String(), "term ended") || client.out.String() != "" {
		t.Error("the master has changed")
	}
	s.secretVoter("VECHE_SECRET="+next, 1, addrs, "--check=false") // so that a majority remains
	a.say("end")
	client.out.expect("runs")
}

// Goal: a wrong setting is named, before anything starts, and without the secret.
func TestSecret_WrongSettings(t *testing.T) {
	s, addrs := emptyStage(t, 1)
	secret := s.newSecret()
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
		words = slices.Replace(words, at, at+1, s.veche, "elect", "job", "--name=a", "--peers=a="+addrs[0])
		p := s.start("env", append(words, "--", "true")...)
		if p.exits(2); strings.Contains(p.log.await(cause), secret) {
			t.Errorf("%s: the error has the secret", cause)
		}
	}
}
