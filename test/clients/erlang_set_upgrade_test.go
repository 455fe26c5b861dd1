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

// Goal: a set of 6506bfc4 is upgraded in a rolling deploy, in which an old node starts again, and goes back as
// CHANGELOG.md says. No tenant runs twice, and no key or state is lost. The old nodes have the old program too.
func TestErlang_SetRollsFromTheRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	oldProgram, err := releases.Last().Build(dir)
	must(t, err)
	today, old := compileProbe(t, erlangApp), compileProbe(t, dir+"/clients/erlang/veche")
	t.Run("old program", func(t *testing.T) { // it has no fenced delete, and the package uses no other
		n := newErlangProject(t).node("a", today, fmt.Sprintf("{local, true}, {program, %q}", oldProgram))
		n.is(`veche_tenant:run(#{keys => fun() -> [1] end}), veche_tenant:count_all(1)`, "[1]")
		n.is(`{ok, Term} = veche:term({tenants, 1}), ok = veche:put(Term, k, v),
			{error, {Why, _}} = veche:delete(Term, k), {Why, veche:get(k) =:= {ok, <<"v">>}}`, "{refused,true}")
	})
	for kind, options := range map[string]string{
		"store": "", "nodes": "", "store with keys": "keys => fun() -> Keys end",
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
	}
	countAt("a")
	for _, step := range []struct {
		name string
		to   version
	}{{"a", today}, {"b", today}, {"a", old}, {"a", today}, {"c", today}} {
		d.replace(step.to, step.name)
		countAt(step.name)
	}
	d.nodes["b"].until(`veche:keys(tenants) =:= {ok, Keys}`)
	d.nodes["b"].until(`length(maps:get(elections, veche:status())) =:= 32`)

	d.replace(old, "a")
	d.nodes["a"].printed("holds no keys of a set")
	d.replace(old, "b")
	d.replace(old, "c")
	convert := testenv.CodeBlocks(d.t, "../../CHANGELOG.md", "erlang", 1)[0]
	if d.options != "" {
		convert = strings.Replace(convert, "(Stored,", "([],", 1) + ", {ok, veche:add_keys(tenants, Keys)}"
	}
	d.nodes["a"].is(convert, "{ok,ok}")
	countAt("b")
	d.nodes["c"].until(`veche:keys(tenants) =:= {ok, Keys}`)
	d.mustNeverOverlap()
}

// replace stops some nodes if they run, and starts them with a version.
func (d setDeploy) replace(v version, names ...string) {
	for _, name := range names {
		if n := d.nodes[name]; n != nil {
			n.is(`veche_tenant:stop()`, "ok")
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
