//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// Goal: a set on one node behaves as the README says. Method: play the scenes of the modules veche_*_scenes.
func TestErlang_SetScenes(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for module, scenes := range map[string]string{
		"veche_set_scenes":     "pool table again broken idle unknown once names forms",
		"veche_closing_scenes": "neighbors goodbyes late plain slow_save nested loss thaw singles",
		"veche_key_scenes":     "casts crossing dropped overloaded vacant stuck moving",
		"veche_cast_scenes":    "between late_down quick_exit heirs kinds plain_loop late_sender",
	} {
		for scene := range strings.FieldsSeq(scenes) {
			t.Run(scene, func(t *testing.T) {
				n := newErlangProject(t).node("a", ebin, "{local, true}")
				n.is(fmt.Sprintf("veche_set_scenes:play(%s, %s)", module, scene), "ok")
			})
		}
	}
}

// Goal: sets on several nodes behave as the README says, with a service and with a store.
func TestErlang_Sets(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for kind, start := range map[string]func(*testing.T) service{
		"service": func(t *testing.T) service { return startService(t) }, "store": startStore,
	} {
		for name, test := range map[string]func(setNodes){
			"hand-over": setNodes.handOver, "balance": setNodes.balance, "crash": setNodes.crash,
			"thaw": setNodes.thaw, "unconnected": setNodes.unconnected, "too large": setNodes.tooLarge,
			"unreadable": setNodes.unreadable, "sick": setNodes.sick, "all sick": setNodes.allSick,
			"calls in a stop": setNodes.callsInAStop, "readiness": setNodes.readiness,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) { test(newSetNodes(t, ebin, start(t).erlangSetting())) })
		}
	}
}

type setNodes struct{ erlangNodes }

func newSetNodes(t *testing.T, ebin, setting string) setNodes {
	return setNodes{erlangNodes{newErlangProject(t), ebin, setting}}
}

// run starts a node with the set of module veche_tenant, and with a TTL that no stall exceeds.
func (e setNodes) run(name, options string, peers ...*erlangShell) *erlangShell {
	n := e.node(name, e.ebin, e.place+", {ttl, 10000}")
	for _, peer := range peers {
		n.is("net_adm:ping("+peer.name+")", "pong")
	}
	n.is(`logger:set_application_level(veche, info), veche_tenant:run(#{`+options+`})`, "ok")
	return n
}

// journal returns the starts and stops of the tenants, each as its kind, its node and its key.
func (e setNodes) journal() (notes [][]string) {
	text, err := os.ReadFile(filepath.Join(e.dir, "journal"))
	must(e.t, err)
	for line := range strings.Lines(string(text)) {
		notes = append(notes, strings.Fields(line))
	}
	return notes
}

// handOver has a node that starts later take its share, and then all, with the state that terminate/2 has saved.
// A node without the set calls them, and adds one.
func (e setNodes) handOver() {
	a := e.run("a", "")
	a.is(`ok = veche:add_keys(tenants, lists:seq(1, 100)), veche_tenant:count_all(100)`, "[1]")
	b := e.run("b", "", a)
	b.until(`veche_tenant:shards(tenants) =:= 16`)
	b.is(`veche_tenant:count_all(100)`, "[2]")
	b.is(`lists:usort([gen_server:call({via, veche, {tenants, K}}, count) || K <- lists:seq(1, 100)])`, "[3]")
	a.is(`veche_tenant:stop()`, "ok")
	c := e.node("c", e.ebin, e.place)
	c.is(`pong = net_adm:ping(b@localhost), veche_tenant:count_all(100)`, "[4]")
	c.is(`{veche:add_keys(tenants, [101]), veche:call({tenants, 101}, count, 60000)}`, "{ok,1}")
}

// balance has two sets spread evenly, each by itself.
func (e setNodes) balance() {
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c"} {
		n := e.run(name, "", nodes...)
		n.is(`Other = veche:child_spec(#{set => other, child => fun(K) -> K end}),
			element(1, supervisor:start_child(tree, Other))`, "ok")
		nodes = append(nodes, n)
	}
	for _, n := range []*erlangShell{nodes[2], nodes[1], nodes[0]} {
		n.until(`[veche_tenant:shards(Set) div 2 || Set <- [tenants, other]] =:= [5, 5]`)
	}
}

