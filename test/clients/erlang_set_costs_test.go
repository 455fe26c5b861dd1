//go:build clients

package clients

import (
	"fmt"
	"strconv"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: ten times the keys of a set cost at most 12 times as much. The figures count only with VECHE_BENCH=1.
func TestErlang_SetCosts(t *testing.T) {
	ebin, few := compileProbe(t, erlangApp), testenv.Pick(10, 10_000)
	for kind, sizes := range map[string][]int{
		"nodes": {few, 10 * few}, "store": {few, 10 * few, 100 * few}, "global": {few},
	} {
		var costs []map[string]int
		for _, keys := range sizes {
			t.Run(fmt.Sprint(kind, "/", keys), func(t *testing.T) {
				costs = append(costs, timeSet(t, ebin, kind, keys))
				t.Logf("CPU milliseconds, and bytes for each key: %v", costs[len(costs)-1])
			})
		}
		if len(costs) < 2 {
			continue
		}
		for step, ms := range costs[1] {
			if ms > 12*costs[0][step] {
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
	setting += ", {ttl, 200000}" // carries a million keys
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, p.node(name, ebin, setting, fmt.Sprint("+P ", max(262144, 3*keys))))
	}
	for _, n := range nodes {
		n.is(fmt.Sprintf(`Count = %d, [pong = net_adm:ping(N) || N <- [a@localhost, b@localhost, c@localhost]],
			global:sync(), veche:trans(warm, fun() -> ok end, 60000)`, keys), "{ok,ok}")
	}
	a, b := nodes[0], nodes[1]
	if kind == "global" {
		add := a.cost(`veche_costs:register(Count)`)
		return map[string]int{"add": add, "hand over": b.cost(`veche_costs:take_names(a@localhost, Count)`)}
	}
	awaitCandidates := func(count int) {
		b.until(fmt.Sprintf(`lists:usort([length(element(2, veche:members(veche_place:shard(idle, N))))
			|| N <- veche_place:indexes()]) =:= [%d]`, count))
	}
	a.is(`veche_costs:run()`, "ok")
	a.until(`veche_tenant:shards(idle) =:= 32`)
	empty := a.number(`erlang:memory(total)`)
	costs := map[string]int{"add": a.cost(`veche_costs:add(Count)`)}
	costs["bytes"] = max(1, (a.number(`erlang:memory(total)`)-empty)/keys)
	if keys > 100_000 { // a hand-over would be silent for longer than a test waits
		return costs
	}
	b.is(`veche_costs:run()`, "ok")
	awaitCandidates(2)
	costs["hand over"] = b.cost(`veche_costs:take_over(a@localhost, Count)`)
	b.is(`gen_server:stop(tree)`, "ok")
	awaitCandidates(0)
	costs["start"] = a.cost(`veche_costs:start(Count)`)
	return costs
}

// cost evaluates a function of veche_costs, which may take longer than one answer is waited for.
func (n *erlangShell) cost(call string) int {
	fmt.Fprintf(n.Input, "io:format(\"cost: ~w~n\", [%s]).\n", call)
	for range 10 {
		n.printed("a tenth")
	}
	ms, err := strconv.Atoi(n.printed("cost: "))
	must(n.t, err)
	return ms
}
