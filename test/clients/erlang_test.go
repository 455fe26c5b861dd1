//go:build clients

package clients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/beam"
	"veche/internal/dev/testenv"
)

const erlangApp = "../../clients/erlang/veche"

// The application passes the transcripts and its own tests, which put it into supervision trees.
func TestErlang_ScriptedSteward(t *testing.T) {
	t.Parallel()
	must(t, beam.Installed())
	ebin := t.TempDir()
	tests, err := filepath.Glob(erlangApp + "/test/*.erl")
	must(t, err)
	must(t, beam.Compile(ebin, erlangApp, tests...))
	env := []string{"TMPDIR=" + ebin, "ERL_CRASH_DUMP_SECONDS=0"}
	loggingTo := func(destination string) []string {
		return []string{"erl", "-noinput", "-pa", ebin, "+sbwt", "none", "+C", "multi_time_warp",
			"-kernel", "logger", "[{handler, default, logger_std_h, #{config => #{" + destination + "}}}]"}
	}
	erl := loggingTo("type => standard_error")
	t.Run("transcripts", func(t *testing.T) {
		playTranscripts(t, env, append(erl, "-s", "veche_puppet", "main")...)
	})
	t.Run("alerts", func(t *testing.T) {
		playFiles(t, []string{"testdata/lasting.txt"}, env, append(erl, "-s", "veche_puppet", "main")...)
	})
	t.Run("clock that can stand still", func(t *testing.T) {
		runIn(t, ebin, append(os.Environ(), env...), append(erl, "+c", "false", "-eval",
			"{error, {time_correction_is_off, _}} = application:start(veche), halt()")...)
	})
	t.Run("eunit", func(t *testing.T) {
		eunit := `halt(case eunit:test([list_to_atom(filename:rootname(F)) || F <- filelib:wildcard("*_tests.beam")]) of ok -> 0; error -> 1 end)`
		// The tests crash many processes on purpose, and the reports of that would bury a failure.
		out := runIn(t, ebin, append(os.Environ(), env...), append(loggingTo(`file => "log"`), "-eval", eunit)...)
		passed := regexp.MustCompile(`All \d+ tests passed`).FindString(out)
		if t.Log(passed); passed == "" {
			t.Fatalf("no test has run:\n%s", out)
		}
	})
}

