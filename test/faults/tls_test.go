//go:build faults && linux

package faults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: docs/operate/operations.md#start-three-servers and docs/operate/security.md work as they stand, with etcdctl,
// curl, OpenSSL and a Go program. Method: run their blocks in turn, each on the machine that it is for, with the
// addresses of these machines, and with a copy in the place of scp.
func TestTLS_AsDocumented(t *testing.T) {
	text := testenv.PageText(t, "../../docs/operate/operations.md#start-three-servers") +
		testenv.PageText(t, "../../docs/operate/security.md")
	var blocks []string
	for k, part := range strings.Split(strings.ReplaceAll(text, "10.0.0.", "10.83.0."), "```") {
		if k%2 == 1 && !strings.HasPrefix(part, "text\n") { // test/walkthrough compares the output
			_, part, _ = strings.Cut(part, "\n")
			blocks = append(blocks, part)
		}
	}
	if len(blocks) != 8 {
		t.Fatalf("the pages have %d blocks; this test is for 8", len(blocks))
	}
	d := documented{t: t, dir: t.TempDir()}
	for _, program := range []string{testenv.Veche(t), testenv.Program(t, "etcdctl", "../etcd", "go.etcd.io/etcd/etcdctl/v3")} {
		if err := os.Symlink(program, filepath.Join(d.dir, filepath.Base(program))); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(d.dir, "main.go"), []byte(blocks[5]), 0o600); err != nil {
		t.Fatal(err)
	}
	program := exec.Command("go", "build", "-o", filepath.Join(d.dir, "program"), filepath.Join(d.dir, "main.go"))
	program.Dir = "../etcd" // whose module has etcd's client
	if out, err := program.CombinedOutput(); err != nil {
		t.Fatalf("build the program of docs/operate/security.md: %v\n%s", err, out)
	}

	w := &wire{}
	own := newMachine(t, w, clientMachine)
	d.run(own, clientMachine, blocks[0])
	d.run(own, clientMachine, blocks[3]) // before the servers start, so that they know the token at once
	d.run(own, clientMachine, `veche certs --role reader --token monitor > token; for i in 1 2 3; do scp -r certs/n$i 10.83.0.$i:; done`)
	for i := range byte(3) {
		d.start(w, i+1, strings.Replace(blocks[1], "--tls n1", fmt.Sprintf("--tls n%d", i+1), 1))
	}
	d.run(own, clientMachine, awaited("veche status --tls certs/admin --endpoints 10.83.0.1:2379")+blocks[2])
	d.run(own, clientMachine, "TOKEN=$(cat token)\n"+strings.ReplaceAll(blocks[4], "curl ", "curl -sS --fail-with-body ")+"../program")

	d.run(own, 5, strings.ReplaceAll(blocks[6], "10.83.0.1", "10.83.0.4")+"scp -r n1 10.83.0.4:")
	d.start(w, 4, "veche found --tls n1")
	d.run(own, 5, awaited("etcdctl --cacert ca.crt --cert admin/tls.crt --key admin/tls.key --endpoints 10.83.0.4:2379 put greeting hello"))

	d.run(own, clientMachine, blocks[7]+"etcdctl --cacert next/n1/ca.crt --cert certs/admin/tls.crt --key certs/admin/tls.key --endpoints 10.83.0.1:2379 get greeting")
}

// awaited returns a script that repeats a command until it succeeds.
func awaited(command string) string {
	return "for i in {1..100}; do " + command + " >last 2>&1 && break; sleep 0.2; done; cat last; " + command + "\n"
}

// documented runs the commands of a document.
type documented struct {
	t   *testing.T
	dir string // of the programs, and of the machines' home directories
}

func (d *documented) command(n byte, script string) *exec.Cmd {
	home := filepath.Join(d.dir, fmt.Sprint(n))
	if err := os.MkdirAll(home, 0o700); err != nil {
		d.t.Fatal(err)
	}
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", `scp() { local to=${3%:}; to=../${to##*.}; mkdir -p $to; cp -r "$2" $to; }`+"\n"+script)
	cmd.Dir, cmd.Env = home, append(os.Environ(), "PATH="+d.dir+":"+os.Getenv("PATH"))
	return cmd
}

// run runs a script in the home directory n, and waits for its end.
func (d *documented) run(m *machine, n byte, script string) {
	d.t.Helper()
	cmd := d.command(n, script)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	err := m.start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		d.t.Fatalf("%v\n%s\n%s", err, script, &out)
	}
}

// start runs a server on the new machine n until the test ends.
func (d *documented) start(w *wire, n byte, script string) {
	d.t.Helper()
	cmd := d.command(n, "exec "+script)
	cmd.Env = append(cmd.Env, "VECHE_ELECTION_TIMEOUT=2s-2500ms") // so that a busy machine causes no election during veche status
	testenv.Check(d.t, newNode(d.t, w, n, d.dir).launch(cmd))
}