// crash adds a child that never starts, and a key for which the function fails, and kills a third one.
func (e setNodes) crash() {
	a := e.run("a", "crash_pause => 10")
	a.is(`ok = veche:add_keys(tenants, [sound, broken, unspecified, killed]),
		{ok, Sound} = veche:await({tenants, sound}, 60000), {ok, Killed} = veche:await({tenants, killed}, 60000),
		exit(Killed, kill)`, "true")
	a.printed("the child of {tenants,unspecified} has exited")
	for range 5 {
		a.printed("the child of {tenants,broken} has exited")
	}
	a.until(`veche_tenant:running() =:= [killed, sound]`)
	a.is(`{is_process_alive(Sound), is_process_alive(Killed)}`, "{true,false}")
}

// thaw wakes a frozen node after the successors have started. Nothing may run terminate/2 there: no child of the set,
// no other singleton, and no worker below either.
func (e setNodes) thaw() {
	const start = `Wrap = fun(K) when K rem 2 =:= 0 -> veche_tenant:spec(K);
			(K) -> veche_trees:supervisor([veche_tenant:spec(K)]) end,
		ok = veche_tenant:run(#{child => Wrap, keys => fun() -> lists:seq(1, 100) end, spread => false}),
		[{ok, _} = supervisor:start_child(tree, veche:child_spec({job, K}, Wrap(K))) || K <- lists:seq(101, 120)], ok`
	a := e.node("a", e.ebin, e.place+", {ttl, 6000}")
	a.is(start, "ok")
	a.until(`length(veche_tenant:running()) =:= 120`)
	b := e.node("b", e.ebin, e.place+", {ttl, 6000}")
	b.is(start, "ok")
	must(e.t, a.Survey())
	must(e.t, a.Freeze())
	b.until(`length(veche_tenant:running()) =:= 120`)
	a.SignalAll(syscall.SIGCONT)
	a.printed("may have run beside the next master's")
	a.until(`not lists:member({veche_tenant, init, 1}, [proc_lib:translate_initial_call(P) || P <- processes()])`)
	for _, note := range e.journal() {
		if note[0] == "stop" {
			e.t.Errorf("%s has run terminate/2 for %s", note[1], note[2])
		}
	}
}

// unconnected has nodes that are not connected run just the keys of their function. A change does not wait for long.
func (e setNodes) unconnected() {
	const keys = "keys => fun() -> lists:seq(1, 100) end"
	a, b := e.run("a", keys), e.run("b", keys)
	for _, n := range []*erlangShell{b, a} {
		n.until(`veche_tenant:shards(tenants) =:= 16`)
	}
	a.until(`case veche:add_keys(tenants, lists:seq(1, 100), infinity) of
		{error, {not_connected, <<"b@localhost">>}} -> true end`)
	const summary = "the set tenants has 100 keys, and this node is the master of "
	a.printed(summary + a.eval(`length([K || K <- lists:seq(1, 100), element(1, veche:term({tenants, K})) =:= ok])`))
	a.unread = nil
	b.is(`veche_tenant:stop()`, "ok")
	a.printed(summary + "100")
}

// unreadable has a node start whose function keys fails. It takes no shard until that works.
func (e setNodes) unreadable() {
	a := e.run("a", "keys => fun() -> lists:seq(1, 100) end")
	a.is(`veche_tenant:count_all(100)`, "[1]")
	b := e.run("b", "keys => fun() -> persistent_term:get(table) end", a)
	b.printed("the keys of tenants cannot be read")
	b.is(`{maps:get(elections, veche:status()), veche_tenant:count_all(100)}`, "{[],[2]}")
	b.is(`persistent_term:put(table, lists:seq(1, 100))`, "ok")
	b.until(`veche_tenant:shards(tenants) =:= 16`)
}

// fallible is the option keys for 100 keys, which fails after so many reads as the persistent term reads says.
const fallible = `keys => fun() -> Left = persistent_term:get(reads, 1000), true = Left > 0,
	persistent_term:put(reads, Left - 1), lists:seq(1, 100) end`

