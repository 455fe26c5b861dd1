//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"
)

// Goal: sets behave with real stewards as the README says, with a service and with a store.
func TestErlang_Sets(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for kind, start := range map[string]func(*testing.T) service{
		"service": func(t *testing.T) service { return startService(t) }, "store": startStore,
	} {
		for name, test := range map[string]func(setNodes){
			"hand-over": setNodes.handOver, "removal": setNodes.removal, "loss": setNodes.loseValues, "crash": setNodes.crash,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				s := start(t)
				test(setNodes{erlangNodes{newErlangProject(t), ebin, s.erlangSetting()}, s})
			})
		}
	}
}

type setNodes struct {
	erlangNodes
	service service
}

// run starts a node with the set of module veche_tenant, and with a TTL that no stall exceeds.
func (e setNodes) run(name, options string) *erlangShell {
	n := e.node(name, e.ebin, e.place+", {ttl, 10000}")
	n.is(`register(watcher, self()), veche_tenant:run(#{`+options+`})`, "ok")
	return n
}

// handOver has a node that starts later take its share, and then all, with the state that terminate/2 has saved.
func (e setNodes) handOver() {
	const countAll = `lists:usort([veche:call({tenants, K}, count, 60000) || K <- lists:seq(1, 6)])`
	a := e.run("a", "")
	a.is(`veche:add_keys(tenants, lists:seq(1, 6))`, "ok")
	a.is(countAll, "[1]")
	b := e.run("b", "")
	b.until(`length(veche_tenant:running()) =:= 3`)
	b.is(`pong = net_adm:ping(a@localhost), `+countAll, "[2]")
	b.is(`lists:usort([gen_server:call({via, veche, {tenants, K}}, count) || K <- lists:seq(1, 6)])`, "[3]")
	a.is(`veche_tenant:stop(), veche:add_keys(tenants, [7])`, "{error,not_started}")
	b.is(countAll, "[4]")
}

// removal has the master of a removed key hand it to a node whose set has not heard of the removal.
func (e setNodes) removal() {
	a := e.run("a", "spread => false")
	a.is(`ok = veche:add_keys(tenants, [acme]), element(1, veche:await({tenants, acme}, 60000))`, "ok")
	b := e.run("b", "spread => false")
	a.until(`length(element(2, veche:members({tenants, acme}))) =:= 2`)
	b.is(`[{_, Set, _, _} | _] = supervisor:which_children(tree), sys:suspend(Set)`, "ok")
	a.is(`veche:remove_keys(tenants, [acme])`, "ok")
	b.until(`element(1, veche:term({tenants, acme})) =:= ok`)
	b.is(`sys:resume(Set)`, "ok")
	b.until(`veche:members({tenants, acme}) =:= {ok, []}`)
	b.is(`{veche:keys(tenants), receive {started, K} -> K after 0 -> none end}`, "{{ok,[]},none}")
}

// loseValues deletes the shelves, first beside a survivor, and then without one.
func (e setNodes) loseValues() {
	const first = "keys => fun() -> [1, 2] end, spread => false"
	lose := func() {
		flag := map[bool]string{false: "--endpoints=", true: "--store="}[e.service.isStore()]
		runIn(e.t, e.dir, nil, e.service.program, "del", "tenants.keys.", "--prefix", flag+e.service.endpoint)
	}
	a := e.run("a", first)
	a.until(`veche_tenant:running() =:= [1, 2]`)
	a.is(`ok = veche:remove_keys(tenants, [2]), veche:add_keys(tenants, [3])`, "ok")
	a.until(`veche_tenant:running() =:= [1, 3]`)
	a.is(`Before = veche:await({tenants, 1}, 0), ok`, "ok")
	lose()
	b := e.run("b", first)
	b.until(`veche:keys(tenants) =:= {ok, [1, 3]} andalso veche:get("tenants.keys.0") =/= {ok, undefined}`)
	a.is(`veche:await({tenants, 1}, 0) =:= Before`, "true")
	b.is(`receive {started, K} -> K after 0 -> none end`, "none")

	b.is(`veche_tenant:stop()`, "ok")
	a.is(`veche_tenant:stop()`, "ok")
	lose()
	b.is(`veche_tenant:run(#{`+first+`})`, "ok")
	b.until(`veche_tenant:running() =:= [1, 2]`)
}

