package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a backup of a running cluster becomes a new one, by the commands and messages
// that people see. Method: three servers are saved and lost; one is restored, and
// another that is started as before with an empty directory says how to join it.
func TestBackup_BecomesANewCluster(t *testing.T) {
	testbed.Options{Flags: []string{"--cluster-token", clusterToken}}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		for _, key := range []string{"a", "b"} {
			n2.Put(key, "1", 0)
		}
		file := filepath.Join(c.TempDir(), "saved")
		if text := mustRunAt(c, n3, "backup", file); !strings.Contains(text, "all keys of cluster") {
			c.Error(text)
		}
		if code, text := runAt(c, n3, "backup", file); code != cli.Usage || !strings.Contains(text, "--overwrite") {
			c.Errorf("over a backup: %d %s", code, text)
		}
		n1.Put("c", "1", 0)
		mustRunAt(c, n2, "backup", file, "--overwrite")
		if text := mustRunAt(c, n1, "backup", "--check", file); !strings.Contains(text, "is whole") || !strings.Contains(text, "3 keys at revision 4") {
			c.Error(text)
		}
		for _, from := range []string{"", file} {
			mustRunAt(c, n1, "backup", file+".db", "--overwrite", "--format", "etcd", "--from", from)
			if text := mustRunAt(c, n1, "backup", "--check", file+".db"); !strings.Contains(text, "etcd's format") || !strings.Contains(text, "3 keys at revision 4") {
				c.Error(text)
			}
		}
		n1.Put("too late", "1", 0)
		restore := func(want string, code int, args ...string) {
			c.Helper()
			says(c, code, want, append([]string{"restore", file, "--cluster-token", clusterToken}, args...)...)
		}
		restore("n1 runs with the data directory", cli.Usage, "--name", "n1", "--data-dir", n1.Dir())
		for _, m := range c.Members {
			m.Kill()
		}
		restore("holds the data of n1", cli.Usage, "--name", "n1", "--data-dir", n1.Dir())
		for _, m := range c.Members {
			m.Wipe()
		}
		restore("--name", cli.Usage)
		restore("each would be a cluster of its own", cli.OK, "--name", "n1", "--data-dir", n1.Dir())

		n1.Start()
		n1.Put("new", "1", 0)
		for _, key := range []string{"a", "b", "c"} {
			n1.MustHave(key, "1")
		}
		n1.MustLack("too late")
		n2.Start()
		n2.MustExitWith(cli.Failed)
		last := lastLine(n2.Exit())
		if !strings.HasPrefix(last, "  veche serve ") || !strings.HasSuffix(last, "--join="+n1.ClientAddr()) ||
			!child.HasAll(last, "--name=n2", "--data-dir="+n2.Dir(), "--listen-client="+n2.ClientAddr(), "--listen-peer="+n2.PeerAddr()) { // which the bed sets too
			c.Fatalf("a founder with an empty disk ended with %q", last)
		}
		n2.Serve(strings.Fields(last)[2:]...)
		n1.AwaitVoters(n1, n2)
		n2.MustHave("a", "1")
		n2.Stop()
	})
}

// Goal: what a person may do wrong has a sentence, and leaves nothing behind. Method:
// files that are no backups, places that cannot be written, a cluster without a leader.
func TestBackup_MistakesAreTold(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		dir := c.TempDir()
		text := filepath.Join(dir, "text.part")
		testenv.Check(c, os.WriteFile(text, []byte("a text that is long enough to be something else"), 0o600))
		alone := fakeMember(c, &server.StatusReport{Name: "n1", ID: 1, Cluster: "a1"})
		for _, x := range []struct {
			args, want string
			code       int
		}{
			{"backup --check " + text, "not a backup made by", cli.Failed},
			{"backup --check " + dir + "/none", "no such file", cli.Usage},
			{"backup " + dir, "is a directory", cli.Usage},
			{"backup " + dir + "/none/file --endpoints " + alone, "cannot be written", cli.Failed},
			{"backup " + dir + "/file --endpoints " + deadEndpoint(c), "no member answers", cli.Failed},
			{"backup " + dir + "/file --endpoints " + alone, "no backup was written", cli.Failed},
			{"restore " + text + " --name n1 --data-dir " + dir + "/n1", "not a backup made by", cli.Failed},
			{"backup " + dir + "/file --format bolt", "it must be veche, etcd or zookeeper", cli.Usage},
			{"backup " + dir + "/file --from " + text, "use it with --format etcd", cli.Usage},
			{"backup " + dir + "/file --format etcd --from " + text, "not a backup made by", cli.Failed},
			{"backup " + dir + "/text --format etcd --from " + text, "would be overwritten", cli.Usage},
			{"restore " + text + " --name n/1", "1 to 249 letters", cli.Usage},
		} {
			says(c, x.code, x.want, strings.Fields(x.args)...)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
			c.Errorf("%v is left, %v", left, err)
		}
	})
}
