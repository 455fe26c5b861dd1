//go:build clients

package clients

import (
	"fmt"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: ten times the keys of a set cost at most 15 times as much. The figures count only with VECHE_BENCH=1.
func TestErlang_SetCosts(t *testing.T) {
	ebin, few := compileProbe(t, erlangApp), testenv.Pick(10, 300)
	for _, kind := range []string{"nodes", "store", "global"} {
		var costs []map[string]int
		for _, keys := range []int{few, 10 * few} {
			t.Run(fmt.Sprint(kind, "/", keys), func(t *testing.T) {
				costs = append(costs, timeSet(t, ebin, kind, keys))
				t.Logf("milliseconds: %v", costs[len(costs)-1])
			})
		}
		if len(costs) < 2 || kind == "global" {
			continue
		}
		for step, ms := range costs[1] {
			if ms > 15*costs[0][step] {
				testenv.TooSlow(t, "with %s, %s takes %d ms instead of %d ms", kind, step, ms, costs[0][step])
			}
		}
	}
}

// timeSet times the steps on three connected nodes, of which one or two run the set.
func timeSet(t *testing.T, ebin, kind string, keys int) map[string]int {
	p, setting := newErlangProject(t), "{local, true}"
	switch kind {
	case "nodes":
		setting = listedNodes(t)
	case "store":
		setting = startStore(t).erlangSetting()
	}
	setting += ", {ttl, 30000}" // a busy machine ends no term
	a, b, c := p.node("a", ebin, setting), p.node("b", ebin, setting), p.node("c", ebin, setting)
	for _, n := range []*erlangShell{a, b, c} {
		n.is(fmt.Sprintf(`Count = %d, [pong = net_adm:ping(N) || N <- [a@localhost, b@localhost, c@localhost]],
			global:sync(), veche:trans(warm, fun() -> ok end, 60000)`, keys), "{ok,ok}")
	}
	if kind == "global" {
		add := a.number(`veche_costs:register(Count)`)
		return map[string]int{"add": add, "hand over": b.number(`veche_costs:take_names(a@localhost, Count)`)}
	}
	awaitCandidates := func(count int) {
		for key := 1; key <= keys; key += 9 {
			c.until(fmt.Sprintf(`length(element(2, veche:members({idle, %d}))) =:= %d`, key, count))
		}
	}
	a.is(`veche_costs:run()`, "ok")
	costs := map[string]int{"add": a.number(`veche_costs:add(Count)`)}
	b.is(`veche_costs:run()`, "ok")
	awaitCandidates(2)
	costs["hand over"] = b.number(`veche_costs:take_over(a@localhost, Count)`)
	b.is(`gen_server:stop(tree)`, "ok")
	awaitCandidates(0)
	costs["start"] = a.number(`veche_costs:start(Count)`)
	return costs
}