// The README's blocks give three nodes with one master, in a project that fetches the application
// with git. The TTL is so long that no stall ends a term, and that a takeover proves a release.
func TestErlang_ReadmeWithRebar(t *testing.T) {
	t.Parallel()
	p := newErlangProject(t)
	p.env = append(p.env, "ERL_FLAGS=-veche ttl 300000 -veche port "+freePorts(t, "a", "b", "c"))
	text, command := p.block("erlang"), p.block("sh")
	if own := strings.Count(text+command, "\n") - strings.Count(text, "%% "); own > 10 {
		t.Errorf("the user must write %d lines", own)
	}
	for _, file := range strings.Split(text, "%% ")[1:] {
		name, content, _ := strings.Cut(file, "\n")
		p.write(map[string]string{name: content})
	}
	start := func(name string) *erlangShell {
		n := p.shell(name+"@localhost", replaceOnce(t, command, "a@localhost", name+"@localhost"))
		n.printed("Booted demo") // also before the others run
		return n
	}
	nodes := []*erlangShell{start("a"), start("b"), start("c")}
	// queue waits until all nodes are candidates, and sorts them by their places. A node's list may
	// lag, so it must also begin with the master, unless that is nil.
	queue := func(master *erlangShell) {
		t.Helper()
		first := "_"
		if master != nil {
			first = `{_, <<"` + master.name + `">>}`
		}
		nodes[0].until(`case veche:members(job) of {ok, [` + first + `, _, _]} -> true; _ -> false end`)
		order := nodes[0].eval(`[binary_to_atom(V) || {_, V} <- element(2, veche:members(job))]`)
		slices.SortFunc(nodes, func(a, b *erlangShell) int { return strings.Index(order, a.name) - strings.Index(order, b.name) })
		nodes[0].until(`is_pid(veche_registry:local(<<"job">>))`)
		for _, n := range nodes[1:] {
			n.is(`veche:term(job)`, "{error,not_master}")
		}
	}
	queue(nil)
	nodes[0].printed(nodes[0].name + " is the master")

	// A crash.
	must(t, nodes[0].end(hang))
	nodes[1].printed(nodes[1].name + " is the master")
	nodes[0] = start(nodes[0].name[:1])
	queue(nodes[1])

	// A node that does not run the application finds the master, and no other node accepts its term.
	master, next, last := nodes[0], nodes[1], nodes[2]
	guest := p.shell("guest@localhost", "erl -sname guest@localhost -pa _build/default/lib/veche/clients/erlang/veche/ebin")
	guest.is(`[net_adm:ping(N) || N <- [a@localhost, b@localhost, c@localhost]]`, "[pong,pong,pong]")
	guest.until(`gen_event:which_handlers({via, veche, job}) =:= []`)
	guest.until(`node(veche:whereis_name(job)) =:= ` + master.name)
	guest.is(`veche:valid(element(2, rpc:call(`+master.name+`, veche, term, [job])))`, "false")

	// Keys and groups.
	master.is(`{ok, T} = veche:term(job), veche:put(T, "a key", <<0, 255>>)`, "ok")
	last.is(`veche:follow("a key"), receive {veche, "a key", {value, V}} -> V end`, "<<0,255>>")
	last.is(`veche:join(group, here), receive {veche, group, {joined, J}} -> {ok, {J, <<"here">>}} =:= veche:leader(group) end`, "true")

	// The old master is not found again, and does not block the search while it is frozen.
	last.until(`node(veche:whereis_name(job)) =:= ` + master.name)
	master.is(`veche:resign(job)`, "ok")
	next.printed(next.name + " is the master")
	master.is(`{veche:valid(T), veche:put(T, "a key", late)}`, "{false,{error,deposed}}")
	queue(next)
	master.is(`list_to_integer(os:getpid())`, fmt.Sprint(master.First.Pid))
	must(t, master.First.Signal(syscall.SIGSTOP))
	last.until(`node(veche:whereis_name(job)) =:= ` + next.name)
	must(t, master.First.Signal(syscall.SIGCONT))

	// The application restarts with its voter, and a node stops.
	next.is(`{application:stop(veche), application:start(veche)}`, "{ok,ok}")
	last.printed(last.name + " is the master")
	queue(last)
	last.stop()
	master.printed(master.name + " is the master")

	// A wrong setting.
	guest.is(`application:load(veche),
		application:set_env([{veche, [{endpoints, "127.0.0.1:1"}, {tls, missing}, {port, nil}]}]),
		{error, {{fatal, Text}, _}} = application:start(veche), string:prefix(Text, "--tls") =/= nomatch`, "true")
}

// Goal: the README's gate for a deploy passes only after the release has booted, and while it has a quorum.
// Method: the application starts when the file go exists. The second of two voters is a plain node.
func TestErlang_ReadmeGatesADeploy(t *testing.T) {
	t.Parallel()
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := `{nodes, [a@localhost, b@localhost]}, {port, ` + freePorts(t, "a", "b") + `}`
	must(t, os.CopyFS(filepath.Join(p.dir, "lib/veche/ebin"), os.DirFS(ebin)))
	p.write(map[string]string{
		"rebar.config":      `{relx, [{release, {demo, "1"}, [demo]}, {mode, minimal}]}.`,
		"config/sys.config": `[{veche, [` + settings + `]}].`,
		"config/vm.args":    "-sname a@localhost\n-setcookie " + gateCookie + "\n+sbwt none\n",
		"src/demo.app.src": `{application, demo,
			[{vsn, "1"}, {description, ""}, {mod, {demo, []}}, {applications, [kernel, stdlib, veche]}]}.`,
		"src/demo.erl": `-module(demo). -export([start/2, stop/1]).
			start(Type, Args) ->
				timer:sleep(10),
				case filelib:is_file("go") of true -> gen_event:start_link(); false -> start(Type, Args) end.
			stop(_) -> ok.`,
	})
	runIn(t, p.dir, append(p.env, "ERL_LIBS="+p.dir+"/lib"), "rebar3", "release")
	b := p.node("b", ebin, settings, "-setcookie", gateCookie)
	p.dir = filepath.Join(p.dir, "_build/default/rel/demo")
	p.shell("a", "bin/demo foreground")
	gate := testenv.CodeBlocks(t, erlangApp+"/../README.md#nodes", "sh", 1)[0]
	b.until(`erpc:call(a@localhost, veche, ready, []) =:= ok`)
	runIn(t, p.dir, p.env, "sh", "-c", "! "+gate)
	p.write(map[string]string{"go": ""})
	runIn(t, p.dir, p.env, "sh", "-c", "until "+gate+"do :; done")
	b.is(`application:stop(veche)`, "ok")
	b.until(`element(1, erpc:call(a@localhost, veche, ready, [])) =:= error`)
	runIn(t, p.dir, p.env, "sh", "-c", "! "+gate)
}

