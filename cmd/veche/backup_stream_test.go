package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// piped returns the name of a pipe that delivers data, as a shell's process substitution does.
func piped(t testing.TB, data []byte) string {
	r, w, err := os.Pipe()
	testenv.Check(t, err)
	var writer sync.WaitGroup
	writer.Go(func() {
		_, _ = w.Write(data) // the command may refuse the rest
		w.Close()
	})
	t.Cleanup(func() { r.Close(); writer.Wait() })
	return fmt.Sprint("/dev/fd/", r.Fd())
}

// A pipeReader is standard output. It calls before ahead of each write.
type pipeReader struct {
	got    []byte
	before func() error
}

func (r *pipeReader) Write(p []byte) (int, error) {
	if err := r.before(); err != nil {
		return 0, err
	}
	r.got = append(r.got, p...)
	return len(p), nil
}

// backupTo runs veche backup - with all members, and returns its code and its messages.
func backupTo(ctx context.Context, c *testbed.Cluster, out io.Writer, args ...string) (int, string) {
	var errs bytes.Buffer
	return run(ctx, append([]string{"backup", "-", "--endpoints", testbed.Endpoints(c.Members...)}, args...), out, &errs), errs.String()
}

// Goal: each format passes pipes in both directions, and one that is cut leaves nothing. Method: restore
// what standard output has got: whole, compressed, and cut where a format might take it for the end.
func TestBackup_PassesPipes(t *testing.T) {
	saved := map[string][]byte{}
	testbed.Options{ZooKeeper: true}.Virtual(t, 1, func(c *testbed.Cluster) {
		c.Leader().Put("k", "v", 0)
		c.Leader().ZooKeeper(time.Minute)
		for _, format := range []string{"veche", "etcd", "zookeeper"} {
			var out bytes.Buffer
			if code, text := backupTo(c.Context(), c, &out, "--format", format); code != cli.OK || !strings.Contains(text, " all ") {
				c.Fatalf("%s: %d %s", format, code, text)
			}
			saved[format] = out.Bytes()
			broken := &pipeReader{before: func() error { return syscall.EPIPE }}
			if code, text := backupTo(c.Context(), c, broken, "--format", format); code != cli.Failed || !strings.Contains(text, "broken pipe") {
				c.Errorf("%s into a broken pipe: %d %s", format, code, text)
			}
		}
	})
	for format, data := range saved {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, err := z.Write(data)
		testenv.Check(t, errors.Join(err, z.Close()))
		holds := map[string]string{"veche": "1 keys", "etcd": "1 keys", "zookeeper": "1 session "}[format]
		var flags []string
		if format == "zookeeper" {
			restoresPipe(t, cli.Usage, "has no transaction log", data)
			flags = []string{"--zookeeper-log-dir=-"}
		}
		for _, whole := range [][]byte{data, packed.Bytes()} {
			restoresPipe(t, cli.OK, holds, whole, flags...)
			for _, size := range []int{0, 5, len(whole) - 1, len(whole) - 32, max(len(whole)-1024, 0), len(whole) / 2 &^ 511} {
				restoresPipe(t, cli.Failed, "cannot be used", whole[:size])
			}
		}
		if format != "zookeeper" {
			says(t, cli.OK, holds, "backup", "--check", piped(t, packed.Bytes()))
			says(t, cli.Failed, "cannot be used", "backup", "--check", piped(t, data[:len(data)-32]))
		}
		if format != "veche" {
			says(t, cli.OK, " all ", "backup", filepath.Join(t.TempDir(), "to"), "--format", format, "--from", piped(t, saved["veche"]))
		}
	}
}

func restoresPipe(t *testing.T, code int, want string, data []byte, flags ...string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "n1")
	says(t, code, want, append([]string{"restore", piped(t, data), "--name", "n1", "--data-dir", dir}, flags...)...)
	if left, _ := fs.Glob(os.DirFS(dir), ".veche*"); len(left) > 0 || datadir.Exists(dir) != (code == cli.OK) {
		t.Errorf("after the code %d, the directory exists: %v, with %v", code, datadir.Exists(dir), left)
	}
}

