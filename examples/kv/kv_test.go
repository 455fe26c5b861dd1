package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

// TestMain lets this test's binary be one of the three processes.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if text := os.Getenv("VECHE_KV_PEERS"); text != "" {
		if err := json.Unmarshal([]byte(text), &peers); err != nil {
			panic(err)
		}
		main()
		return
	}
	os.Exit(m.Run())
}

// process is one of the three.
type process struct {
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func start(ctx context.Context, t *testing.T, name, dir, peers string) *process {
	t.Helper()
	cmd := exec.CommandContext(ctx, os.Args[0], name)
	cmd.Env = append(os.Environ(), "VECHE_KV_PEERS="+peers, "TMPDIR="+dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kill(cmd) })
	return &process{cmd, in, bufio.NewScanner(out)}
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have ended
	_ = cmd.Wait()
}

func (p *process) expect(t *testing.T, line, answer string) {
	t.Helper()
	fmt.Fprintln(p.in, line)
	if p.out.Scan(); p.out.Text() != answer {
		t.Fatalf("%q is answered with %q, want %q", line, p.out.Text(), answer)
	}
}

// Goal: what is typed into one process can be read at the others, whichever is killed, and at
// that one when it is back. Method: real processes, each of which is killed once.
func TestKV_SurvivesEveryProcess(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	names := []string{"a", "b", "c"}
	held, claims, err := cluster.HoldPorts(len(names))
	if err != nil {
		t.Fatal(err)
	}
	addresses := map[string]string{}
	for k, name := range names {
		addresses[name] = held[k].Addr().String()
		held[k].Close()
		defer claims[k].Close()
	}
	peers, _ := json.Marshal(addresses)
	dir, running := t.TempDir(), []*process{}
	for _, name := range names {
		running = append(running, start(ctx, t, name, dir, string(peers)))
	}
	running[0].expect(t, "state=new", "state=new, error: <nil>") // they have founded the cluster
	for k, name := range names {
		kill(running[k].cmd)
		value := fmt.Sprint("without ", name)
		running[(k+1)%3].expect(t, "state="+value, "state="+value+", error: <nil>")
		running[(k+2)%3].expect(t, "state", "state="+value+", error: <nil>")
		running[k] = start(ctx, t, name, dir, string(peers))
		running[k].expect(t, "state", "state="+value+", error: <nil>")
	}
}

// Goal: the guide to the library shows this program.
func TestKV_IsWhatThePageShows(t *testing.T) {
	page, err := os.ReadFile("../../docs/library.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	if _, body, _ := strings.Cut(string(program), "\npackage main\n"); !strings.Contains(string(page), "\npackage main\n"+body+"```") {
		t.Error("docs/library.md shows another program than examples/kv")
	}
}