// crash adds a child that never starts, and a key for which the function fails, and kills a third one.
func (e setNodes) crash() {
	a := e.run("a", "crash_pause => 10")
	a.is(`ok = veche:add_keys(tenants, [sound, broken, unspecified, killed]),
		{ok, Sound} = veche:await({tenants, sound}, 60000), {ok, Killed} = veche:await({tenants, killed}, 60000),
		exit(Killed, kill)`, "true")
	a.printed("{tenants,unspecified} cannot be read, made or stored")
	for range 5 {
		a.printed("the child of {tenants,broken} has exited")
	}
	a.until(`veche_tenant:running() =:= [killed, sound]`)
	a.is(`{is_process_alive(Sound), is_process_alive(Killed)}`, "{true,false}")
}

// Goal: in local mode a test can start without keys, stand by, and be found from a lock. Locks and sets log no terms.
func TestErlang_InTests(t *testing.T) {
	t.Parallel()
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), "{local, true}", "-kernel logger_level debug")
	n.is(`veche_probe:lead(job), veche_tenant:run(#{keys => fun() -> [1] end})`, "ok")
	n.is(`ok = veche:add_keys(tenants, [2]), [veche:call({tenants, K}, count, 60000) || K <- [1, 2]]`, "[1,1]")
	n.is(`Test = self(), veche:with_lock(invoice, fun(T) -> {veche:put(T, k, v), get('$callers')} end, 60000)
		=:= {ok, {ok, [Test]}} andalso veche:get(k) =:= {ok, <<"v">>}`, "true")
	n.printed("the set tenants has 2 keys, and this node is the master of 2")
	n.is(`{veche:reset(), veche:get(k), veche:call({tenants, 1}, count, 60000), veche:keys(tenants)}`,
		"{ok,{ok,undefined},1,{ok,[1]}}")
	n.is(`element(1, veche:await(job, 60000))`, "ok")

	n.is(`veche_tenant:stop(), application:set_env(veche, standby, true), veche_probe:lead(other), veche_tenant:run(#{}),
		ok = veche:add_keys(tenants, [3]), [veche:members(E) || E <- [other, {tenants, 3}]]`, "[{ok,[]},{ok,[]}]")
	n.is(`sys:get_state(veche_logger), logger_std_h:filesync(default)`, "ok")
	if log := strings.Join(n.unread, "\n"); strings.Contains(log, "invoice") || strings.Contains(log, "{tenants,1}") ||
		!strings.Contains(log, "is the master of job") {
		t.Errorf("the log is:\n%s", log)
	}
}

// Goal: with a store, a call from a node that is not connected to the master's says so.
func TestErlang_CallNamesAMissingConnection(t *testing.T) {
	t.Parallel()
	e := erlangNodes{newErlangProject(t), compileProbe(t, erlangApp), startStore(t).erlangSetting()}
	a, b := e.start("a", 300000), e.start("b", 300000)
	a.is(`veche_probe:lead(job), veche:call(job, hello, infinity)`, "a@localhost")
	for name, want := range map[string]string{"job": `{not_connected, <<"a@localhost">>}`, "other": "no_master"} {
		b.until(fmt.Sprintf(`try veche:call(%s, hello, 2000) catch exit:{Why, _} -> Why =:= %s end`, name, want))
	}
	b.is(`net_adm:ping(a@localhost), veche:call(job, hello, infinity)`, "a@localhost")
}

// Goal: a set refuses to start with a witness unless it has first keys.
func TestErlang_SetNeedsFirstKeysWithAWitness(t *testing.T) {
	t.Parallel()
	program := writeScript(t, `read -r _; echo hello 1 3600000 100; cat >/dev/null`)
	settings := fmt.Sprintf(`{witness, "kubernetes:app"}, {program, %q}`, program)
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), settings)
	n.is(`#{start := {M, F, A}} = veche:child_spec(#{set => s, child => fun(K) -> K end}),
		element(2, element(2, apply(M, F, A)))`, "keys")
}
