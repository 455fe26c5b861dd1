//go:build clients

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"veche/internal/dev/child"
)

// fencing pauses a master of examples/fencing between its check and its write. It gets its entry only
// after the successor's write has been committed, and PostgreSQL names both tokens when it refuses it.
func (p project) fencing(t *testing.T) {
	example, err := filepath.Abs("../../examples/fencing")
	must(t, err)
	db := startPostgres(t)
	p.run(t, `psql -Xq -v ON_ERROR_STOP=1 "$1" -f "$2/schema.sql"`, db, example)
	start := func() program { return p.start(t, `python3 "$1/master.py" "$2" "$3"`, example, p.endpoint, db) }

	old := start()
	old.await(`master \d+`)
	old.write("before the pause")
	old.await("written")
	stale := old.await(`master (\d+)`)
	old.process.Signal(syscall.SIGSTOP)

	successor := start()
	newest := successor.await(`master (\d+)`)
	successor.write("it's the successor")
	successor.await("written")

	old.write("after the pause")
	old.process.Signal(syscall.SIGCONT)
	if got, want := old.await("(.*)"), "refused: token "+stale+" is stale, "+newest+" has written"; got != want {
		t.Errorf("the old master says %q, want %q", got, want)
	}
	if got := p.run(t, `psql -XAt "$1" -c 'SELECT entry FROM ledger ORDER BY id'`, db); got != "before the pause\nit's the successor" {
		t.Errorf("the ledger has %q", got)
	}

	// The recipe's command is accepted with the newest token, and refused with the stale one.
	write := "DATABASE_URL=$1 VECHE_TOKEN=$2\n" + p.blocks(t, "../../docs/elect/recipes.md#fencing", 1)[0]
	p.run(t, write, db, newest)
	if err := p.command(write, db, stale).Run(); err == nil {
		t.Error("the recipe's command has written with a stale token")
	}
}

// startPostgres starts a database that listens only on a socket in its own directory, and returns its address.
func startPostgres(t *testing.T) string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Fatal("this test needs Debian's package postgresql")
	}
	dir, err := os.MkdirTemp("", "veche") // other users cannot enter t.TempDir
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	var user *syscall.Credential
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		const nobody = 65534
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
		must(t, os.Chown(dir, nobody, nobody))
	}
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(filepath.Dir(found[0]), name), args...)
		cmd.Dir, cmd.Env, cmd.SysProcAttr = dir, []string{"LC_ALL=C"}, &syscall.SysProcAttr{Credential: user}
		return cmd
	}
	if out, err := command("initdb", "-D", "data", "--no-sync", "--auth=trust", "--username=test").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	server := child.Start(t, command("postgres", "-D", "data", "-F", "-h", "", "-k", dir))
	t.Cleanup(func() {
		server.Signal(syscall.SIGINT) // the fast shutdown
		server.MustExit(0)
	})
	server.Log.Await("ready to accept connections")
	return "host=" + dir + " port=5432 user=test dbname=postgres"
}
