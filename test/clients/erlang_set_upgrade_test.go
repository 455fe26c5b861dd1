//go:build clients

package clients

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: a set rolls from the last release and back. No tenant runs twice, no key or state is lost, and no node's
// stop ends a singleton of another. Casts go in both directions. The old nodes have the old program too.
func TestErlang_SetRollsFromTheRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	oldProgram, err := releases.Last().Build(dir)
	must(t, err)
	today, old := compileProbe(t, erlangApp), compileProbe(t, dir+"/clients/erlang/veche")
	t.Run("old program", func(t *testing.T) { // it takes the lines lock and erase without a variable
		n := newErlangProject(t).node("a", today, fmt.Sprintf("{local, true}, {program, %q}", oldProgram))
		n.is(`veche_tenant:run(#{keys => fun() -> [1] end}), veche_tenant:count_all(1)`, "[1]")
		n.is(`{ok, Term} = veche:term({tenants, 1}), [veche:put(Term, k, v), veche:delete(Term, k), veche:get(k)]`,
			"[ok,ok,{ok,undefined}]")
		n.is(`sys:get_state(veche_logger), logger_std_h:filesync(default)`, "ok")
		if log := strings.Join(n.unread, "\n"); strings.Contains(log, "refused") {
			t.Errorf("the log is:\n%s", log)
		}
	})
	for name, test := range remoteCasts {
		t.Run("old master/"+name, func(t *testing.T) { test(startPair(t, old, today)) })
	}
	for kind, options := range map[string]string{
		"store": "", "nodes": "", "store with keys": "keys => fun() -> Keys end", "on demand": "on_demand => true",
	} {
		t.Run(kind, func(t *testing.T) {
			d := setDeploy{newSetNodes(t, today, listedNodes(t)), options, map[string]*erlangShell{}}
			if kind != "nodes" {
				d.place = startStore(t).erlangSetting()
			}
			d.roll(version{old, oldProgram}, version{today, testenv.Veche(t)})
		})
	}
}

// A version is a compiled package and its program.
type version struct{ ebin, program string }

type setDeploy struct {
	setNodes
	options string
	nodes   map[string]*erlangShell
}

func (d setDeploy) roll(old, today version) {
	d.replace(old, "a", "b", "c")
	d.nodes["a"].is(`[veche:add_keys(tenants, [0 | Keys]), veche:remove_keys(tenants, [0])]`, "[ok,ok]")
	count := 0
	countAt := func(name string) {
		count++
		d.nodes[name].is(`veche_tenant:count_all(100)`, fmt.Sprint([]int{count}))
		d.castFromAll()
	}
	countAt("a")
	for _, v := range []version{today, old} {
		for _, name := range []string{"a", "b", "c"} {
			d.replace(v, name)
			countAt(name)
		}
		d.nodes["b"].until(`veche:keys(tenants) =:= {ok, Keys}`)
	}
	d.mustNeverOverlap()
}

// castFromAll waits until the shards rest, since an old sender may lose a cast at a move.
func (d setDeploy) castFromAll() {
	d.nodes["a"].until(`lists:sort([N || {ok, N} <- erpc:multicall([node() | nodes()], veche_tenant, shards, [tenants])])
		=:= [10, 11, 11]`)
	for _, n := range d.nodes {
		n.is(`veche_tenant:cast_all(100)`, "ok")
	}
}

// replace stops some nodes if they run, and starts them with a version.
func (d setDeploy) replace(v version, names ...string) {
	for _, name := range names {
		if n := d.nodes[name]; n != nil {
			n.is(`is_process_alive(Own) andalso veche_tenant:stop()`, "ok")
			n.stop()
		}
		d.nodes[name] = d.node(name, v.ebin, fmt.Sprintf("%s, {ttl, 10000}, {program, %q}", d.place, v.program))
	}
	for _, name := range names {
		n := d.nodes[name]
		for other := range maps.Values(d.nodes) {
			n.is("net_adm:ping("+other.name+")", "pong")
		}
		n.until(`veche:ready() =:= ok`)
		n.is(`veche_probe:lead(node()), {ok, Own} = veche:await(node(), infinity), ok`, "ok")
		n.is(`Keys = lists:seq(1, 100), veche_tenant:run(#{`+d.options+`})`, "ok")
	}
}

// mustNeverOverlap checks that each tenant has stopped before its next start.
func (e setNodes) mustNeverOverlap() {
	running := map[string]string{}
	for _, note := range e.journal() {
		what, node, key := note[0], note[1], note[2]
		if what == "stop" {
			delete(running, key)
		} else if running[key] != "" {
			e.t.Errorf("%s has started the tenant %s beside %s", node, key, running[key])
		} else {
			running[key] = node
		}
	}
}
