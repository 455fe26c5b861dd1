//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"
)

// Goal: with the setting nodes or peers, no order of planned stops costs a tenant or a single singleton its state, and
// a stop that leaves a quorum ends no singleton of another node.
// Method: each node has a singleton that no other can run.
func TestErlang_QuorumLeavesLast(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for name, test := range map[string]func(*voters){
		"in turn": (*voters).inTurn, "restart": (*voters).restart, "slow endpoint": (*voters).slowEndpoint,
		"endless job": (*voters).endlessJob, "shrink": (*voters).shrink, "crash loop": (*voters).crashLoop,
		"peers restart": (*voters).restart, "peers apart": (*voters).apart,
	} {
		t.Run(name, func(t *testing.T) {
			v := &voters{setNodes: newSetNodes(t, ebin, ""), ports: freePorts(t, "a", "b", "c"), list: "a b c"}
			v.nodes = map[string]*erlangShell{}
			if strings.HasPrefix(name, "peers") {
				v.peers, v.unconnected = listedPeers(t), map[string]bool{"c": name == "peers apart"}
			}
			v.boot("a", "b", "c")
			if !v.unconnected["c"] {
				v.nodes["a"].is(`veche_tenant:count_all(60)`, "[1]")
			}
			test(v)
			v.mustNeverOverlap()
		})
	}
}

// voters are three nodes, each with an application that has the set tenants and a singleton of its own.
type voters struct {
	setNodes
	ports, list string
	nodes       map[string]*erlangShell
	peers       string          // the setting, if it replaces nodes
	unconnected map[string]bool // those that the test does not connect then
}

// voterApplication starts that application. Its own singleton saves under a lock, after the milliseconds in the
// persistent term save_ms. Its last child stands for an endpoint, and ends after the function in the term request.
const voterApplication = `AtStop = fun(Id, Fun) ->
		(veche_set_scenes:spec(Id, fun(What, _) -> What =:= stop andalso Fun() end))#{shutdown => infinity} end,
	Save = fun() -> timer:sleep(persistent_term:get(save_ms, 0)), {ok, Term} = veche:term(node()),
		veche:with_lock({save, node()}, fun() -> veche:put(Term, node(), saved) end, 60000) end,
	Children = [
		#{id => repo, start => {veche_tenant, start_repo, []}},
		veche:child_spec(node(), AtStop(job, Save)),
		veche:child_spec(#{set => tenants, child => fun veche_tenant:spec/1, keys => fun() -> lists:seq(1, 60) end}),
		AtStop(endpoint, fun() -> (persistent_term:get(request, fun erlang:self/0))() end)],
	ok = application:load({application, demo, [{mod, {veche_tree_tests, Children}}]}), ok = application:start(demo),
	{ok, Own} = veche:await(node(), infinity), ok`

func (v *voters) settings(name string) string {
	if v.peers != "" {
		return v.peers + dataDir(name) + ", {ttl, 10000}"
	}
	return fmt.Sprintf("{nodes, [%s@localhost]}, {port, %s}, {ttl, 10000}",
		strings.ReplaceAll(v.list, " ", "@localhost, "), v.ports)
}

func (v *voters) boot(names ...string) {
	for _, name := range names {
		v.nodes[name] = v.node(name, v.ebin, v.settings(name), "-connect_all false")
	}
	for _, name := range names {
		for other, n := range v.nodes {
			if v.peers != "" && !v.unconnected[name] && !v.unconnected[other] {
				v.nodes[name].is("net_adm:ping("+n.name+")", "pong")
			}
		}
		v.nodes[name].until(`veche:ready() =:= ok`)
		v.nodes[name].is(voterApplication, "ok")
	}
}

// mustBeSaved checks that the tenants have their counts, and that a node's own singleton has saved.
func (v *voters) mustBeSaved(name string) {
	v.nodes[name].is(`{veche_tenant:count_all(60), veche:get(node()) =:= {ok, <<"saved">>}}`, "{[2],true}")
}

// stopAlone stops a node, and checks that the others keep their own singletons.
func (v *voters) stopAlone(name string) {
	v.nodes[name].stop()
	delete(v.nodes, name)
	for _, n := range v.nodes {
		n.is(`is_process_alive(Own)`, "true")
	}
}

func (v *voters) inTurn() {
	v.stopAlone("a")
	v.nodes["b"].stop()
	v.nodes["c"].printed("the quorum is lost when b@localhost stops")
	v.nodes["c"].stop()
	v.boot("a", "b", "c")
	v.mustBeSaved("c")
}

// restart restarts one node while another is down. The third then runs its singletons again.
func (v *voters) restart() {
	v.stopAlone("a")
	v.nodes["b"].stop()
	v.boot("b")
	v.nodes["c"].is(`{ok, Next} = veche:await(node(), infinity), Next =/= Own`, "true")
	v.mustBeSaved("c")
}

// apart restarts two peers in turn, which have never met the third. To them, that is like a plain veche elect.
func (v *voters) apart() {
	for name, other := range map[string]string{"a": "b", "b": "a"} {
		v.nodes[name].until(`veche_app:others() -- [` + other + `@localhost] =:= [<<"c">>]`)
		v.stopAlone(name)
		v.boot(name)
	}
}

// slowEndpoint stops all nodes together. The last child of c ends only when the others have gone.
func (v *voters) slowEndpoint() {
	v.nodes["c"].is(`persistent_term:put(request, fun() -> veche_trees:until(fun() -> nodes() =:= [] end) end)`, "ok")
	for _, n := range v.nodes {
		must(v.t, n.Survey())
		fmt.Fprintln(n.Input, "init:stop().")
	}
	for _, n := range v.nodes {
		n.awaitEnd()
	}
	v.boot("a", "b", "c")
	v.mustBeSaved("c")
}

// endlessJob has a singleton that never ends. The voter still stops, and says what that costs.
func (v *voters) endlessJob() {
	v.stopAlone("a")
	v.nodes["c"].is(`persistent_term:put(save_ms, infinity)`, "ok")
	v.nodes["b"].stop()
	v.nodes["b"].printed("singletons on c@localhost have not stopped")
}

// shrink deploys a list of one node to all three, and then removes the other two.
func (v *voters) shrink() {
	v.list = "a"
	for _, name := range []string{"a", "b", "c"} {
		v.stopAlone(name)
		v.boot(name)
	}
	v.stopAlone("b")
	v.stopAlone("c")
	v.nodes["a"].is(`veche_tenant:count_all(60)`, "[2]")
}

// crashLoop has a node start and stop that has no connection to b, and so sees no quorum without itself.
func (v *voters) crashLoop() {
	v.stopAlone("c")
	v.nodes["b"].is(`erlang:set_cookie(c@localhost, other)`, "true")
	for range 2 {
		c := v.node("c", v.ebin, v.settings("c"), "-connect_all false")
		c.until(`nodes() =:= [a@localhost]`)
		v.nodes["c"] = c
		v.stopAlone("c")
	}
}