const gateCookie = "6f1c0d9be3a74c52a8d41e07b95f23c6"

// The README's lines for Elixir work in a mix project, with one node in the list.
func TestErlang_ReadmeWithMix(t *testing.T) {
	t.Parallel()
	p := newErlangProject(t)
	lines := strings.Split(p.block("elixir"), "\n")
	p.write(map[string]string{
		"mix.exs": `defmodule Demo.MixProject do
			use Mix.Project
			def project, do: [app: :demo, version: "0.1.0", deps: [` + lines[0] + "\n]]\nend\n",
		"config/config.exs": "import Config\nconfig :veche, ttl: 300_000, value: :me, port: " + freePort(t) + "\n" +
			replaceOnce(t, lines[1], `:"app@10.0.0.1", :"app@10.0.0.2", :"app@10.0.0.3"`, ":mix@localhost"),
		"lib/scheduler.ex": `defmodule Scheduler do
			use GenServer
			def start_link([]), do: GenServer.start_link(__MODULE__, [], name: {:via, :veche, :job})
			def init([]), do: {:ok, send(:script, :veche.term(:job))}
			def handle_call(:token, _from, {:ok, term} = state), do: {:reply, :veche.token(term), state}
		end`,
		"script.exs": `Process.register(self(), :script)
			{:ok, supervisor} = Supervisor.start_link([` + lines[2] + "\n" + `], strategy: :one_for_one)
			term = receive do {:ok, term} -> term end
			token = GenServer.call({:via, :veche, :job}, :token, :infinity)
			:ok = :veche.subscribe(:job)
			receive do {:veche, :job, {:members, [{^token, "me"}]}} -> :ok end
			true = :veche.valid(term)
			Supervisor.stop(supervisor)
			receive do {:veche, :job, {:members, []}} -> :ok end
			IO.puts("valid after the stop: #{:veche.valid(term)}")
			System.stop()`,
	})
	p.env = append(p.env, "HEX_OFFLINE=1", "LC_ALL=C.UTF-8")
	runIn(t, p.dir, p.env, "mix", "do", "deps.get,", "compile", "--warnings-as-errors")
	p.shell("mix", "elixir --sname mix@localhost -S mix run --no-halt script.exs").printed("valid after the stop: false")
}

// Goal: each orderly end of an Erlang node releases its term. Method: the TTL is longer than the test's
// timeout, so an empty queue proves a release.
func TestErlang_EveryEndHandsOver(t *testing.T) {
	t.Parallel()
	startService(t).everyEnd(t)
}

func (s service) everyEnd(t *testing.T) {
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp))
	observer := s.start(t, elect.Config{})
	for _, end := range []string{"init:stop()", `os:cmd("kill -s TERM " ++ os:getpid())`, "application:stop(veche)", "halt()"} {
		cmd := exec.Command("erl", "-noshell", "-pa", ebin, "+sbwt", "none", "-kernel", "logger_level", "none", "-eval", fmt.Sprintf(`
			application:set_env([{veche, [%s, {program, %q}, {ttl, 600000}, {value, a}]}]),
			ok = application:start(veche),
			Job = #{id => job, start => {gen_event, start_link, [{via, veche, job}]}},
			{ok, _} = supervisor:start_child(kernel_safe_sup, veche:child_spec(job, Job)),
			(fun Await() -> is_pid(veche:whereis_name(job)) orelse (timer:sleep(10) =:= ok andalso Await()) end)(),
			io:format("started~n"), io:get_line(""), %s`, s.erlangSetting(), s.program, end))
		node := startPeer(t, cmd)
		node.next("started")
		awaitQueue(t, observer, "job", "a")
		node.write("")
		awaitQueue(t, observer, "job")
	}
}

// erlangProject is a user's directory, with a git repository of the application and veche on the path.
type erlangProject struct {
	t               *testing.T
	dir, repository string
	env             []string
}

