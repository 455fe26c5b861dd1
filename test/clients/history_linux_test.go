//go:build clients

package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// Goal: one command with the team's own setting tells the four ends of a master apart, and so does a remote shell.
// At OTP's default level, the new master logs each take-over that was not planned, once. Method: three Erlang nodes.
func TestHistory_FourEnds(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	t.Run("nodes", func(t *testing.T) {
		const list = "a@localhost,b@localhost,c@localhost"
		ports := freePorts(t, "a", "b", "c")
		flag := strings.NewReplacer("localhost,", "localhost=", "[", "", "]", "", "{", "", "}", "").Replace(ports)
		endInFourWays(t, ebin, "{nodes, ["+list+"]}, {port, "+ports+"}", "--nodes="+list, "--port="+flag)
	})
	t.Run("store", func(t *testing.T) {
		s := startStore(t)
		endInFourWays(t, ebin, s.erlangSetting(), "--store="+s.endpoint)
	})
}

func endInFourWays(t *testing.T, ebin, settings string, flags ...string) {
	p, nodes := newErlangProject(t), map[string]*erlangShell{}
	command := append([]string{testenv.Veche(t), "elections", "--history", "-o", "json"}, flags...)
	for _, c := range []struct {
		reason string
		end    func(*erlangShell)
	}{
		{"stopped", func(n *erlangShell) { n.endBy(syscall.SIGTERM) }},
		{"failed", func(n *erlangShell) { n.is(`exit(veche:whereis_name(job), boom)`, "true") }},
		{"died", func(n *erlangShell) { n.endBy(syscall.SIGKILL) }},
		{"lost", func(n *erlangShell) { must(t, n.Freeze()) }},
	} {
		for _, name := range []string{"a", "b", "c"} {
			if n := nodes[name]; n == nil || n.ended {
				nodes[name] = p.node(name, ebin, settings+", {ttl, 10000}")
				nodes[name].is(`veche_probe:lead(job)`, "ok")
			}
		}
		queue := awaitThreeCandidates(nodes)
		master, next := queue[0], queue[1]
		token := master.number(`veche:token(element(2, veche:term(job)))`)
		c.end(master)
		next.until(runsTheJob)
		next.until(`[Why || #{reason := Why} <- lists:sublist(element(2, veche:history(job)), 2)] =:= [undefined, ` +
			c.reason + `]`)

		var terms []elect.TermRecord
		must(t, json.Unmarshal([]byte(runIn(t, p.dir, p.env, command...)), &terms))
		if len(terms) < 2 || terms[0].Master != next.name || terms[0].Reason != "" || terms[1].Master != master.name ||
			terms[1].Token != uint64(token) || terms[1].Reason != c.reason || terms[1].Until.IsZero() {
			t.Fatalf("the term %d of %s has ended as %s, and the history is %+v", token, master.name, c.reason, terms)
		}
		if c.reason != "stopped" {
			line := next.printed("veche: took over")
			if !child.HasAll(line, "election=job", "from="+master.name, "reason="+c.reason, "without_master=") {
				t.Errorf("after %s, the new master logs %s", c.reason, line)
			}
		}
		for _, n := range queue[1:] {
			if n.eval("ok"); strings.Contains(fmt.Sprint(n.unread), "took over") {
				t.Errorf("after %s, %s has a further warning: %q", c.reason, n.name, n.unread)
			}
		}
	}
}

const runsTheJob = `is_pid(veche_registry:local(<<"job">>))`

// awaitThreeCandidates returns the nodes in the order of the queue, once all agree on it and the first runs the job.
func awaitThreeCandidates(nodes map[string]*erlangShell) (queue []*erlangShell) {
	var views []string
	agreed := testenv.Await(hang, 10*time.Millisecond, func() bool {
		views = nil
		for _, n := range nodes {
			views = append(views, n.eval(`[binary_to_atom(V) || {ok, Queue} <- [veche:members(job)], {_, V} <- Queue]`))
		}
		return strings.Count(views[0], "@") == 3 && views[0] == views[1] && views[1] == views[2]
	})
	if !agreed {
		nodes["a"].t.Fatalf("the nodes see the queues %q", views)
	}
	for name := range strings.SplitSeq(views[0][1:], ",") {
		queue = append(queue, nodes[name[:1]])
	}
	queue[0].until(runsTheJob)
	return queue
}

// endBy signals a node, and waits until its steward has exited too.
func (n *erlangShell) endBy(sig syscall.Signal) {
	must(n.t, n.Survey())
	must(n.t, n.First.Signal(sig))
	select {
	case <-n.Gone:
		must(n.t, n.end(0))
	case <-time.After(hang):
		n.t.Fatalf("the node or its steward outlives the signal %v", sig)
	}
}

// Goal: a SIGTERM is a planned stop even without a handler, and a kill is a warning in each language's default log.
// Method: the masters are children of a process that never collects their status, so that any kernel tells it.
func TestHistory_Signals(t *testing.T) {
	t.Parallel()
	for language, configured := range configuredPuppets(t) {
		t.Run(language, func(t *testing.T) {
			s, program := startService(t), configured(map[string]any{})
			const parent = `exec 3<&0; "$@" <&3 & echo pid job $!; exec sleep 600 <&- 3<&-`
			program.command = append([]string{"sh", "-c", parent, "sh"}, program.command...)
			observer, names := s.start(t, elect.Config{}), []string{"a", "b", "c"}
			var all []*player
			for i, name := range names {
				p := program.withSteward(t, s, "")
				p.steps("event pid job $pid", "event ready", "call lead job "+name)
				defer runIn(t, ".", nil, "kill", "-KILL", p.vars["$pid"])
				awaitQueue(t, observer, "job", names[:i+1]...)
				all = append(all, p)
			}
			for i, signal := range []string{"-TERM", "-KILL"} {
				all[i].step("event started job $token")
				runIn(t, ".", nil, "kill", signal, all[i].vars["$pid"])
				if language == "Erlang" && signal == "-TERM" {
					all[i].steps("event ended job $token", "call finish job")
				}
			}
			all[2].puppet.process.Log.Await("took over", "from=b", "reason=died", "SIGKILL")
			awaitEnding(t, observer, "job", "a", "stopped")
		})
	}
}

