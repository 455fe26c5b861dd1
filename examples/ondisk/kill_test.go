//go:build system

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"veche"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// TestMain lets this test's binary be a member: the program itself, or one with a probe.
func TestMain(m *testing.M) {
	testenv.Isolate()
	text := os.Getenv("VECHE_ONDISK_PEERS")
	if text == "" {
		os.Exit(m.Run())
	}
	must(json.Unmarshal([]byte(text), &peers))
	if len(os.Args) == 2 {
		main()
	} else {
		runProbed(os.Args[1])
	}
}

// runProbed is run with a probe, and with more commands.
func runProbed(name string) {
	ctx, dir := context.Background(), filepath.Join(os.TempDir(), "veche-ondisk-"+name)
	c, err := openCounters(dir + ".db")
	must(err)
	p := &probe{counters: c}
	n, err := veche.Open(dir, name, peers, p)
	must(err)
	var backup bytes.Buffer
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch line := lines.Text(); line {
		case "calls":
			fmt.Println(p.calls())
		case "backup":
			fmt.Println(n.Snapshot(ctx, &backup))
		case "die in the trial", "die in the restore":
			p.killAt.Store(p.restores.Load() + map[string]int64{"die in the trial": 1, "die in the restore": 3}[line])
			fmt.Println(n.Restore(ctx, &backup))
		default:
			count, err := ask(ctx, n, c, line)
			fmt.Printf("%v, error: %v\n", count, err)
		}
	}
}

// Goal: after SIGKILL a member applies only what it has missed, and counts nothing twice, also if it
// dies while a backup is in its database. Method: real processes, of which c counts its calls.
func TestOnDisk_SurvivesSIGKILL(t *testing.T) {
	bed, dir := testbed.Options{Program: testenv.Self(t)}.Processes(t, 0), t.TempDir()
	a, b, c := bed.Add("a"), bed.Add("b"), bed.Add("c")
	text, _ := json.Marshal(map[string]string{"a": a.PeerAddr(), "b": b.PeerAddr(), "c": c.PeerAddr()})
	for _, m := range bed.Members {
		m.Env = []string{"VECHE_ONDISK_PEERS=" + string(text), "TMPDIR=" + dir}
	}
	expect := func(m *testbed.Member, line, answer string) {
		t.Helper()
		m.Process().Say(line)
		m.Process().Out.Expect(answer)
	}
	count := func(m *testbed.Member, line string, want int) {
		t.Helper()
		expect(m, line, fmt.Sprint(want, ", error: <nil>"))
	}
	a.Exec(a.Program, "a")
	b.Exec(b.Program, "b")
	c.Exec(c.Program, "c", "probed")
	for k := range 10 {
		count(c, "+x", k+1)
	}
	c.Kill()
	for k := range 3 {
		count(a, "+x", k+11)
	}
	c.Start()
	count(c, "x", 13)
	expect(c, "calls", "3 applied, 0 restored")

	// Both end with 14: the first keeps the count after its backup, and the second goes back to it.
	for k, death := range []string{"die in the trial", "die in the restore"} {
		expect(c, "backup", "<nil>")
		count(c, "+x", 14+k)
		c.Process().Say(death)
		c.MustExit("signal: killed")
		spools := filepath.Join(dir, "veche-ondisk-c", "spool-*")
		left, _ := filepath.Glob(spools)
		c.Start()
		count(c, "x", 14)
		count(a, "x", 14)
		if len(left) == 0 {
			t.Fatalf("%s: the process has left no file", death)
		}
		if _, err := os.Stat(left[0]); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: after a start, %s: %v", death, left[0], err)
		}
	}

	count(c, "+x", 15)
	c.Kill()
	c.Start()
	count(c, "x", 15)
	expect(c, "calls", "0 applied, 0 restored")
}
