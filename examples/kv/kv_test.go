//go:build system

package main

import (
	"encoding/json"
	"os"
	"testing"

	"veche/internal/dev/testbed"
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

// Goal: what is typed into one process can be read at the others, whichever is killed, and at
// that one when it is back. Method: real processes, each of which is killed once.
func TestKV_SurvivesEveryProcess(t *testing.T) {
	c := testbed.Options{Program: testenv.Self(t)}.Processes(t, 0)
	addresses := map[string]string{}
	for name := range peers {
		addresses[name] = c.Add(name).PeerAddr()
	}
	text, _ := json.Marshal(addresses)
	for _, m := range c.Members {
		m.Env = []string{"VECHE_KV_PEERS=" + string(text), "TMPDIR=" + t.TempDir()}
		m.Exec(m.Program, m.Name)
	}
	expect := func(m *testbed.Member, line, value string) {
		t.Helper()
		m.Process().Say(line)
		m.Process().Out.Expect("state=" + value + ", error: <nil>")
	}
	expect(c.Members[0], "state=new", "new") // they have founded the cluster
	for _, m := range c.Members {
		m.Kill()
		value, others := "without "+m.Name, c.Others(m)
		expect(others[0], "state="+value, value)
		expect(others[1], "state", value)
		m.Start()
		expect(m, "state", value)
	}
}