// awaitEnding waits until the history has a term of a master whose reason and detail begin with a text.
func awaitEnding(t *testing.T, s *elect.Steward, name, master, want string) {
	t.Helper()
	var terms []elect.TermRecord
	var err error
	if !testenv.Await(hang, 10*time.Millisecond, func() bool {
		terms, err = s.History(t.Context(), name)
		return slices.ContainsFunc(terms, func(r elect.TermRecord) bool {
			return r.Master == master && strings.HasPrefix(r.Reason+": "+r.Detail, want)
		})
	}) || strings.Contains(fmt.Sprint(terms), "secret") {
		t.Fatalf("the history of %s is %+v, want %q and no secret: %v", name, terms, want, err)
	}
}

// Goal: each call of package elect gives the right reason for each end of its job, and tells no error's text.
func TestHistory_ReasonsInGo(t *testing.T) {
	t.Parallel()
	s := startService(t).start(t, elect.Config{Value: "a"})
	type lead func(context.Context, string, func(context.Context, elect.Term) error, ...elect.Option) error
	for name, call := range map[string]lead{"Lead": s.Lead, "TryLead": s.TryLead, "Once": s.Once} {
		for want, job := range map[string]func(cancel func()) error{
			"finished":                               func(func()) error { return nil },
			"stopped":                                func(cancel func()) error { cancel(); return context.Canceled },
			"failed: the job panicked":               func(func()) error { panic("secret") },
			"failed: the job returned *fs.PathError": func(func()) error { return fmt.Errorf("a: %w", os.Chdir("secret")) },
		} {
			func() {
				ctx, cancel := context.WithCancel(bounded(t))
				defer cancel()
				defer func() { _ = recover() }()
				_ = call(ctx, name+want, func(context.Context, elect.Term) error { return job(cancel) }) // the job's error
			}()
			awaitEnding(t, s, name+want, "a", want)
		}
	}
}

// Goal: the same for the children and locks of the Erlang application.
func TestHistory_ReasonsInErlang(t *testing.T) {
	t.Parallel()
	s := startService(t)
	observer := s.start(t, elect.Config{})
	n := newErlangProject(t).node("a", compileProbe(t, erlangApp), s.erlangSetting()+", {ttl, 300000}")
	n.is(`Start = fun(N, F, Type, Once) -> veche_trees:start_child(#{name => N, once => Once, crash_pause => 600000,
			child => #{id => job, type => Type, start => {erlang, apply, [F, []]}}}) end,
		Exits = fun(Why) -> fun() -> {ok, spawn_link(erlang, exit, [Why])} end end,
		Lead = fun(N) -> Start(N, fun gen_event:start_link/0, worker, false), veche:await(N, infinity) end, ok`, "ok")
	for i, c := range [][2]string{
		{`Start(E, Exits(normal), worker, false)`, "finished"},
		{`Start(E, Exits(normal), worker, true)`, "finished"},
		{`Start(E, fun() -> ignore end, worker, false)`, "finished"},
		{`Start(E, Exits({{badmatch, secret}, []}), worker, true)`, "failed: the child crashed: badmatch"},
		{`Start(E, Exits({#{'__struct__' => oops, text => secret}, []}), worker, false)`, "failed: the child crashed: oops"},
		{`Start(E, Exits("secret"), worker, false)`, "failed: the child crashed"},
		{`Start(E, Exits(shutdown), supervisor, false)`, "failed: the job's supervisor"},
		{`Start(E, fun() -> error({boom, secret}) end, worker, false)`, "failed: the child could not start: boom"},
		{`Lead(E), veche:resign(E)`, "stopped: it resigned"},
		{`Lead(E), veche_trees:stop_child(E)`, "stopped"},
		{`veche:with_lock(E, fun() -> ok end, infinity)`, "finished"},
		{`veche:with_lock(E, fun() -> error(boom) end, infinity)`, "failed: the function failed: boom"},
		{`veche:trans(E, fun() -> throw(early) end, infinity)`, "finished"},
		{`veche:trans(E, fun() -> exit({timeout, secret}) end, infinity)`, "failed: the holder exited: timeout"},
		{`veche:trans(E, fun() -> exit(self(), kill) end, infinity)`, "failed: the holder exited: killed"},
		{`Lead(E), application:stop(veche)`, "stopped"},
	} {
		name := fmt.Sprint("job", i)
		n.is(`is_pid(spawn(fun() -> E = `+name+`, `+c[0]+` end))`, "true")
		awaitEnding(t, observer, name, n.name, c[1])
	}
}

// Goal: the same for the Python package.
func TestHistory_ReasonsInPython(t *testing.T) {
	t.Parallel()
	today := packages(absolute(t, "../../clients"))
	today.testPython(t, startService(t), today, "test_history.py")
}
