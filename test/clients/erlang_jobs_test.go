//go:build clients

package clients

import (
	"fmt"
	"os/exec"
	"regexp"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// Goal: jobs and locks behave with real stewards as the README says. Method: each case has nodes of its own.
func TestErlang_Jobs(t *testing.T) {
	t.Parallel()
	ebin, place := compileProbe(t, erlangApp), startService(t).erlangSetting()
	for name, test := range map[string]func(erlangNodes){
		"giving way": erlangNodes.giveWay, "once": erlangNodes.runOnce, "locks": erlangNodes.lock,
		"other nodes": erlangNodes.fenceRemoteWork, "terminal": erlangNodes.logToATerminal, "dirty NIF": erlangNodes.announceTheHalt,
	} {
		t.Run(name, func(t *testing.T) { test(erlangNodes{newErlangProject(t), ebin, place}) })
	}
}

type erlangNodes struct {
	*erlangProject
	ebin, place string
}

// erlangSetting returns the setting that leads to the service or store.
func (s service) erlangSetting() string {
	if s.isStore() {
		return fmt.Sprintf("{store, %q}", s.endpoint)
	}
	return fmt.Sprintf("{endpoints, %q}", s.endpoint)
}

// start returns a node on which Job(Fun) is a child specification.
func (e erlangNodes) start(name string, ttlMs int) *erlangShell {
	n := e.node(name, e.ebin, fmt.Sprintf(`%s, {ttl, %d}, {args, ["--kill-overdue"]}`, e.place, ttlMs))
	n.is(`Job = fun(Fun) -> #{id => job, start => {veche_trees, worker, [{self(), job}, Fun]}, shutdown => 600000} end, ok`, "ok")
	return n
}

// giveWay has a child save its state later than any promise could have lasted.
func (e erlangNodes) giveWay() {
	a, b := e.start("a", 10000), e.start("b", 10000)
	a.is(`Save = fun() -> {ok, T} = veche:term(deploy), receive {'EXIT', _, shutdown} -> timer:sleep(10000) end,
			io:format("saved: ~w~n", [veche:put(T, state, saved)]) end,
		veche_trees:start_child(#{name => deploy, child => Job(Save), priority => 1}),
		element(1, veche:await(deploy, infinity))`, "ok")
	b.is(`veche_probe:lead(deploy, #{priority => 2}), element(1, veche:await(deploy, infinity))`, "ok")
	a.printed("saved: ok")
}

func (e erlangNodes) runOnce() {
	a, b := e.start("a", 300000), e.start("b", 300000)
	const start = `{ok, C} = veche_trees:start_child(#{name => {mailing, 7},
		child => Job(fun() -> receive go -> ok end end), once => true}), monitor(process, C), `
	a.is(start+`Worker = receive {started, job, Pid} -> Pid end, ok`, "ok")
	b.is(start+`ok`, "ok")
	a.until(`length(element(2, veche:members({mailing, 7}))) =:= 2`)
	a.is(`Worker ! go`, "go")
	for _, n := range []*erlangShell{a, b} {
		n.is(`receive {started, job, _} -> again; {'DOWN', _, _, C, Why} -> Why end`, "normal")
	}
}

func (e erlangNodes) lock() {
	a, b := e.start("a", 300000), e.start("b", 300000)
	const attempts = `lists:usort([veche:Lock(invoice, fun() -> got end, 0) || _ <- lists:seq(1, 10), Lock <- [trans, with_lock]])`
	a.is(attempts, "[{ok,got}]")
	a.is(`Shell = self(), Holder = spawn(fun() -> veche:trans(invoice, fun() -> Shell ! held, veche_trees:stubborn() end, 0) end),
		receive held -> register(holder, Holder) end`, "true")
	b.is(attempts, "[{error,busy},{error,timeout}]")
	b.is(`erpc:call(a@localhost, veche, resign, [invoice]),
		veche:trans(invoice, fun() -> erpc:call(a@localhost, erlang, whereis, [holder]) end, infinity)`, "{ok,undefined}")
}

// leadMany has more terms than each promise serves. All begin, outlast the TTL, and can be given up.
func (e erlangNodes) leadMany() {
	n := e.start("a", 10000)
	n.is(`Names = [{many, I} || I <- lists:seq(1, 200)],
		Idle = #{id => job, start => {gen_event, start_link, []}},
		length(Terms = [begin {ok, _} = veche_trees:start_child(N, Idle), {ok, _} = veche:await(N, infinity),
			{ok, T} = veche:term(N), T end || N <- Names])`, "200")
	n.is(`timer:sleep(10000), lists:all(fun veche:valid/1, Terms)`, "true")
	n.is(`{lists:usort([veche_trees:stop_child(N) || N <- Names]), lists:any(fun veche:valid/1, Terms)}`,
		"{[ok],false}")
}

// fenceRemoteWork holds a call of the page's module back until the next master has written.
func (e erlangNodes) fenceRemoteWork() {
	ledger := testenv.CodeBlocks(e.t, erlangApp+"/../README.md#work-on-other-nodes", "erlang", 1)[0]
	e.write(map[string]string{"ledger.erl": ledger})
	runIn(e.t, e.dir, e.env, "erlc", "-Werror", "-o", e.ebin, "ledger.erl")
	a, b := e.start("a", 300000), e.start("b", 300000)
	b.is(`register(test, self()), ets:new(ledger, [named_table, public])`, "ledger")
	a.is(`Late = fun(Token) -> test ! {late, self()}, receive go -> test ! {wrote, ledger:write(Token, 2)} end end,
		Work = fun(T) -> ok = ledger:store(b@localhost, T, 1), erpc:call(b@localhost, erlang, apply, [Late, [veche:token(T)]]) end,
		is_pid(spawn(veche, with_lock, [books, Work, infinity]))`, "true")
	b.is(`is_pid(Remote = receive {late, Pid} -> Pid end)`, "true")
	a.is(`veche:end_term(books), veche:with_lock(books, fun(T) -> ledger:store(b@localhost, T, 3) end, infinity)`, "{ok,ok}")
	b.is(`Remote ! go, receive {wrote, Result} -> {Result, ets:lookup_element(ledger, balance, 3)} end`, "{{error,deposed},3}")
}

// logToATerminal runs a voter in a shell, from a refused setting to the application's stop.
func (e erlangNodes) logToATerminal() {
	const onTerminal = `import os, pty, sys; os.dup2(os.pipe()[0], 0); sys.exit(pty.spawn(sys.argv[1:]) != 0)`
	out := runIn(e.t, e.dir, append(e.env, "TERM=xterm"), python, "-c", onTerminal, "erl", "+sbwt", "none", "-pa", e.ebin, "-eval", fmt.Sprintf(`
		application:load(veche), logger:set_application_level(veche, info),
		application:set_env([{veche, [{peers, "a=%s"}, {name, a}, {data_dir, "a.veche"}, {ttl, nonsense}]}]),
		{error, {{fatal, _}, _}} = application:start(veche),
		application:set_env(veche, ttl, 300000), ok = application:start(veche),
		veche_probe:lead(job), {ok, _} = veche:await(job, infinity),
		ok = application:stop(veche), logger_std_h:filesync(default), init:stop()`, testenv.FreeAddr(e.t)))
	for pattern, want := range map[string]int{
		`[^\r\n]\n[^\r]`: 0, `level=[A-Z]`: 0, `is the master of|elected .*election=`: 1, `has ended after|term ended`: 1, `veche: left`: 1,
	} {
		if got := len(regexp.MustCompile(pattern).FindAllString(out, -1)); got != want {
			e.t.Errorf("%s occurs %d times, not %d, in:\n%s", pattern, got, want, out)
		}
	}
}

// announceTheHalt ends a job inside a write that never returns. The long grace is the time for the message.
// The log must be idle first. Its output and its loading of code are dirty calls too, whose end would pass for that of the write.
func (e erlangNodes) announceTheHalt() {
	runIn(e.t, e.dir, e.env, "mkfifo", "pipe")
	cmd := exec.Command("erl", "-noinput", "+sbwt", "none", "-pa", e.ebin, "-eval", `
		application:set_env([{veche, [{local, true}, {ttl, 20000}, {args, ["--kill-overdue"]}]}]), ok = application:start(veche),
		logger:warning("loading the formatter: ~p", [now]), {ok, Reader} = file:open("pipe", [raw, read, write]),
		spawn(veche, trans, [job, fun() -> file:write_file("pipe", <<0:(8 bsl 22)>>, [raw]) end, infinity]),
		{ok, _} = file:read(Reader, 1), sys:get_state(veche_logger, infinity), sys:get_state(logger_std_h_default, infinity),
		veche:resign(job), timer:sleep(infinity), file:close(Reader)`)
	cmd.Dir, cmd.Env = e.dir, e.env
	node := child.Start(e.t, cmd)
	node.Out.Await("--kill-overdue halts this node")
	node.MustExit(75)
}
