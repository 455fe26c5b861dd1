package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/server"
)

// Goal: a backup of a running cluster becomes a new one, by the commands and messages
// that people see. Method: three real servers are saved and lost; one is restored, and
// another that is started as before with an empty directory says how to join it.
func TestBackup_BecomesANewCluster(t *testing.T) {
	w := newTown(t, 3, 3)
	for _, key := range []string{"a", "b"} {
		w.put(1, key)
	}
	file := filepath.Join(t.TempDir(), "saved")
	if text := w.must(2, "backup", file); !strings.Contains(text, "all keys of cluster") {
		t.Error(text)
	}
	if code, text := w.veche(2, "backup", file); code != cli.Usage || !strings.Contains(text, "--overwrite") {
		t.Errorf("over a backup: %d %s", code, text)
	}
	w.put(0, "c")
	w.must(1, "backup", file, "--overwrite")
	if text := w.must(0, "backup", "--check", file); !strings.Contains(text, "is whole") || !strings.Contains(text, "3 keys at revision 4") {
		t.Error(text)
	}
	for _, from := range []string{"", file} {
		w.must(0, "backup", file+".db", "--overwrite", "--format", "etcd", "--from", from)
		if text := w.must(0, "backup", "--check", file+".db"); !strings.Contains(text, "etcd's format") || !strings.Contains(text, "3 keys at revision 4") {
			t.Error(text)
		}
	}
	w.put(0, "too late")
	restore := func(want string, code int, args ...string) {
		t.Helper()
		var out bytes.Buffer
		args = append([]string{"restore", file, "--cluster-token", cluster.Token}, args...)
		if got := run(w.ctx, args, &out, &out); got != code || !strings.Contains(out.String(), want) {
			t.Fatalf("veche %v ended with %d: %s", args, got, out.String())
		}
	}
	restore("n1 runs with the data directory", cli.Usage, "--name", "n1", "--data-dir", w.Nodes[0].Dir)
	for i := range 3 {
		w.Kill(i)
	}
	restore("holds the data of n1", cli.Usage, "--name", "n1", "--data-dir", w.Nodes[0].Dir)
	for i := range 3 {
		if err := os.RemoveAll(w.Nodes[i].Dir); err != nil {
			t.Fatal(err)
		}
	}
	restore("--name", cli.Usage)
	restore("each would be a cluster of its own", cli.OK, "--name", "n1", "--data-dir", w.Nodes[0].Dir)

	w.launch(0)
	w.put(0, "new")
	for key, want := range map[string]bool{"a": true, "b": true, "c": true, "too late": false} {
		if w.has(0, key) != want {
			t.Errorf("%s: want %v", key, want)
		}
	}
	w.launch(1)
	code, last := w.ended(1)
	if code != cli.Failed || !strings.HasPrefix(last, "  veche serve ") || !strings.HasSuffix(last, "--join="+w.Nodes[0].Client) {
		t.Fatalf("a founder with an empty disk ended with %d and %q", code, last)
	}
	joined := make(chan int, 1)
	ctx, leave := context.WithCancel(w.ctx)
	var out syncedBuffer
	defer func() {
		if t.Failed() {
			t.Log(out.String())
		}
	}()
	go func() { joined <- run(ctx, strings.Fields(last)[1:], &out, &out) }()
	w.until("it votes", func(v []view.Member) bool { return v[0].Voters == 2 })
	if !w.has(1, "a") {
		t.Error("the one that joined lacks a key")
	}
	leave()
	if code := <-joined; code != cli.OK {
		t.Errorf("it left with %d", code)
	}
}

// Goal: what a person may do wrong has a sentence, and leaves nothing behind. Method:
// files that are no backups, places that cannot be written, a cluster without a leader.
func TestBackup_MistakesAreTold(t *testing.T) {
	dir := t.TempDir()
	text := filepath.Join(dir, "text.part")
	if err := os.WriteFile(text, []byte("a text that is long enough to be something else"), 0o600); err != nil {
		t.Fatal(err)
	}
	alone := fakeMember(t, &server.StatusReport{Name: "n1", ID: 1, Cluster: "a1"})
	for _, x := range []struct {
		args, want string
		code       int
	}{
		{"backup --check " + text, "not a backup made by", cli.Failed},
		{"backup --check " + dir + "/none", "no such file", cli.Usage},
		{"backup " + dir, "is a directory", cli.Usage},
		{"backup " + dir + "/none/file --endpoints " + alone, "cannot be written", cli.Failed},
		{"backup " + dir + "/file --endpoints " + deadEndpoint(t), "no member answers", cli.Failed},
		{"backup " + dir + "/file --endpoints " + alone, "no backup was written", cli.Failed},
		{"restore " + text + " --name n1 --data-dir " + dir + "/n1", "not a backup made by", cli.Failed},
		{"backup " + dir + "/file --format bolt", "it must be veche, etcd or zookeeper", cli.Usage},
		{"backup " + dir + "/file --from " + text, "use it with --format etcd", cli.Usage},
		{"backup " + dir + "/file --format etcd --from " + text, "not a backup made by", cli.Failed},
		{"backup " + dir + "/text --format etcd --from " + text, "would be overwritten", cli.Usage},
		{"restore " + text + " --name n/1", "1 to 249 letters", cli.Usage},
	} {
		var out bytes.Buffer
		if code := run(t.Context(), strings.Fields(x.args), &out, &out); code != x.code || !strings.Contains(out.String(), x.want) {
			t.Errorf("veche %s ended with %d and said %q; want %d and %q", x.args, code, out.String(), x.code, x.want)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("%v is left, %v", left, err)
	}
}
