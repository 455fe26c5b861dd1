package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func newSecret(t testing.TB) string { return strings.TrimSpace(says(t, cli.OK, "", "secret")) }

// secretFlag writes secrets into a new file, and returns the flag that names it.
func secretFlag(t testing.TB, secrets string) string {
	return "--secret-file=" + writeFile(t, filepath.Join(t.TempDir(), "secret"), []byte(secrets))
}

// mustNotBeStored fails if a file below a directory has a text.
func mustNotBeStored(t testing.TB, dir, text string) {
	t.Helper()
	testenv.Check(t, filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		stored, err := os.ReadFile(name)
		if bytes.Contains(stored, []byte(text)) {
			t.Errorf("%s has %q", name, text)
		}
		return err
	}))
}

// Goal: voters with a secret elect a master, name the cause if one has a wrong secret or token, and never print the
// secret. Commands, another steward and a voter with a new disk are admitted only if they have it.
func TestSecret_StandsForCertificates(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		secret, list, at := newSecret(bed), peersFlag(a, b, c), endpointsFlag(a)
		right, wrong := secretFlag(bed, secret), secretFlag(bed, newSecret(bed))
		master := startVoter(a, list, longTTL, right).Work("job")
		startVoter(b, list, longTTL, right)
		dirs := []string{bed.TempDir()} // the first is for the backup
		for cause, flags := range map[string][]string{
			"has another secret":      {wrong},
			"another --cluster-token": {right, "--cluster-token=two words"},
		} {
			dirs = append(dirs, bed.TempDir())
			startVoter(c, append(flags, list, "--data-dir", dirs[len(dirs)-1])...)
			c.MustLog("WARN", cause)
			c.Stop()
		}
		startVoter(c, list, longTTL, right)
		master.NextToken()
		c.MustLog("can vote now")

		shown := says(bed, cli.Failed, "has another secret", "get", "x", at, wrong)
		awaitSaying(bed, a, "get x", "speaks TLS", "VECHE_SECRET")
		says(bed, statusNoAnswer, "its secret", "status", "--endpoints="+a.PeerAddr())
		stranger := bed.Add("stranger")
		stranger.Elect(at, wrong).Work("other")
		stranger.MustExitWith(exitRefused, "has another secret")
		shown += awaitHealthy(bed, a, right)
		shown += mustRunAt(bed, a, "put", "x", "1", right)
		shown += mustRunAt(bed, a, "elections", "job", right)
		shown += mustRunAt(bed, a, "backup", filepath.Join(dirs[0], "backup"), right)
		electOnce(bed, "other", at, right)

		c.Stop()
		shown += mustRunAt(bed, a, "member", "replace", "c", "--detach", right)
		dirs = append(dirs, bed.TempDir())
		startVoter(c, "--join="+a.ClientAddr(), "--listen-peer="+c.PeerAddr(), "--data-dir", dirs[len(dirs)-1],
			longTTL, right).Work("job")
		c.MustLog("msg=waiting", "master=a")

		bed.Pass(time.Second) // the files then stay as they are
		for _, m := range bed.Members {
			shown += m.Logs()
		}
		if strings.Contains(shown, secret) {
			bed.Errorf("a command or a log has the secret:\n%s", shown)
		}
		for _, dir := range append(dirs, a.Dir(), b.Dir(), c.Dir()) {
			mustNotBeStored(bed, dir, secret)
		}
	})
}

// Goal: the secret changes by the steps of docs/elect/voters.md, and the master keeps its term. Method: a and a
// secondary candidate follow a file, while b and c are restarted with other secrets. Then only a and c run, so both
// must accept the new secret.
func TestSecret_ChangesUnderAMaster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		old, next, list := newSecret(bed), newSecret(bed), peersFlag(a, b, c)
		file := writeFile(bed, filepath.Join(bed.TempDir(), "veche.secret"), []byte(old+"\n"))
		master := startVoter(a, list, longTTL, "--secret-file", file).Work("job")
		startVoter(b, list, longTTL, secretFlag(bed, old))
		startVoter(c, list, longTTL, secretFlag(bed, old))
		master.NextToken()
		secondary := bed.Add("further")
		heir := secondary.Elect(endpointsFlag(a, c), longTTL, "--secret-file", file).Work("job")
		secondary.MustLog("msg=waiting", "master=a")

		for _, secrets := range []string{old + "," + next, next} {
			writeFile(bed, file, []byte(secrets))
			for _, m := range []*testbed.Member{b, c} {
				m.Stop()
				startVoter(m, list, longTTL, secretFlag(bed, secrets))
				electOnce(bed, "probe", endpointsFlag(m), longTTL, secretFlag(bed, secrets))
			}
			a.MustLog("uses newer keys")
			secondary.MustLog("uses newer keys")
		}
		b.Stop()
		says(bed, cli.Failed, "has another secret", "get", "x", endpointsFlag(a), secretFlag(bed, old))
		electOnce(bed, "probe", endpointsFlag(a), longTTL, secretFlag(bed, next))
		if len(master.Jobs()) != 1 || master.Running() != 1 {
			bed.Errorf("the master has had the jobs %v", master.Jobs())
		}
		if strings.Contains(a.Log(), "term ended") {
			bed.Error("a term of the master has ended")
		}
		if jobs := heir.Jobs(); len(jobs) > 0 {
			bed.Errorf("the further candidate has had the jobs %v", jobs)
		}
		b.Start() // so that a majority remains
		master.Leave()
		heir.NextToken()
	})
}

// Goal: a steward gets in with the keys of a writer, and otherwise names what is wrong with its keys.
func TestElect_WithTLS(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		n1, own, foreign := bed.Add("n1"), filepath.Join(bed.TempDir(), "own"), filepath.Join(bed.TempDir(), "foreign")
		says(bed, cli.OK, "", "certs", "--dir", own, "n1="+n1.IP.String())
		says(bed, cli.OK, "", "certs", "client", "--dir", own, "--role", "reader", "viewer")
		says(bed, cli.OK, "", "certs", "--dir", foreign, "n1="+n1.IP.String())
		n1.Found("--tls", filepath.Join(own, "n1"))
		n1.MustLog("LEADS")
		at := endpointsFlag(n1)
		electOnce(bed, "job", at, longTTL, "--tls", filepath.Join(own, "admin"))
		mustBeRefused(bed, "job", "writer", at, longTTL, "--tls", filepath.Join(own, "viewer"))
		mustBeRefused(bed, "job", "authority", at, longTTL, "--tls", filepath.Join(foreign, "admin"))
		plain := bed.Add("plain")
		plain.Elect(at, longTTL).Work("job")
		plain.MustLog("does not answer", "--tls")
	})
}
