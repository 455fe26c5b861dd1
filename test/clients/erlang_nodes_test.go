//go:build clients

package clients

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: a look-up is local and cheap, and nodes learn the names however late they come. Method: count the
// reductions of casts, and trace whom a look-up asks.
func TestErlang_ViaIsLocal(t *testing.T) {
	t.Parallel()
	startService(t).viaIsLocal(t)
}

func (s service) viaIsLocal(t *testing.T) {
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := fmt.Sprintf(`%s, {ttl, 300000}`, s.erlangSetting())
	a, b := p.node("a", ebin, settings), p.node("b", ebin, settings)
	names := []string{"job", `"text"`, "{shard, #{zone => 7}}"}
	for _, name := range names {
		a.is(`veche_probe:lead(`+name+`), element(1, veche:await(`+name+`, infinity))`, "ok")
	}
	b.is(`net_adm:ping(a@localhost), global:sync()`, "ok")
	a.is(`global:register_name(job, veche:whereis_name(job))`, "yes")
	for _, n := range []*erlangShell{a, b} {
		for _, name := range names {
			n.findsWithoutAsking(name, a)
			via, global := n.number(`veche_probe:cast_cost({via, veche, `+name+`})`), n.number(`veche_probe:cast_cost({global, job})`)
			if t.Logf("on %s, a cast to %s costs %d reductions, and one by global %d", n.name, name, via, global); via > 2*global {
				t.Fail()
			}
		}
	}

	// A hidden node learns the names after its first search. Then each node restarts its application.
	hidden := p.node("hidden", ebin, settings, "-hidden")
	hidden.is(`net_adm:ping(a@localhost)`, "pong")
	for _, n := range []*erlangShell{hidden, b, a} {
		hidden.findsWithoutAsking("job", a)
		n.is(`{application:stop(veche), application:start(veche)}`, "{ok,ok}")
		hidden.findsWithoutAsking("job", a)
		b.findsWithoutAsking("job", a)
	}

	// The name goes with its holder, and with the connection.
	a.is(`veche:unregister_name(job)`, "ok")
	b.until(`veche:whereis_name(job) =:= undefined`)
	b.findsWithoutAsking(`"text"`, a)
	b.is(`disconnect_node(a@localhost)`, "true")
	b.until(`veche:whereis_name("text") =:= undefined`)
}

// Goal: a frozen master is forgotten without being asked, and a call waits for its successor and reaches
// only that. Method: freeze the master's node, and let the successor enter only afterwards.
func TestErlang_FrozenMasterIsReplaced(t *testing.T) {
	t.Parallel()
	startService(t).frozenMaster(t)
}

func (s service) frozenMaster(t *testing.T) {
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := fmt.Sprintf(`%s, {ttl, 10000}`, s.erlangSetting())
	a, b, caller := p.node("a", ebin, settings), p.node("b", ebin, settings), p.node("caller", ebin, settings)
	a.is(`veche_probe:lead(job)`, "ok")
	caller.is(`[net_adm:ping(N) || N <- [a@localhost, b@localhost]]`, "[pong,pong]")
	caller.findsWithoutAsking("job", a)
	caller.is(`veche:call(job, first, infinity)`, a.name)

	must(t, a.First.Signal(syscall.SIGSTOP))
	a.awaitFrozen()
	caller.is(`veche_probe:call_through(job, second)`, "ok")
	caller.until(`veche_probe:look_up(job) =:= {undefined, [b@localhost]}`)
	b.is(`veche_probe:lead(job)`, "ok")
	if got := caller.printed("called second: "); got != b.name {
		t.Fatalf("the call returned %s", got)
	}
	b.printed("served second.")
	caller.findsWithoutAsking("job", b)

	must(t, a.First.Signal(syscall.SIGCONT))
	a.until(`case veche:members(job) of {ok, [_, {_, <<"a@localhost">>}]} -> true; _ -> false end`)
	caller.findsWithoutAsking("job", b)
	b.is(`veche:end_term(job), veche:call(job, third, infinity)`, a.name)
	a.printed("served third.")
	if lines := strings.Join(a.unread, "\n"); !strings.Contains(lines, "served first.") || strings.Contains(lines, "served second.") {
		t.Errorf("the old master has printed:\n%s", lines)
	}
}