func newErlangProject(t *testing.T) *erlangProject {
	must(t, beam.Installed())
	network, err := beam.NewNetwork(t.TempDir())
	must(t, err)
	t.Cleanup(network.Close)
	p := &erlangProject{t: t, dir: t.TempDir()}
	p.env = append(network.Env, "VECHE_PROGRAM=", "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
	p.env = append(p.env, "VECHE_PLATFORM=none")                 // the program is on the path
	p.env = append(p.env, "STATE_DIRECTORY=", "XDG_STATE_HOME=") // so that votes are kept in the network's HOME
	repository := filepath.Join(t.TempDir(), "veche.git")
	must(t, os.CopyFS(filepath.Join(repository, "clients/erlang/veche/src"), os.DirFS(erlangApp+"/src")))
	runIn(t, ".", nil, "cp", erlangApp+"/rebar.config", erlangApp+"/mix.exs", filepath.Join(repository, "clients/erlang/veche"))
	runIn(t, repository, p.env, "sh", "-c", "git init -q -b main && git add . && git -c user.name=test -c user.email=test@localhost commit -q -m test")
	p.repository = repository
	return p
}

// block returns the README's first block in a language.
func (p *erlangProject) block(language string) string {
	return p.fromGit(testenv.CodeBlocks(p.t, erlangApp+"/../README.md#a-first-singleton", language, 1)[0])
}

// fromGit replaces a page's dependency on Hex by one on the project's repository. test/install tries that on Hex.
func (p *erlangProject) fromGit(text string) string {
	url, dir := `"file://`+p.repository+`"`, `"clients/erlang/veche"`
	return strings.NewReplacer(
		`{:veche, "~> 0.1"}`, `{:veche, git: `+url+`, sparse: `+dir+`}`,
		`{deps, [veche]}`, `{deps, [{veche, {git_subdir, `+url+`, {branch, "main"}, `+dir+`}}]}`,
	).Replace(text)
}

func (p *erlangProject) write(files map[string]string) {
	for name, text := range files {
		must(p.t, os.MkdirAll(filepath.Dir(filepath.Join(p.dir, name)), 0o700))
		must(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
	}
}

// erlangShell is a node at whose shell the test types.
type erlangShell struct {
	*beam.Family
	t      *testing.T
	name   string
	lines  chan string
	unread []string // taken from lines, and not yet expected
	ended  bool
}

func (p *erlangProject) shell(name, command string) *erlangShell {
	n := &erlangShell{t: p.t, name: name, lines: make(chan string, 10000)}
	cmd := exec.Command("sh", "-c", "exec "+command)
	cmd.Dir, cmd.Env = p.dir, p.env
	var all strings.Builder
	var err error
	n.Family, err = beam.Launch(cmd, func(line string) {
		all.WriteString(line + "\n")
		n.lines <- line
	})
	must(p.t, err)
	p.t.Cleanup(func() {
		must(p.t, n.end(0))
		if p.t.Failed() {
			p.t.Logf("output of %s:\n%s", name, all.String())
		}
	})
	return n
}

func (n *erlangShell) end(timeout time.Duration) error {
	if n.ended {
		return nil
	}
	n.ended = true
	return n.End(timeout)
}

// printed consumes the first line that contains a text, and returns what follows it.
func (n *erlangShell) printed(text string) string {
	n.t.Helper()
	for timeout := time.After(hang); ; {
		for i, line := range n.unread {
			if _, rest, ok := strings.Cut(line, text); ok {
				n.unread = slices.Delete(n.unread, i, i+1)
				return rest
			}
		}
		select {
		case line := <-n.lines:
			n.unread = append(n.unread, line)
		case <-timeout:
			n.t.Fatalf("%s has not printed %q", n.name, text)
		}
	}
}

func (n *erlangShell) eval(expression string) string {
	n.t.Helper()
	fmt.Fprintf(n.Input, "io:format(\"result: ~w~n\", [begin %s end]).\n", expression)
	return n.printed("result: ")
}

func (n *erlangShell) is(expression, want string) {
	n.t.Helper()
	if got := n.eval(expression); got != want {
		n.t.Fatalf("on %s, %s is %s; want %s", n.name, expression, got, want)
	}
}

func (n *erlangShell) until(condition string) {
	n.t.Helper()
	n.is("(fun Loop() -> (catch "+condition+") =:= true orelse (timer:sleep(10) =:= ok andalso Loop()) end)()", "true")
}

func runIn(t testing.TB, dir string, env []string, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*hang)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, env, hang
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
	return string(out)
}

func replaceOnce(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q must occur once in %q", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}
