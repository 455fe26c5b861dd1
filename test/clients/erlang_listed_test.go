//go:build clients

package clients

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: with the setting nodes alone, calls reach a master from every node, listed or not, and a node with another
// cookie is told so. Method: no test connects the nodes, and the master is one that is not listed.
func TestErlang_NodesNeedNoFurtherSetUp(t *testing.T) {
	t.Parallel()
	p, ebin, settings := newErlangProject(t), compileProbe(t, erlangApp), listedNodes(t)
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c", "guest", "visitor"} {
		nodes = append(nodes, p.node(name, ebin, settings))
	}
	a, guest := nodes[0], nodes[3]
	a.printed("this node is the voter a.localhost; the other nodes must reach its TCP port")
	guest.printed("takes part without a vote")
	guest.is(`veche_probe:lead(job)`, "ok")
	for _, n := range nodes {
		n.is(`veche:call(job, hello, infinity)`, guest.name)
	}
	a.until(`filelib:wildcard("*", os:getenv("HOME") ++ "/.local/state/veche") =:= ` +
		`["a@localhost", "b@localhost", "c@localhost", "tokens-" ++ veche_cookie:tag(erlang:get_cookie())]`)

	// The supervisor tolerates no restart, so the second start proves a pause.
	a.is(`Shell = self(), Crashes = fun() -> Shell ! started, {ok, spawn_link(fun() -> exit(boom) end)} end,
		Spec = veche:child_spec(crash, #{id => crash, start => {erlang, apply, [Crashes, []]}}),
		supervisor:start_link(veche_trees, {0, [Spec]}), [receive started -> ok end || _ <- [1, 2]]`, "[ok,ok]")

	stranger := p.node("stranger", ebin, settings, "-setcookie other")
	stranger.printed("comes from its cookie: give all nodes the same cookie, and keep it across builds")
}

// Goal: a child that cannot start while a lost master has its global name stops no healthy node, also with peers and
// without crash_pause. Method: the supervisors tolerate no restart. The master is frozen until both others have
// failed twice.
func TestErlang_LostMachineStopsNoHealthyNode(t *testing.T) {
	t.Parallel()
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := listedPeers(t) + `, {ttl, 6000}`
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, p.node(name, ebin, settings+dataDir(name), "-kernel net_ticktime 600"))
	}
	master, others := nodes[0], nodes[1:]
	for _, n := range nodes {
		n.is(`[pong = net_adm:ping(N) || N <- [a@localhost, b@localhost, c@localhost]], global:sync(),
			Start = {gen_server, start_link, [{global, job}, veche_probe, [], []]},
			Job = veche:child_spec(job, #{id => job, start => Start}),
			ok = application:load({application, demo, [{mod, {veche_tree_tests, [Job]}}]}),
			application:start(demo, permanent)`, "ok")
		n.is(`veche:call(job, hello, infinity)`, master.name)
	}
	master.until(`length(element(2, veche:members(job))) =:= 3`)

	must(t, master.Freeze())
	for range 2 {
		for _, n := range others {
			n.printed("leaves the queue for 1000 ms: {failed_to_start_child,{already_started,")
		}
	}
	must(t, master.end(0))
	for _, n := range others {
		n.is(`veche:call(job, hello, infinity) =/= `+master.name, "true")
	}
}

// Goal: without a loss, a supervisor still sees a failed start. Method: the master resigns after a term that is long
// enough for the steward to look into its end.
func TestErlang_FailedStartAfterAReleaseIsACrash(t *testing.T) {
	t.Parallel()
	p, ebin := newErlangProject(t), compileProbe(t, erlangApp)
	settings := fmt.Sprintf(`{endpoints, %q}, {ttl, 8000}`, startService(t).endpoint)
	a, b := p.node("a", ebin, settings), p.node("b", ebin, settings)
	a.is(`veche_probe:lead(job), element(1, veche:await(job, infinity))`, "ok")
	b.is(`Spec = veche:child_spec(job, #{id => job, start => {erlang, error, [boom]}}),
		{ok, Tree} = supervisor:start_link(veche_trees, {0, [Spec]}), unlink(Tree)`, "true")
	a.until(`length(element(2, veche:members(job))) =:= 2`)
	a.is(`timer:sleep(3000), veche:resign(job)`, "ok")
	b.until(`not is_process_alive(Tree)`)
}