// Goal: nodes of the last release and of today meet in one election, and find each other's child at the first
// attempt. Method: the master's term goes from one to the other, and back.
func TestErlang_MixedWithReleases(t *testing.T) {
	t.Parallel()
	today := compileProbe(t, erlangApp)
	dir, p := t.TempDir(), newErlangProject(t)
	must(t, releases.Last().Checkout(dir, "clients"))
	settings := fmt.Sprintf(`{endpoints, %q}, {ttl, 300000}`, startService(t).endpoint)
	master, next := p.node("old", compileProbe(t, dir+"/clients/erlang/veche"), settings), p.node("new", today, settings)
	next.is(`net_adm:ping(old@localhost), veche_probe:call_through("job", hello)`, "ok")
	master.is(`veche_probe:lead(<<"job"/utf8>>)`, "ok")
	if got := next.printed("called hello: "); got != master.name {
		t.Fatalf("the call returned %s", got)
	}
	next.is(`veche_probe:lead('job')`, "ok")
	for range 3 {
		next.until(`length(element(2, veche:members("job"))) =:= 2`)
		master.until(`is_pid(veche_registry:local(<<"job"/utf8>>))`)
		next.until(`gen_server:call({via, veche, "job"}, hello) =:= ` + master.name)
		master.is(`veche:resign("job")`, "ok")
		master, next = next, master
	}
}

// Goal: with crash_pause, a child that cannot start leaves the voters running. Method: three nodes with peers,
// whose supervisors tolerate no restart and take the node down, until each has had many terms.
func TestErlang_CrashPauseKeepsTheMajority(t *testing.T) {
	t.Parallel()
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := fmt.Sprintf(`{peers, "a=%s,b=%s,c=%s"}, {crash_pause, 50}, {ttl, 300000}`, testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t))
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c"} {
		n := p.node(name, ebin, settings+dataDir(name), "-kernel logger_level critical")
		n.is(`Starts = counters:new(1, []),
			Start = fun() -> counters:add(Starts, 1, 1), persistent_term:get(repaired), veche_probe:start_link() end,
			Job = veche:child_spec(job, #{id => job, start => {erlang, apply, [Start, []]}}),
			ok = application:load({application, demo, [{mod, {veche_tree_tests, [Job]}}]}),
			application:start(demo, permanent)`, "ok")
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.until(`counters:get(Starts, 1) >= 12`)
	}
	nodes[2].is(`persistent_term:put(repaired, true), veche:call(job, hello, infinity)`, "c@localhost")
	for _, n := range nodes {
		n.until(`maps:with([ready, mode], veche:status()) =:= #{ready => true, mode => peers}`)
	}
}

// Goal: the options reach a real steward. Method: a second node takes one election by its priority, and
// its share of the spread ones. The supervisors tolerate no restart.
func TestErlang_PriorityAndSpread(t *testing.T) {
	t.Parallel()
	startService(t).priorityAndSpread(t)
}

func (s service) priorityAndSpread(t *testing.T) {
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := fmt.Sprintf(`%s, {spread, true}, {ttl, 10000}`, s.erlangSetting())
	shards := `length([S || #{name := {shard, S}, state := master} <- maps:get(elections, veche:status(0))])`
	a, b := p.node("a", ebin, settings), p.node("b", ebin, settings)
	for priority, n := range []*erlangShell{a, b} {
		n.is(`[veche_probe:lead({shard, S}) || S <- lists:seq(1, 10)], veche_probe:lead(job, #{spread => false, priority => `+strconv.Itoa(priority)+`})`, "ok")
		n.is(`node(element(2, veche:await(job, infinity)))`, n.name)
		n.until(shards + ` >= ` + []string{"10", "4"}[priority])
	}
	a.until(shards + ` =< 6`)
	a.is(`length(maps:get(elections, veche:status(0)))`, "11")
}

// Goal: the local mode serves an Elixir program without distribution. Method: it uses a DynamicSupervisor,
// ends a term, and has its tasks increment a counter under a lock.
func TestErlang_LocalModeInElixir(t *testing.T) {
	t.Parallel()
	p := newErlangProject(t)
	p.write(map[string]string{"script.exs": `
		Application.put_env(:veche, :local, true)
		:ok = Application.start(:veche)
		{:ok, supervisor} = DynamicSupervisor.start_link(max_restarts: 0)
		name = {Agent, %{id: 1}}
		{:ok, candidate} = DynamicSupervisor.start_child(supervisor, {:veche, name: name, child: {Agent, fn -> 0 end}, priority: nil})
		{:ok, first} = :veche.await(name, :infinity)
		:ok = :veche.end_term(name)
		{:ok, second} = :veche.await(name, :infinity)
		true = first != second
		via = {:via, :veche, name}
		increment = fn -> n = Agent.get(via, & &1, :infinity); Process.sleep(1); Agent.update(via, fn _ -> n + 1 end, :infinity) end
		Task.await_many(for(_ <- 1..20, do: Task.async(fn -> {:ok, :ok} = :veche.with_lock(:lock, increment, :infinity) end)), :infinity)
		%{ready: true, mode: :local, elections: [%{name: ^name, state: :master, pid: ^second}]} = :veche.status(60_000)
		IO.puts("#{node()} has counted to #{Agent.get(via, & &1, :infinity)}")
		:ok = DynamicSupervisor.terminate_child(supervisor, candidate)
		false = Process.alive?(second)
		:sys.get_state(:veche_logger, :infinity) # it may be behind, since no election waits for it
		Logger.flush()`})
	out := runIn(t, p.dir, append(p.env, "LC_ALL=C.UTF-8"), "elixir", "-pa", compileProbe(t, erlangApp), "script.exs")
	if !strings.Contains(out, "nonode@nohost has counted to 20") || !strings.Contains(out, "veche: this node is the master of") || strings.Contains(out, "none of the settings") {
		t.Errorf("the program has printed:\n%s", out)
	}
}

