package main

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/dev/testenv"
	"veche/server"
)

// Goal: if only one server was restored, no message leads to an empty cluster or drops the restored
// data. Method: start the two others empty, and follow their advice. Then restore one again.
func TestAdvice_OnlyOneWasRestored(t *testing.T) {
	t.Parallel()
	w := idleTown(t, 3, 3)
	file := w.savedWith(7, 1)
	w.restoreAnew(0, file)
	w.launch(1)
	w.launch(2)
	for i := 1; i < 3; i++ {
		w.says(i, "n1 was restored from a backup, and this server was not")
	}
	w.restoreAnew(1, file)
	w.awaitAdmitted(0, 1, 2)
	if !w.has(2, "k0") {
		t.Error("the restored key is missing")
	}
	w.restoreAnew(0, file)
	w.says(0, "keep this data directory")
}

// Goal: a removed server deletes nothing, advises no deletion, and names what else its directory
// holds. Method: remove a member in the process that has made its directory, and start it again.
func TestAdvice_RemovedMemberKeepsItsFiles(t *testing.T) {
	t.Parallel()
	w := newTown(t, 3, 3)
	w.awaitAdmitted(0, 1, 2)
	w.put(2, "k")
	dir := w.Nodes[2].Dir
	for _, name := range []string{"not-adopted-1", "set-aside", "before-veche"} {
		writeFile(t, filepath.Join(dir, name, "file"), nil)
	}
	if text := w.must(0, "member", "remove", "n3"); strings.Contains(text, "delete") {
		t.Errorf("the command says %s", text)
	}
	for range 2 {
		code, last := w.ended(2)
		if code != daemon.ExitRemoved || strings.Contains(last, "delete") || !strings.Contains(last, "before-veche, not-adopted-1, set-aside") || !datadir.Exists(dir, "identity") {
			t.Fatalf("it ended with %d and %q; its log is kept: %v", code, last, datadir.Exists(dir, "identity"))
		}
		w.launch(2)
	}
}

// Goal: a server in a founder's place that loses its disk learns that, although the founder's id is
// a removed one. Method: replace a founder, wipe it, and start it with the list of founders, in both roles.
func TestAdvice_SuccessorOfAFounderLosesItsDisk(t *testing.T) {
	testenv.Parallel(t)
	ms := newMachines(t, 3, nil)
	const flags = " --name $NAME --data-dir data --listen-client-urls http://127.0.0.1:$CLIENT --advertise-client-urls http://127.0.0.1:$CLIENT" +
		" --listen-metrics-urls http://127.0.0.1:$METRICS --listen-peer-urls http://$IP:$PEER --initial-cluster n1=http://$PEER1,n2=http://$PEER2,n3=http://$PEER3"
	for _, m := range ms {
		m.start("exec etcd" + flags)
	}
	ms[0].put("early")
	wipe := func() {
		ms[1].kill()
		noError(t, os.RemoveAll(filepath.Join(ms[1].root, "data")))
	}
	replace := func() {
		ms[0].remove(ms[0].lists("n1", "n2", "n3")["n2"].ID)
		wipe()
		ms[0].add(ms[1], "http", false)
		ms[1].start("exec etcd" + flags + " --initial-cluster-state existing")
		ms[1].has("early")
	}
	replace()
	ms[1].lists("n1", "n2", "n3")
	for program, remedy := range map[string]string{"etcd": "etcdctl member remove", "veche serve": "veche member replace n2 --detach --endpoints 127.0.0.1:"} {
		wipe()
		ms[1].start("exec " + program + flags)
		ms[1].exits(cli.Failed, "has lost its data")
		if log := strings.ReplaceAll(ms[1].log(), "--endpoints http://", "--endpoints "); !strings.Contains(log, remedy) {
			t.Errorf("%s does not say %q", program, remedy)
		}
	}
	replace()
	ms[1].lists("n1", "n2", "n3")
	if strings.Contains(ms[1].log(), "swapped") {
		t.Error("a replacement is taken for a wrong list")
	}
}

// Goal: no server starts in the directory of a killed restore, and the restore can be repeated and
// leaves nothing of the first. Method: hold a restore at its file, which is a pipe, and kill it.
func TestRestore_KilledBeforeItWrites(t *testing.T) {
	testenv.Parallel(t)
	w, m := idleTown(t, 1, 1), newMachines(t, 1, nil)[0]
	dir := w.Nodes[0].Dir
	m.start(`mkfifo pipe && exec veche restore pipe --name n1 --data-dir "$DIR"`, "DIR="+dir)
	w.eventually("the pipe exists", func() bool { return datadir.Exists(m.root, "pipe") })
	pipe, err := os.OpenFile(filepath.Join(m.root, "pipe"), os.O_WRONLY, 0) // returns once the restore reads
	noError(t, err)
	defer pipe.Close()
	plain, err := os.ReadFile(w.savedWith(7, 1))
	noError(t, err)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(plain)
	z.Close()
	again := []string{"restore", writeFile(t, filepath.Join(dir, "b.gz"), packed.Bytes()), "--name", "n1", "--data-dir", dir}
	says(t, cli.Usage, "another restore", again...)
	m.kill()
	left := writeFile(t, filepath.Join(dir, ".veche-unpacked-1"), plain[:100])

	says(t, cli.Failed, "cannot be used", "restore", writeFile(t, filepath.Join(m.root, "cut"), packed.Bytes()[:50]), "--name", "n1", "--data-dir", dir)
	w.launch(0)
	if code, last := w.ended(0); code != cli.Usage || !strings.Contains(last, "was interrupted") {
		t.Fatalf("the server ended with %d and %q", code, last)
	}
	says(t, cli.OK, "1 keys", again...)
	w.launch(0)
	w.until("it leads", view.AllFollow)
	if !w.has(0, "k0") || datadir.Exists(left) {
		t.Errorf("the key is missing, or the unpacked file stays: %v", datadir.Exists(left))
	}
}

// Goal: an endpoint that is silent does not count as a further member. Method: ask all three, of
// which one has told no client address.
func TestStatus_CountsEachMemberOnce(t *testing.T) {
	var reports []*server.StatusReport
	endpoints := threeMembers(t, func(r []*server.StatusReport) { r[2].Role, reports = "", r })
	reports[0].Members[2].Client = ""
	out := says(t, statusDegraded, "; 2 of 3 members answer\n", "status", "--endpoints", strings.Join(endpoints, ","))
	if strings.Contains(out, "other endpoint") {
		t.Error(out)
	}
	says(t, statusDegraded, "; 2 of 3 members answer, and other endpoints do not\n", "status", "--endpoints", strings.Join(append(endpoints, deadEndpoint(t)), ","))
}
