//go:build system

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
)

// buildFrail builds a veche whose state machine dies of a key, unless the environment
// says STURDY.
func buildFrail(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	source, err := filepath.Abs("../../internal/service/state_machine.go")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	const at = "	res := m.execute(e)\n"
	frail := strings.Replace(string(text), at, `	if bytes.Contains(e.Data, []byte("poison")) && os.Getenv("STURDY") == "" {
		os.Exit(66)
	}
`+at, 1)
	frail = strings.Replace(frail, "import (", "import (\n\t\"bytes\"\n\t\"os\"", 1)
	if strings.Count(frail, "poison") != 1 {
		t.Fatalf("%s has no line %q", source, at)
	}
	changed, overlay := filepath.Join(dir, "state_machine.go"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {source: changed}})
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{changed: []byte(frail), overlay: list} {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program := filepath.Join(dir, "veche")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-overlay", overlay, "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// Goal: an entry that kills the servers that apply it does not end the cluster: they
// start without applying it, and one command has all go on without it, also the one
// that had survived it. Method: real processes of a program with such a bug, two of
// three; the third has a snapshot that holds the entry, or none, and has founded the
// cluster with the others or alone, or joined it.
func TestSkip_EntryThatKillsItsAppliers(t *testing.T) {
	program := buildFrail(t)
	for _, x := range []struct {
		name             string
		founders, sturdy int
		snapshots        bool
	}{
		{"log", 3, 2, false},
		{"snapshot", 3, 2, true},
		{"snapshot of the founder", 1, 0, true},
		{"snapshot of one that joined", 1, 2, true},
	} {
		t.Run(x.name, func(t *testing.T) {
			options := testbed.Options{Program: program}
			if x.snapshots {
				options.Flags = []string{"--snapshot-bytes", "65536"}
			}
			c := options.Processes(t, 0)
			all := []*testbed.Member{c.Add("n1"), c.Add("n2"), c.Add("n3")}
			all[x.sturdy].Env = []string{"STURDY=yes"}
			c.Found(all[:x.founders]...)
			for _, m := range all[x.founders:] {
				m.Serve("--join", all[0].ClientAddr())
			}
			c.Settle().AwaitVoters(all...)
			skipPoison(c, all[x.sturdy])
		})
	}
}

func skipPoison(c *testbed.Cluster, sturdy *testbed.Member) {
	sturdy.Put("before", "1", 0)
	frail, long, kv := c.Others(sturdy), strings.Repeat("x", 100_000), kvOf(sturdy)
	var putting sync.WaitGroup
	ctx, stop := context.WithCancel(c.Context())
	putting.Go(func() { _, _ = kv.Put(ctx, &pb.PutRequest{Key: []byte("poison"), Value: []byte("1")}) }) // its outcome is unknown
	c.Until("the entry has killed a member", func() bool { return !frail[0].Runs() || !frail[1].Runs() })
	stop()
	putting.Wait()

	var entry uint64
	for _, m := range frail {
		c.Until(m.Name+" waits before the entry", func() bool {
			if !m.Runs() {
				m.Start()
			}
			r, err := view.FetchReport(c.Context(), m.ClientAddr())
			if err != nil {
				return false
			}
			entry = r.Held
			return entry != 0
		})
	}

	sturdy.Put("meanwhile", long, 0)
	if _, err := kvOf(frail[0]).Put(c.Context(), &pb.PutRequest{Key: []byte("a"), Value: []byte("b")}); err == nil || !strings.Contains(err.Error(), fmt.Sprint("veche skip ", entry)) {
		c.Errorf("a server that waits takes a write: %v", err)
	}
	says(c, cli.Failed, "no voter that answers waits before", "skip", fmt.Sprint(entry+1), "--endpoints", testbed.Endpoints(c.Members...))
	says(c, cli.OK, "is skipped", "skip", fmt.Sprint(entry), "--endpoints", testbed.Endpoints(c.Members...))

	for round := range 2 {
		for _, m := range c.Members {
			m.MustHave("before", "1")
			m.MustHave("meanwhile", long)
			m.MustLack("poison")
		}
		if round == 0 { // nobody forgets it
			for _, m := range c.Members {
				m.Kill()
			}
			for _, m := range c.Members {
				m.Start()
			}
		}
	}
	c.Settle()
	c.StopAll()
}