// Goal: the script in the README prints what the page says. Method: run it.
func TestErlang_SingletonsPage(t *testing.T) {
	t.Parallel()
	p, page := newErlangProject(t), erlangApp+"/../README.md#testing"
	p.write(map[string]string{"script": testenv.CodeBlocks(t, page, "erlang", 1)[0]})
	out := runIn(t, compileProbe(t, erlangApp), p.env, "sh", "-c", `ERL_FLAGS="-pa . -veche ttl 300000 -kernel logger_level error" escript "$0" 2>log`, filepath.Join(p.dir, "script"))
	if want := testenv.CodeBlocks(t, page, "text", 1)[0]; out != want {
		t.Errorf("the script has printed:\n%s\nwant:\n%s", out, want)
	}
}

// BenchmarkErlang_EndTerms reports the CPU time that a node with 50,000 idle processes needs to end 100 terms, each
// of whose jobs leaves a process behind. Unless the supervisor stops, that includes beginning the next terms.
func BenchmarkErlang_EndTerms(b *testing.B) {
	ebin := compileProbe(b, erlangApp)
	for _, how := range []string{"together", "shutdown", "in_turn"} {
		for _, churn := range []int{0, 5} {
			b.Run(fmt.Sprintf("%s/spawners=%d", how, churn), func(b *testing.B) {
				total := 0
				for b.Loop() {
					out := runIn(b, ebin, nil, "erl", "-noinput", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "-eval", fmt.Sprintf(`
						application:set_env([{veche, [{local, true}, {ttl, 60000}, {program, %q}]}]), ok = application:start(veche),
						io:format("cpu=~b~n", [veche_probe:end_terms(%s, {100, 50000}, %d)]), halt()`, testenv.Veche(b), how, churn))
					ms, err := strconv.Atoi(regexp.MustCompile(`cpu=(\d+)`).FindStringSubmatch(out)[1])
					must(b, err)
					total += ms
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(total)/float64(b.N), "cpu-ms")
			})
		}
	}
}

// compileProbe returns a directory with the application in app, and with today's modules for tests.
func compileProbe(t testing.TB, app string) string {
	must(t, beam.Installed())
	tests, err := filepath.Glob(erlangApp + "/test/*.erl")
	must(t, err)
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, app, tests...))
	return ebin
}

// node starts a node and its application.
func (p *erlangProject) node(name, ebin, settings string, flags ...string) *erlangShell {
	n := p.shell(name+"@localhost", fmt.Sprintf("erl -sname %s@localhost +sbwt none -pa '%s' %s", name, ebin, strings.Join(flags, " ")))
	n.is(`application:set_env([{veche, [`+settings+`]}]), application:start(veche)`, "ok")
	return n
}

func (n *erlangShell) number(expression string) int {
	n.t.Helper()
	number, err := strconv.Atoi(n.eval(expression))
	must(n.t, err)
	return number
}

// findsWithoutAsking waits until a look-up returns a process of the master, and asks no node for that.
func (n *erlangShell) findsWithoutAsking(name string, master *erlangShell) {
	n.t.Helper()
	n.until(`case veche_probe:look_up(` + name + `) of {Found, []} -> node(Found) =:= ` + master.name + `; _ -> false end`)
}

// awaitFrozen waits until a SIGSTOP has taken effect.
func (n *erlangShell) awaitFrozen() {
	n.t.Helper()
	runIn(n.t, ".", nil, "sh", "-c", `until ps -o stat= -p "$0" | grep -q T; do sleep 0.01; done`, strconv.Itoa(n.First.Pid))
}
