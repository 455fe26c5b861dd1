//go:build system

package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: no server starts in the directory of a killed restore, and the restore can be repeated and
// leaves nothing of the first. Method: hold a restore at its file, which is a pipe, and kill it.
func TestRestore_KilledBeforeItWrites(t *testing.T) {
	testenv.Parallel(t)
	c := testbed.Processes(t, 0)
	n1 := addFounders(c, 1)[0]
	dir, files := n1.Dir(), t.TempDir()
	testenv.Check(t, syscall.Mkfifo(filepath.Join(files, "pipe"), 0o600))
	n1.Exec(n1.Program, "restore", filepath.Join(files, "pipe"), "--name", "n1", "--data-dir", dir)
	pipe, err := os.OpenFile(filepath.Join(files, "pipe"), os.O_WRONLY, 0) // returns once the restore reads
	testenv.Check(t, err)
	defer pipe.Close()
	plain, err := os.ReadFile(savedWith(c, 7, 1))
	testenv.Check(t, err)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(plain)
	z.Close()
	again := []string{"restore", writeFile(t, filepath.Join(dir, "b.gz"), packed.Bytes()), "--name", "n1", "--data-dir", dir}
	says(t, cli.Usage, "another restore", again...)
	n1.Kill()
	left := writeFile(t, filepath.Join(dir, ".veche-unpacked-1"), plain[:100])

	says(t, cli.Failed, "cannot be used", "restore", writeFile(t, filepath.Join(files, "cut"), packed.Bytes()[:50]), "--name", "n1", "--data-dir", dir)
	n1.Serve()
	n1.MustExitWith(cli.Usage, "was interrupted")
	says(t, cli.OK, "1 keys", again...)
	n1.Serve()
	c.Settle()
	n1.MustHave("k0", "1")
	if datadir.Exists(left) {
		t.Error("the unpacked file stays")
	}
}

// Goal: on etcd's data a server changes nothing, and prints commands that move them. Method: start
// it on each part of a directory whose name a shell would take apart, and run the commands in a shell.
func TestServe_PrintsTheMoveFromEtcd(t *testing.T) {
	data, err := os.ReadFile("../../internal/protocols/etcdimport/testdata/etcd-3.4.db")
	if err != nil {
		t.Fatal(err)
	}
	top := t.TempDir()
	dir := filepath.Join(top, `it's $HOME; "etcd"`)
	writeFile(t, dir+"/member/snap/db", data[:len(data)-sha256.Size])
	writeFile(t, dir+"/member/wal/0000000000000000-0000000000000000.wal", nil)
	writeFile(t, dir+"/fixtures/client/cert.pem", nil)
	writeFile(t, top+"/log/0000000000000001-00000000000000ff.wal", nil)
	t.Setenv("PATH", filepath.Dir(testenv.Veche(t))+string(os.PathListSeparator)+os.Getenv("PATH"))
	before := tree(t, top)
	serve := func(want, dir string, more ...string) string {
		t.Helper()
		return says(t, cli.Usage, want, append([]string{"etcd", "--name", "old", "--data-dir", dir, "--auto-tls",
			"--listen-client-urls", "https://127.0.0.1:0", "--advertise-client-urls", "https://127.0.0.1:1",
			"--listen-peer-urls", "http://127.0.0.1:0", "--initial-advertise-peer-urls", "http://127.0.0.1:2"}, more...)...)
	}
	serve("SNAPSHOT is its member/snap/db", top+"/log")
	serve("has the log of etcd", top+"/unmounted", "--wal-dir", top+"/log")
	for _, part := range []string{"/member", "/member/snap", "/member/wal"} {
		serve("start the servers with "+cli.FlagText("data-dir", dir), dir+part)
	}
	says(t, cli.Usage, "is one of etcd", "restore", dir+"/member/snap/db", "--name", "old", "--data-dir", dir, "--keep-members")
	commands := regexp.MustCompile(`(?m)^  (mv|veche) .*`).FindAllString(serve("start the servers as before", dir, "--wal-dir", top+"/log"), -1)
	if after := tree(t, top); !maps.Equal(before, after) {
		t.Fatalf("before: %v\nafter:  %v", before, after)
	}

	shell := func(script string) string {
		t.Helper()
		out, err := exec.Command("sh", "-c", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	shell(commands[0] + " true")
	serve("not restored yet", dir)
	if out := shell(commands[1]); !strings.Contains(out, "3 keys at revision 7") || !strings.Contains(out, "A copy of member/snap/db lacks") {
		t.Error(out)
	}
	if kept, err := os.ReadFile(dir + "/before-veche/snap/db"); err != nil || !bytes.HasPrefix(data, kept) {
		t.Errorf("etcd's database has changed: %v", err)
	}
	testenv.Check(t, os.Remove(dir+"/member/snap")) // the file at which etcd fails
	writeFile(t, dir+"/member/snap/db", nil)        // as if etcd were started once more
	if said := serve("data of both", dir); strings.Contains(said, " restore ") || !strings.Contains(said, "before-veche-2") {
		t.Errorf("the advice would replace the current data: %s", said)
	}
}