// sick has the function keys work just once on a new node. That node gives back the shards that it cannot start, and
// gets its share after a good read.
func (e setNodes) sick() {
	a := e.run("a", fallible)
	a.is(`veche_tenant:count_all(100)`, "[1]")
	b := e.node("b", e.ebin, e.place+", {ttl, 10000}")
	b.is(`pong = net_adm:ping(a@localhost), persistent_term:put(reads, 1), veche_tenant:run(#{`+fallible+`})`, "ok")
	b.printed("the keys of tenants cannot be read")
	b.until(`maps:get(elections, veche:status()) =:= []`)
	a.until(`length(veche_tenant:running()) =:= 100`)
	b.is(`persistent_term:erase(reads)`, "true")
	b.until(`veche_tenant:shards(tenants) =:= 16`)
	b.is(`veche_tenant:count_all(100)`, "[2]")
}

// allSick has the function keys fail on both nodes, of which one stops. The other keeps its own tenants meanwhile.
func (e setNodes) allSick() {
	a := e.run("a", fallible)
	b := e.run("b", fallible, a)
	b.until(`veche_tenant:shards(tenants) =:= 16`)
	a.is(`veche_tenant:count_all(100)`, "[1]")
	a.is(`Own = [veche:whereis_name({tenants, K}) || K <- veche_tenant:running()], persistent_term:put(reads, 0)`, "ok")
	b.is(`veche_tenant:stop()`, "ok")
	a.until(`length(maps:get(elections, veche:status())) =:= 16`)
	a.is(`persistent_term:erase(reads), veche_tenant:count_all(100)`, "[2]")
	a.is(`Own =/= [] andalso lists:all(fun erlang:is_process_alive/1, Own)`, "true")
}

// readiness has the function keys fail in a first deploy, then on a new node, and then on one that was ready. Only the
// new node is not ready, unless it stands by.
func (e setNodes) readiness() {
	const keys = "keys => fun() -> persistent_term:get(table) end"
	a := e.run("a", keys)
	a.printed("the keys of tenants cannot be read")
	a.until(`veche:ready() =:= ok`)
	a.is(`persistent_term:put(table, [1]), veche_tenant:count_all(1)`, "[1]")

	b := e.run("b", keys)
	b.until(`veche:ready(1000) =:= {error, <<"the function keys of the set tenants has not returned a list yet">>}`)
	b.is(`veche_tenant:stop(), veche:ready(60000)`, "ok")
	b.is(`veche_tenant:run(#{`+keys+`}), timer:apply_after(500, persistent_term, put, [table, [1]]),
		{veche:ready(60000), persistent_term:get(table)}`, "{ok,[1]}")

	b.is(`persistent_term:erase(table), veche_tenant:stop(), veche_tenant:run(#{`+keys+`}), veche:ready(60000)`, "ok")
	e.run("c", keys+", standby => true").is(`veche:ready(60000)`, "ok")
}

// callsInAStop has two nodes stop together, while a tenant of each is in a request. That calls a neighbor of the other
// one, and then a tenant whose shard has no node to go to. The first call is served, and all save.
func (e setNodes) callsInAStop() {
	const keys = "keys => fun() -> lists:seq(1, 200) end"
	a := e.run("a", keys)
	b := e.run("b", keys, a)
	b.until(`veche_tenant:shards(tenants) =:= 16`)
	a.is(`veche_tenant:count_all(200)`, "[1]")
	for _, n := range []*erlangShell{a, b} {
		n.is(`{ok, Running} = veche:running(tenants), Shell = self(),
			Shards = fun(Node) -> [Ks || N <- veche_place:indexes(),
				[_, _ | _] = Ks <- [[K || {K, At} <- Running, At =:= Node, veche_place:index(K) =:= N]]] end,
			{[[Caller | _] | _], [[_, Callee | _], [Gone | _] | _]} = {Shards(node()), Shards(hd(nodes()))},
			Call = fun(Key) -> veche:call({tenants, Key}, count, infinity) end,
			Request = fun() -> Shell ! {busy, self()}, receive go -> Shell ! {served, Call(Callee)}, Call(Gone) end end,
			ok = veche:cast({tenants, Caller}, Request), receive {busy, Busy} -> length(Running) end`, "200")
	}
	for _, n := range []*erlangShell{a, b} {
		n.is(`Stopper = spawn(fun veche_tenant:stop/0), ok`, "ok")
	}
	for _, n := range []*erlangShell{a, b} {
		n.until(`length(maps:get(elections, veche:status())) =:= 1`)
	}
	for _, n := range []*erlangShell{a, b} {
		n.is(`Busy ! go, receive {served, Count} -> Count end`, "2")
	}
	for _, n := range []*erlangShell{a, b} {
		n.until(`not is_process_alive(Stopper)`)
	}
	a.is(`veche_tenant:run(#{`+keys+`}), veche_tenant:count_all(200)`, "[2,3]")
}

