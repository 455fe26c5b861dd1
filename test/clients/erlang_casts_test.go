//go:build clients

package clients

import "testing"

// remoteCasts are tests with the node of a master, and another one that casts to it.
var remoteCasts = map[string]func(master, sender *erlangShell){
	"slow link": castOverASlowLink, "closing shard": castToAClosingShard, "plain loop": castToAPlainLoop,
}

// Goal: a cast from another node is handled if it returns ok, and disturbs no child.
func TestErlang_RemoteCasts(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for name, test := range remoteCasts {
		t.Run(name, func(t *testing.T) { test(startPair(t, ebin, ebin)) })
	}
}

// startPair starts two connected nodes, each with its own build of the package. The first runs the tenants 1 to 200.
func startPair(t *testing.T, first, second string) (master, sender *erlangShell) {
	e := newSetNodes(t, first, startService(t).erlangSetting())
	master = e.run("a", "keys => fun() -> lists:seq(1, 200) end")
	sender = e.node("b", second, e.place+", {ttl, 10000}")
	sender.is(`pong = net_adm:ping(a@localhost), Shell = self(), veche_tenant:count_all(200)`, "[1]")
	return master, sender
}

// castOverASlowLink has a term end between the sender's question and its cast, for a key and for a plain singleton.
func castOverASlowLink(master, sender *erlangShell) {
	master.is(`element(1, veche_trees:start_child(job, veche_set_scenes:spec(job, fun(_, _) -> ok end)))`, "ok")
	for name, request := range map[string]string{"job": "fun erlang:node/0", "{tenants, 7}": "count"} {
		sender.is(`put(sender, veche_probe:hold_up_cast(`+name+`, fun(N) -> fun() -> Shell ! {handled, N} end end)),
			ok`, "ok")
		master.is(`veche:end_term(`+name+`)`, "ok")
		sender.is(`erlang:resume_process(get(sender)), veche_sweep:await([get(sender)]),
			veche:call(`+name+`, `+request+`, 60000), ok`, "ok")
		sender.is(`(fun() ->
			Take = fun Take(Tag) -> receive M when element(1, M) =:= Tag -> [M | Take(Tag)] after 0 -> [] end end,
			[_ | _] = Sent = Take(sent), Sent -- [{sent, N, ok} || {handled, N} <- Take(handled)] end)()`, "[]")
	}
}

// castToAClosingShard has a singleton cast to a tenant, while that one's shard waits for a request that is not over.
func castToAClosingShard(master, sender *erlangShell) {
	sender.is(`[Busy, Idle | _] = veche_set_scenes:keys_of(1),
		{ok, _} = veche_trees:start_child(job, veche_set_scenes:spec(job, fun(_, _) -> ok end)),
		{ok, Old} = veche:await({tenants, Idle}, 60000), {ok, _} = veche:await(job, 60000),
		ok = veche:cast({tenants, Busy}, fun() -> Shell ! busy, timer:sleep(infinity) end),
		receive busy -> ok end`, "ok")
	// The shard would close for only five seconds.
	master.is(`Shard = veche_place:shard(tenants, 1), ok = veche:resign(Shard),
		Settlers = fun() -> [P || P <- processes(),
			process_info(P, initial_call) =:= {initial_call, {veche_closing, settle, 2}}] end,
		veche_trees:until(fun() -> Settlers() =/= [] end),
		[erlang:suspend_process(P) || P <- Settlers()]`, "[true]")
	sender.is(`Cast = fun() -> veche:cast({tenants, Idle}, fun() -> Shell ! {handled, self()} end, 30000) end,
		{veche:call(job, Cast, 60000), receive {handled, By} -> By =:= Old end}`, "{ok,true}")
}

// castToAPlainLoop checks that a child which is no server gets nothing but the cast.
func castToAPlainLoop(master, sender *erlangShell) {
	sender.is(`register(sender, self())`, "true")
	master.is(`Loop = fun(Key) -> veche_cast_scenes:loop_spec(Key, {sender, b@localhost}) end,
		Set = veche:child_spec(#{set => loops, child => Loop, keys => fun() -> [1] end}),
		element(1, supervisor:start_child(tree, Set))`, "ok")
	sender.is(`{veche:cast({loops, 1}, hello, 60000), receive {got, Message} -> Message end}`,
		"{ok,{'$gen_cast',hello}}")
}