// Goal: a stream that is no backup is refused, even an endless one, and an archive writes only to its own folder.
func TestRestore_RefusesOtherStreams(t *testing.T) {
	says(t, cli.Failed, "not a backup", "backup", "--check", "/dev/zero")
	for want, h := range map[string]*tar.Header{
		`"../log.1" is not a plain file`: {Name: "../log.1"},
		`"link" is not a plain file`:     {Name: "link", Typeflag: tar.TypeSymlink, Linkname: ".."},
		"without files of ZooKeeper":     {Name: "notes"},
	} {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		testenv.Check(t, errors.Join(w.WriteHeader(h), w.Close()))
		restoresPipe(t, cli.Failed, want, b.Bytes())
	}
}

// Goal: a pipe gets one backup or a failure, however slow its reader is. Method: readers that pause
// for longer than --timeout, that never read, and that wait until the sending member is dead.
func TestBackup_SendsNoByteTwice(t *testing.T) {
	testenv.Long(t)
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		for k := range 20 { // more than the largest window of gRPC
			c.Leader().Put(fmt.Sprint(k), strings.Repeat("v", 1<<20), 0)
		}
		slow := &pipeReader{before: func() error { <-time.After(3 * time.Second); return nil }}
		if code, text := backupTo(c.Context(), c, slow, "--timeout=1s"); code != cli.OK {
			c.Fatal(text)
		}
		says(c, cli.OK, "20 keys", "backup", "--check", writeFile(c, filepath.Join(c.TempDir(), "b"), slow.got))

		begun, killed := make(chan struct{}), make(chan struct{})
		ctx, interrupt := context.WithCancel(c.Context())
		defer interrupt()
		if code, text := backupTo(ctx, c, &pipeReader{before: func() error { interrupt(); <-killed; return io.EOF }}); code != cli.Failed {
			c.Errorf("interrupted: %d %s", code, text)
		}

		cut := &pipeReader{before: sync.OnceValue(func() error { close(begun); <-killed; return nil })}
		said, lasting := make(chan string), c.Context()
		go func() { said <- fmt.Sprintln(backupTo(lasting, c, cut)) }()
		<-begun
		c.Members[0].Kill()
		close(killed)
		if text := <-said; !strings.HasPrefix(text, "1 ") || !strings.Contains(text, "only a part") || len(cut.got) >= len(slow.got) {
			c.Errorf("%d bytes, and %s", len(cut.got), text)
		}
	})
}

// Goal: a backup replaces only plain files. Method: name a pipe, links and a descriptor, with --overwrite.
func TestBackup_KeepsSpecialFiles(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		m, dir := c.Leader(), c.TempDir()
		at := func(name string) string { return filepath.Join(dir, name) }
		open, err := os.Create(at("open"))
		testenv.Check(c, err)
		defer open.Close()
		testenv.Check(c, errors.Join(syscall.Mkfifo(at("pipe"), 0o600), syscall.Mkfifo(at("b.part"), 0o600),
			os.Symlink("target", at("link")), os.Symlink(fmt.Sprint("/dev/fd/", open.Fd()), at("descriptor"))))
		pipe, err := os.OpenFile(at("pipe"), os.O_RDONLY|syscall.O_NONBLOCK, 0) // its buffer holds the backup
		testenv.Check(c, err)
		defer pipe.Close()
		mustRunAt(c, m, "backup", at("pipe"), "--overwrite")
		mustRunAt(c, m, "backup", at("link"))
		mustRunAt(c, m, "backup", at("link"), "--overwrite")
		says(c, cli.Usage, "b.part is not a plain file", "backup", at("b"), "--endpoints", m.ClientAddr())
		if code := run(c.Context(), []string{"backup", at("descriptor"), "--endpoints", m.ClientAddr()}, open, open); code != cli.OK {
			c.Errorf("with both outputs in one file: %d", code)
		}
		data, err := io.ReadAll(pipe)
		testenv.Check(c, err)
		for _, file := range []string{writeFile(c, at("got"), data), at("target"), at("open")} {
			says(c, cli.OK, "is whole", "backup", "--check", file)
		}
		for _, name := range []string{"pipe", "b.part", "link", "descriptor"} {
			if info, err := os.Lstat(at(name)); err != nil || info.Mode().IsRegular() {
				c.Errorf("%s was replaced: %v", name, err)
			}
		}
	})
}
