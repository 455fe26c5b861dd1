//go:build system

package products

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// Goal: the service keeps what the clients of both protocols wrote when its leader is killed.
func TestService_OutlivesItsLeader(t *testing.T) {
	c := testbed.Options{ZooKeeper: true}.Processes(t, 3)
	ask := func(m *testbed.Member, q zkwire.Request) (code zkwire.Code) {
		c.Await(func(context.Context) error { // an election may end the connection
			session := m.ZooKeeper(time.Minute)
			defer session.Close()
			r, err := session.Do(q)
			code = r.Code
			return err
		})
		return code
	}
	old := c.Leader()
	old.Put("k", "v", 0)
	ask(old, zkwire.Request{Op: zkwire.OpCreate, Path: "/node", ACL: zktest.Open})
	old.Kill()
	next := c.Leader()
	next.MustHave("k", "v")
	if code := ask(next, zkwire.Request{Op: zkwire.OpExists, Path: "/node"}); code != zkwire.OK {
		t.Errorf("the node gets the code %d", code)
	}
	old.Start()
	old.MustHave("k", "v")
}

// Goal: when the master among three commands is killed, another one runs with a higher token.
func TestElect_ReplacesAKilledMaster(t *testing.T) {
	c := testbed.Processes(t, 0)
	peers := testbed.List(c.Add("a"), c.Add("b"), c.Add("c"))
	for _, m := range c.Members {
		m.Exec(m.Program, "elect", "--name", m.Name, "--peers", peers, "--data-dir", m.Dir(), "--ttl=10s", "job",
			"--", "sh", "-c", `echo "$0 has the token $VECHE_TOKEN" >&2; exec sleep 600`, m.Name)
	}
	var last int64
	for among := c.Members; len(among) > 1; {
		master := awaitLogged(c, " has the token", among)
		token, err := strconv.ParseInt(strings.Fields(master.MustLog(master.Name + " has the token"))[4], 10, 64)
		if err != nil || token <= last {
			t.Fatalf("the token %d follows %d: %v", token, last, err)
		}
		master.Kill()
		last, among = token, slices.DeleteFunc(c.Others(), func(m *testbed.Member) bool { return !m.Runs() })
	}
}

// Goal: the package for Go starts its steward, and gets a term from a service.
func TestPackage_GetsATerm(t *testing.T) {
	m := testbed.Processes(t, 1).Members[0]
	steward, err := elect.Start(elect.Config{Program: m.Program, Endpoints: []string{m.ClientAddr()}, TTL: time.Minute, Stderr: io.Discard})
	testenv.Check(t, err)
	defer func() { testenv.Check(t, steward.Close(t.Context())) }()
	ctx, cancel := context.WithTimeout(t.Context(), child.Timeout)
	defer cancel()
	var valid bool
	err = steward.Lead(ctx, "job", func(_ context.Context, term elect.Term) error {
		valid = term.Valid()
		cancel()
		return nil
	})
	if !valid {
		t.Errorf("it had no valid term: %v", err)
	}
}

// Goal: the program runs its simulator.
func TestSimulator_RunsASeed(t *testing.T) {
	if code, text := testbed.Processes(t, 0).Veche("sim", "run", "--seed", "1"); code != 0 || !strings.Contains(text, "seed 1 holds") {
		t.Errorf("it has exited with %d: %s", code, text)
	}
}
