//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// players uses the guide's module Game. Each function that checks games returns those for which something was wrong.
const players = `defmodule Play do
	def run(more \\ []), do: elem(:supervisor.start_child(:tree, :veche.child_spec([%s] ++ more)), 0)
	def open(ids), do: Enum.reject(ids, &(Game.start(&1, :ann) == :ok and Game.join(&1, :bob) == [:ann] and
		Game.start(&1, :cy) == {:error, :already_started}))
	def have(player), do: Enum.reject(1..30, &(Game.exists?(&1) and player in Game.join(&1, :guest)))
	def stop(ids) do
		Enum.reject(ids, fn id ->
			{:ok, pid} = :veche.await({:games, id}, 60_000)
			Game.stop(id) == :ok and not Game.exists?(id) and not :erpc.call(node(pid), Process, :alive?, [pid])
		end)
	end
	def idle(id) do
		{:ok, pid} = :veche.await({:games, id}, 60_000)
		Game.join(id, :dan)
		:ok = GenServer.stop(pid, {:shutdown, :idle})
	end
	def until_spread do
		spread = :veche_tenant.shards(:games) == 16
		with [] <- have(:bob), do: if(spread, do: [], else: until_spread())
	end
end`

// Goal: the game server of the guide from Horde is no worse off than there. A game can be used once it is started, and
// keeps its state while a node joins or stops. After its own stop it is gone for good, and after a kill it has its
// last save. With on_demand, it keeps its state over an idle stop. Method: compile the guide's module, and play on two
// nodes.
func TestElixir_GameFromHorde(t *testing.T) {
	t.Parallel()
	const page = erlangApp + "/../elixir.md#migrating-from-horde"
	e := newSetNodes(t, compileProbe(t, erlangApp), startService(t).erlangSetting())
	_, options, _ := strings.Cut(testenv.PageText(t, page), "`{:veche, ")
	options, _, _ = strings.Cut(options, "}`")
	e.write(map[string]string{"game.ex": testenv.CodeBlocks(t, page, "elixir", 1)[0] + fmt.Sprintf(players, options)})
	env := append(e.env, "LC_ALL=C.UTF-8")
	runIn(t, e.dir, env, "elixirc", "--warnings-as-errors", "-pa", e.ebin, "game.ex")
	library := runIn(t, e.dir, env, "elixir", "-e", "IO.write(:code.lib_dir(:elixir))")
	start := func(name string) *erlangShell {
		n := e.node(name, e.ebin, e.place+", {ttl, 10000}", "-pa '"+library+"/ebin'")
		n.is(`pong = net_adm:ping(a@localhost), veche_tenant:run(#{}), 'Elixir.Play':run()`, "ok")
		return n
	}
	a := start("a")
	a.until(`veche_tenant:shards(games) =:= 32`)
	a.is(`'Elixir.Play':open(lists:seq(1, 40))`, "[]")
	b := start("b")
	a.is(`'Elixir.Play':until_spread()`, "[]")
	a.is(`[{'Elixir.Play':stop(Ids), 'Elixir.Play':open(Ids), 'Elixir.Play':stop(Ids)} || Ids <- [lists:seq(31, 40)]]`,
		"[{[],[],[]}]")
	b.is(`veche_tenant:stop()`, "ok")
	a.is(`{'Elixir.Play':have(bob), veche:keys(games) =:= {ok, lists:seq(1, 30)}}`, "{[],true}")

	b.is(`veche_tenant:run(#{}), 'Elixir.Play':run()`, "ok")
	a.is(`'Elixir.Play':until_spread()`, "[]")
	a.is(`'Elixir.Play':open(lists:seq(31, 60))`, "[]")
	must(t, b.end(0))
	a.until(`veche_tenant:shards(games) =:= 32`)
	a.is(`{'Elixir.Play':have(bob), lists:all(fun 'Elixir.Game':'exists?'/1, lists:seq(31, 60))}`, "{[],true}")

	a.is(`veche_tenant:stop(), veche_tenant:run(#{}), 'Elixir.Play':run([{on_demand, true}])`, "ok")
	a.is(`[ok = 'Elixir.Play':idle(Id) || Id <- lists:seq(1, 30)], 'Elixir.Play':have(dan)`, "[]")
	a.is(`'Elixir.Play':idle(99), veche:get(<<"game-99">>)`, "{ok,undefined}") // it was never started
}
