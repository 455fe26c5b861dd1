//go:build matrix && linux

package matrix

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/load"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// The members of both libraries are those of test/hashicorp, whose node.go describes their input and output.
var hashicorp = peer{name: "hashicorp/raft", start: startLibrary, role: libraryRole, fill: fillLog, warmUp: time.Second}

type (
	line   map[string]any
	report struct {
		Leads  bool
		Err    string
		Result load.Result
	}
)

func startLibrary(s *side) {
	peers := line{}
	for _, m := range s.Members {
		peers[m.Name] = m.PeerAddr()
	}
	for _, m := range s.Members {
		m.Env = append(m.Env, "VECHE_BENCH_MEMBER=1")
		settings := line{"Library": strings.ToLower(s.system()), "Name": m.Name, "Dir": m.Dir(), "Peers": peers}
		m.Exec(testenv.Program(s, "hashicorp", "../hashicorp", ".")).Say(string(must(json.Marshal(settings))))
	}
}

func ask(m *testbed.Member, task line) (r report, err error) {
	m.Process().Say(string(must(json.Marshal(task))))
	answer, ok := m.Process().Out.Next(time.After(2**length + child.Timeout))
	if !ok {
		return r, errors.New("a member does not answer")
	}
	if err = json.Unmarshal([]byte(answer), &r); r.Err != "" {
		err = errors.New(r.Err)
	}
	return r, err
}

func libraryRole(m *testbed.Member) (serves, leads bool) {
	r, err := ask(m, line{})
	return err == nil, r.Leads
}

// fillLog proposes a command for each key, since the state is only a counter.
func fillLog(s *side) {
	testenv.Check(s, errOf(ask(s.ranked[0], line{"Proposers": 512, "Commands": s.keys(), "For": child.Timeout})))
}

func commands(bytes int) func(*side) work {
	return func(s *side) work {
		return work{run: func(p load.Plan) (load.Result, error) {
			r, err := ask(s.ranked[0], line{"Plan": p, "Bytes": bytes})
			return r.Result, err
		}}
	}
}