// tooLarge has more keys than its TTL carries. Their children are not to be started, which is cheap.
func (e setNodes) tooLarge() {
	a := e.run("a", `keys => fun() -> lists:seq(1, 60000) end,
		child => fun(K) -> #{id => K, start => {erlang, hd, [[ignore]]}} end`)
	a.printed("the set tenants has 60000 keys, and a node that loses its terms may not halt that many")
}

// Goal: a put of a shard's list whose answer was lost cannot undo a later change. Method: the network holds that put
// back until a further key has been added. Then the set starts anew from the stored list.
func TestErlang_SetOutlastsALatePut(t *testing.T) {
	t.Parallel()
	db := pgserver.For(t)
	link := pgserver.LinkTo(t, db.Addr())
	s := service{program: testenv.Veche(t), endpoint: link.URL(), sql: db.SQL}
	a := newSetNodes(t, compileProbe(t, erlangApp), s.erlangSetting()).run("a", "")
	a.is(`[One, Other | _] = [K || K <- lists:seq(1, 1000), veche_place:index(K) =:= 1], ok`, "ok")
	a.until(`veche:keys(tenants) =:= {ok, []}`)
	trap := link.Catch("select 'value'")
	a.is(`{veche:add_keys(tenants, [One], infinity), veche:add_keys(tenants, [Other], infinity)}`, "{ok,ok}")
	if !link.Deliver(trap) {
		t.Fatal("no put was held back")
	}
	a.is(`veche_tenant:stop(), veche_tenant:run(#{})`, "ok")
	a.until(`element(1, veche:keys(tenants)) =:= ok`)
	a.is(`veche:keys(tenants) =:= {ok, [One, Other]}`, "true")
}

// Goal: with the README's statements, a late load or save of an earlier master changes nothing. Method: play both
// masters, with the tokens of two terms.
func TestErlang_ReadmeFencesSaves(t *testing.T) {
	t.Parallel()
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), "{local, true}")
	n.is(`veche_tenant:run(#{on_demand => true})`, "ok")
	const token = `{ok, _} = veche:await({tenants, 7}, 60000), veche:token(element(2, veche:term({tenants, 7})))`
	old := n.number(token)
	next := n.number(`ok = veche:end_term({tenants, 7}), ` + token)
	statements := strings.SplitAfter(testenv.CodeBlocks(t, erlangApp+"/../README.md#saving-state", "sql", 1)[0], ";")
	got, err := pgserver.For(t).SQL(fmt.Sprintf(`
		create table tenants (id int, state text, token bigint NOT NULL DEFAULT 0);
		insert into tenants values (7, 'first');
		prepare load(int, bigint) as %s
		prepare save(int, bigint, text) as %s
		execute load(7, %[3]d); execute save(7, %[3]d, 'second');
		execute load(7, %[4]d); execute save(7, %[4]d, 'third');
		execute load(7, %[3]d); execute save(7, %[3]d, 'late');
		execute load(7, %[4]d);`, statements[0], statements[1], old, next))
	if must(t, err); strings.Join(strings.Fields(got), " ") != "first second third" {
		t.Errorf("the loads have returned %q", got)
	}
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
		ok = veche:add_keys(tenants, [3]), {veche:members(other), veche:await({tenants, 3}, 100)}`,
		"{{ok,[]},{error,timeout}}")
	n.is(`sys:get_state(veche_logger), logger_std_h:filesync(default)`, "ok")
	if log := strings.Join(n.unread, "\n"); strings.Contains(log, "invoice") || strings.Contains(log, "tenants.shard") ||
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

// Goal: a set refuses to start with a witness unless it has the function keys.
func TestErlang_SetNeedsKeysWithAWitness(t *testing.T) {
	t.Parallel()
	program := writeScript(t, `read -r _; echo hello 1 3600000 100; cat >/dev/null`)
	settings := fmt.Sprintf(`{witness, "kubernetes:app"}, {program, %q}`, program)
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), settings)
	n.is(`#{start := {M, F, A}} = veche:child_spec(#{set => s, child => fun(K) -> K end}),
		element(2, element(2, apply(M, F, A)))`, "keys")
}