// Goal: a deploy that starts each release in a directory of its own keeps the master, its tokens and the record of
// once, although it waits for nothing but each node's start. Method: replace the nodes one by one. With peers, each
// loses its vote with its directory, and is warned of that.
func TestErlang_DeployIntoNewDirectories(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for kind, cluster := range map[string]func(*testing.T) string{"nodes": listedNodes, "peers": listedPeers} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			p, settings := newErlangProject(t), cluster(t)+`, {ttl, 4000}`
			mails := filepath.Join(p.dir, "mails")
			start := func(name string) *erlangShell {
				p.dir = t.TempDir()
				own := filepath.Join(p.dir, "lib/veche-0.1.0/ebin")
				must(t, os.CopyFS(own, os.DirFS(ebin)))
				must(t, os.Mkdir(filepath.Join(p.dir, "releases"), 0o700))
				n := p.node(name, own, settings+map[string]string{"peers": dataDir(name)}[kind])
				n.is(fmt.Sprintf(`Mail = fun() -> {ok, spawn_link(file, write_file, [%q, "x", [append]])} end,
					Once = #{id => mail, start => {erlang, apply, [Mail, []]}},
					{ok, Mailer} = veche_trees:start_child(#{name => mailing, child => Once, once => true}),
					veche_probe:lead(job)`, mails), "ok")
				if kind == "peers" {
					n.printed("lies inside the release")
				}
				return n
			}
			// settle waits until all nodes know of the record, and returns the master's token.
			settle := func(nodes []*erlangShell) int {
				for _, n := range nodes {
					n.until(`not is_process_alive(Mailer)`)
				}
				return nodes[0].number(`(fun Loop() ->
					case veche:leader(job) of {ok, {Token, _}} -> Token; _ -> timer:sleep(10), Loop() end end)()`)
			}
			nodes := []*erlangShell{start("a"), start("b"), start("c")}
			before := settle(nodes)
			for i, old := range nodes {
				old.stop()
				nodes[i] = start(old.name[:1])
			}
			after := settle(nodes)
			sent, err := os.ReadFile(mails)
			if must(t, err); after <= before || string(sent) != "x" {
				t.Errorf("the token has gone from %d to %d, and the work has run %d times", before, after, len(sent))
			}
		})
	}
}

// Goal: a cluster shrinks by more than half if those that leave get the list too, and a console beside them stays a
// client. Method: they restart first, one without its stored address as after an upgrade, and at last both stop.
func TestErlang_NodesThatLeaveHandTheirVotesOver(t *testing.T) {
	t.Parallel()
	p, ebin, ports := newErlangProject(t), compileProbe(t, erlangApp), freePorts(t, "a", "b", "c")
	settings := func(list, dir string) string {
		return fmt.Sprintf(`{nodes, [%s]}, {port, %s}, {data_dir, %q}, {ttl, 8000}`, list, ports, dir)
	}
	nodes := map[string]*erlangShell{}
	for _, name := range []string{"a", "b", "c"} {
		nodes[name] = p.node(name, ebin, settings("a@localhost, b@localhost, c@localhost", name))
	}
	for _, n := range nodes {
		n.until(`veche:ready() =:= ok`)
	}
	nodes["a"].is(`veche:trans(lock, fun(Term) -> veche:put(Term, key, kept) end, infinity)`, "{ok,ok}")
	must(t, os.Remove(filepath.Join(p.dir, "c/address")))
	for _, name := range []string{"c", "b", "a"} {
		nodes[name].stop()
		nodes[name] = p.node(name, ebin, settings("a@localhost", name))
		nodes[name].until(`veche:ready() =:= ok`)
	}
	console := p.node("console", ebin, settings("a@localhost", "b"))
	console.printed("is not in the setting nodes")
	for _, name := range []string{"b", "c"} {
		nodes[name].printed("is no longer in the setting nodes")
		nodes[name].stop()
	}
	console.is(`veche_probe:lead(job), veche:call(job, hello, infinity)`, console.name)
	console.is(`veche:follow(key), receive {veche, key, {value, V}} -> binary_to_atom(V) end`, "kept")
}

// Goal: a test can run the work of once again. Method: start it three times, and delete its record before the last.
func TestErlang_ForgetRunsTheWorkAgain(t *testing.T) {
	t.Parallel()
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), `{local, true}, {ttl, 300000}`)
	n.is(`Runs = counters:new(1, []), Work = fun() -> {ok, spawn_link(counters, add, [Runs, 1, 1])} end,
		Child = #{id => job, start => {erlang, apply, [Work, []]}},
		Run = fun() ->
			{ok, Pid} = veche_trees:start_child(#{name => job, child => Child, once => true}),
			Monitor = monitor(process, Pid),
			receive {'DOWN', Monitor, _, _, _} -> veche_trees:stop_child(job), counters:get(Runs, 1) end
		end,
		First = Run(), Second = Run(), ok = veche:forget(job), {First, Second, Run()}`, "{1,1,2}")
}

// listedNodes returns the setting nodes for a, b and c. Their ports are free ones, since tests run side by side.
func listedNodes(t *testing.T) string {
	return `{nodes, [a@localhost, b@localhost, c@localhost]}, {port, ` + freePorts(t, "a", "b", "c") + `}`
}

// dataDir returns a further setting, for a directory below the working one.
func dataDir(name string) string { return `, {data_dir, "` + name + `.veche"}` }

func listedPeers(t *testing.T) string {
	return fmt.Sprintf(`{peers, "a=%s,b=%s,c=%s"}`, testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t))
}

// freePorts returns a value of the setting port for nodes on localhost.
func freePorts(t *testing.T, names ...string) string {
	var pairs []string
	for _, name := range names {
		pairs = append(pairs, "{"+name+"@localhost,"+freePort(t)+"}")
	}
	return "[" + strings.Join(pairs, ",") + "]"
}

func freePort(t *testing.T) string {
	_, port, err := net.SplitHostPort(testenv.FreeAddr(t))
	must(t, err)
	return port
}

// stop ends a node in order, and waits until its steward has exited too.
func (n *erlangShell) stop() {
	n.t.Helper()
	must(n.t, n.Survey())
	fmt.Fprintln(n.Input, "init:stop().")
	n.awaitEnd()
}

func (n *erlangShell) awaitEnd() {
	n.t.Helper()
	select {
	case <-n.Gone:
	case <-time.After(hang):
		n.t.Fatal("the node or its steward outlives init:stop")
	}
}
