package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/server"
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
	program, err := cluster.Build(dir, "-overlay", overlay)
	if err != nil {
		t.Fatal(err)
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
		founders, sturdy int // 0 founders: all
		snapshots        bool
	}{
		{"log", 0, 2, false},
		{"snapshot", 0, 2, true},
		{"snapshot of the founder", 1, 0, true},
		{"snapshot of one that joined", 1, 2, true},
	} {
		t.Run(x.name, func(t *testing.T) {
			skipPoison(t, cluster.Options{Nodes: 3, Program: program, Founders: x.founders}, x.sturdy, x.snapshots)
		})
	}
}

func skipPoison(t *testing.T, opts cluster.Options, sturdy int, snapshots bool) {
	if snapshots {
		opts.Serve = []string{"--snapshot-bytes", "65536"}
	}
	c := testCluster(t, opts)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cl, err := cluster.Dial(t.Context(), c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	start := func(i int) {
		t.Setenv("STURDY", map[bool]string{true: "yes"}[i == sturdy])
		if err := c.Start(i); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3 {
		start(i)
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	for voters := 0; voters < 3; { // those that join begin as learners
		r, err := view.FetchReport(ctx, c.Nodes[0].Client)
		if err != nil || ctx.Err() != nil {
			t.Fatal(err, ctx.Err())
		}
		voters = 0
		for _, m := range r.Members {
			if !m.Learner {
				voters++
			}
		}
		<-time.After(10 * time.Millisecond) // real processes
	}
	mustPut(t, ctx, cl.KV[0], "before", "1")
	soon, stop := context.WithTimeout(ctx, time.Second)
	_, _ = cl.KV[sturdy].Put(soon, &pb.PutRequest{Key: []byte("poison"), Value: []byte("1")}) // nobody knows what becomes of it
	stop()

	held := func(i int) uint64 {
		r, err := view.FetchReport(ctx, c.Nodes[i].Client)
		if err != nil {
			return 0
		}
		return r.Held
	}
	var entry uint64
	for i := range 3 {
		if i == sturdy {
			continue
		}
		deaths := 0
		for entry = held(i); entry == 0; entry = held(i) {
			if ctx.Err() != nil {
				t.Fatalf("%s does not wait before the entry, after %d deaths", c.Nodes[i].Name, deaths)
			}
			if !c.Up(i) {
				deaths++
				start(i)
			}
			<-time.After(10 * time.Millisecond) // real processes
		}
		t.Logf("%s waits before entry %d after %d deaths", c.Nodes[i].Name, entry, deaths)
	}

	mustPut(t, ctx, cl.KV[sturdy], "meanwhile", strings.Repeat("x", 100_000))
	if _, err := cl.KV[(sturdy+1)%3].Put(ctx, &pb.PutRequest{Key: []byte("a"), Value: []byte("b")}); err == nil || !strings.Contains(err.Error(), "veche skip "+strconv.FormatUint(entry, 10)) {
		t.Errorf("a server that waits takes a write: %v", err)
	}
	for _, x := range []struct {
		entry, says string
		code        int
	}{
		{strconv.FormatUint(entry+1, 10), "no voter that answers waits before", cli.Failed},
		{strconv.FormatUint(entry, 10), "is skipped", 0},
	} {
		var out, errs bytes.Buffer
		if code := run(ctx, []string{"skip", x.entry, "--endpoints", strings.Join(c.Endpoints(), ",")}, &out, &errs); code != x.code || !strings.Contains(out.String()+errs.String(), x.says) {
			t.Fatalf("skip %s ends with %d\n%s%s", x.entry, code, out.String(), errs.String())
		}
	}

	for round := range 2 {
		for i := range 3 {
			for key, want := range map[string]int{"before": 1, "meanwhile": 1, "poison": 0} {
				r, err := cluster.RetryRead(ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
					return cl.KV[i].Range(ctx, &pb.RangeRequest{Key: []byte(key)})
				})
				if err != nil || len(r.Kvs) != want {
					t.Fatalf("%s is %v, %v at %s; want %d of it", key, r, err, c.Nodes[i].Name, want)
				}
			}
		}
		if round == 0 { // nobody forgets it
			for i := range 3 {
				c.Kill(i)
			}
			for i := range 3 {
				start(i)
			}
		}
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	if err := c.StopAll(); err != nil {
		t.Error(err)
	}
}

// Goal: only a server that can lead is asked to have an entry skipped. Method: a cluster
// whose learner waits, as fakes that know no other request than for their status.
func TestSkip_NeedsOneThatMayLead(t *testing.T) {
	learner := &server.StatusReport{Name: "n1", ID: 1, Cluster: "a1", Learner: true, Held: 7, Standing: "admitted"}
	voter := &server.StatusReport{Name: "n2", ID: 2, Cluster: "a1", Role: view.RoleLeader, Standing: "admitted"}
	voter.Leader.ID = 2
	endpoints := []string{fakeMember(t, learner), fakeMember(t, voter)}
	learner.Members = []server.MemberReport{{ID: 1, Client: endpoints[0], Learner: true}, {ID: 2, Client: endpoints[1]}}
	voter.Members = learner.Members
	var out bytes.Buffer
	if code := run(t.Context(), []string{"skip", "7", "--endpoints", strings.Join(endpoints, ",")}, &out, &out); code != cli.Failed || !strings.Contains(out.String(), "no voter that answers waits before entry 7") {
		t.Errorf("it ends with %d: %s", code, out.String())
	}
}
