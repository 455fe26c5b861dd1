package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche"
	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
	"veche/vechetest"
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

var must = testenv.Must

// probe counts the calls of a machine, and can kill the process after a Restore.
type probe struct {
	*counters
	applies, restores, killAt atomic.Int64
}

func (p *probe) Apply(e veche.Entry) (any, error) {
	p.applies.Add(1)
	return p.counters.Apply(e)
}

func (p *probe) Restore(r io.Reader) error {
	err := p.counters.Restore(r)
	if p.restores.Add(1) == p.killAt.Load() {
		self, _ := os.FindProcess(os.Getpid())
		must(self.Kill())
		select {}
	}
	return err
}

func (p *probe) calls() string {
	return fmt.Sprint(p.applies.Load(), " applied, ", p.restores.Load(), " restored")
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

type process struct {
	t   *testing.T
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

// starter returns a function that starts a member of one cluster, and the directory of their data.
func starter(t *testing.T) (start func(args ...string) *process, dir string) {
	held, claims, err := loopback.HoldPorts(3)
	must(err)
	addresses := map[string]string{}
	for k, name := range []string{"a", "b", "c"} {
		addresses[name] = held[k].Addr().String()
		held[k].Close()
		t.Cleanup(func() { claims[k].Close() })
	}
	text, _ := json.Marshal(addresses)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	dir = t.TempDir()
	return func(args ...string) *process {
		cmd := exec.CommandContext(ctx, os.Args[0], args...)
		cmd.Env = append(os.Environ(), "VECHE_ONDISK_PEERS="+string(text), "TMPDIR="+dir)
		in, err := cmd.StdinPipe()
		must(err)
		out, err := cmd.StdoutPipe()
		must(err)
		must(cmd.Start())
		p := &process{t, cmd, in, bufio.NewScanner(out)}
		t.Cleanup(p.kill)
		return p
	}, dir
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	_ = p.cmd.Wait()
}

func (p *process) expect(line, answer string) {
	p.t.Helper()
	fmt.Fprintln(p.in, line)
	if p.out.Scan(); p.out.Text() != answer {
		p.t.Fatalf("%q is answered with %q, want %q", line, p.out.Text(), answer)
	}
}

func (p *process) count(line string, want int) {
	p.t.Helper()
	p.expect(line, fmt.Sprint(want, ", error: <nil>"))
}

// Goal: after SIGKILL a member applies only what it has missed, and counts nothing twice, also if it
// dies while a backup is in its database. Method: real processes, of which c counts its calls.
func TestOnDisk_SurvivesSIGKILL(t *testing.T) {
	start, dir := starter(t)
	a, _, c := start("a"), start("b"), start("c", "probed")
	for k := range 10 {
		c.count("+x", k+1)
	}
	c.kill()
	for k := range 3 {
		a.count("+x", k+11)
	}
	c = start("c", "probed")
	c.count("x", 13)
	c.expect("calls", "3 applied, 0 restored")

	// Both end with 14: the first keeps the count after its backup, and the second goes back to it.
	for k, death := range []string{"die in the trial", "die in the restore"} {
		c.expect("backup", "<nil>")
		c.count("+x", 14+k)
		c.expect(death, "")
		c.kill()
		spools := filepath.Join(dir, "veche-ondisk-c", "spool-*")
		left, _ := filepath.Glob(spools)
		c = start("c", "probed")
		c.count("x", 14)
		a.count("x", 14)
		if len(left) == 0 {
			t.Fatalf("%s: the process has left no file", death)
		}
		if _, err := os.Stat(left[0]); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: after a start, %s: %v", death, left[0], err)
		}
	}

	c.count("+x", 15)
	c.kill()
	c = start("c", "probed")
	c.count("x", 15)
	c.expect("calls", "0 applied, 0 restored")
}

// Goal: a start restores no snapshot that the database has, and rebuilds a deleted database from one.
// Method: power cuts in virtual time, after commands that are large enough for a snapshot.
func TestOnDisk_InVirtualTime(t *testing.T) {
	path, long := filepath.Join(t.TempDir(), "db"), strings.Repeat("x", 32<<10)
	synctest.Test(t, func(t *testing.T) {
		w := vechetest.New("a")
		run := func(adds, want int, calls string) {
			t.Helper()
			c, err := openCounters(path)
			must(err)
			defer c.Close()
			p := &probe{counters: c}
			n, err := veche.Open("data", "a", w.Peers(), p, veche.Config{Found: true, Test: w.Member("a"), Logger: slog.New(slog.DiscardHandler)})
			must(err)
			defer n.Close(t.Context())
			for range adds {
				_, err := ask(t.Context(), n, c, "+"+long)
				must(err)
			}
			if count, err := ask(t.Context(), n, c, long); count != uint64(want) || err != nil || p.calls() != calls {
				t.Errorf("the count is %v, %v, with %s; want %d with %s", count, err, p.calls(), want, calls)
			}
			<-time.After(time.Second) // for the snapshot
			w.Member("a").Crash()
		}
		run(35, 35, "35 applied, 0 restored") // a snapshot follows the 32nd
		run(1, 36, "1 applied, 0 restored")
		must(os.Remove(path))
		run(0, 36, "4 applied, 1 restored")
	})
}

// Goal: a bad name is a result, a bad snapshot changes nothing, and a failing database is ErrDisk.
func TestOnDisk_Errors(t *testing.T) {
	c, err := openCounters(filepath.Join(t.TempDir(), "db"))
	must(err)
	if _, err := c.Apply(veche.Entry{Index: 1}); err == nil || errors.Is(err, veche.ErrDisk) {
		t.Errorf("an empty name: %v", err)
	}
	if err := c.Restore(strings.NewReader("no database")); err == nil || errors.Is(err, veche.ErrDisk) {
		t.Errorf("a bad snapshot: %v", err)
	}
	if count, err := c.Apply(veche.Entry{Index: 2, Data: []byte("x")}); count != uint64(1) || err != nil {
		t.Errorf("afterwards: %v, %v", count, err)
	}
	must(c.Close())
	if _, err := c.Apply(veche.Entry{Index: 3, Data: []byte("x")}); !errors.Is(err, veche.ErrDisk) {
		t.Errorf("a closed database: %v", err)
	}
}
