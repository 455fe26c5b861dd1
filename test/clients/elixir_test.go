//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the guide for Elixir works as it is written, with at most ten lines up to a passing test.
// Method: put its blocks where it says, in a new project, and run its commands.
func TestElixir_Guide(t *testing.T) {
	t.Parallel()
	p := newErlangProject(t)
	p.env = append(p.env, "HEX_OFFLINE=1", "LC_ALL=C.UTF-8", "VECHE_PLATFORM=none")
	page, err := os.ReadFile(erlangApp + "/../elixir.md")
	must(t, err)
	var blocks []string
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?) *```").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, strings.ReplaceAll(block[1], "https://HOST/veche.git", "file://"+p.repository))
	}
	if len(blocks) != 13 || !strings.Contains(p.block("elixir"), strings.TrimSpace(blocks[0])) {
		t.Fatalf("the guide has %d blocks, and must begin with the README's line", len(blocks))
	}
	witness := blocks[9]
	blocks = slices.Concat(blocks[1:9], blocks[10:])
	if lines := strings.Count(strings.Join(blocks[1:5], ""), "\n"); lines > 10 {
		t.Errorf("the user must write %d lines", lines)
	}
	run := func(script string, want ...string) {
		t.Helper()
		out := runIn(t, p.dir, p.env, "sh", "-ec", script)
		for _, part := range want {
			if !strings.Contains(out, strings.TrimSpace(part)) {
				t.Fatalf("%s has not printed %q:\n%s", script, part, out)
			}
		}
	}
	insert := func(file, after, text string) {
		old, err := os.ReadFile(filepath.Join(p.dir, file))
		must(t, err)
		p.write(map[string]string{file: replaceOnce(t, string(old), after, after+text)})
	}
	run(blocks[0])
	p.dir = filepath.Join(p.dir, "demo")
	insert("mix.exs", "defp deps do\n    [\n", blocks[1])
	p.write(map[string]string{"config/runtime.exs": blocks[2] + "config :veche, ttl: 300_000\n"}) // no stall ends a term
	insert("lib/demo/application.ex", "children = [\n", blocks[3])
	insert("test/demo_test.exs", "doctest Demo\n", blocks[4])
	// The pipe stays open until the steward has exited, which might warn after the node's end.
	run("("+blocks[5]+") 2>&1 | tee out; ! grep 'WARN\\|died' out", blocks[6])

	build, start, _ := strings.Cut(strings.TrimSpace(blocks[7]), "\n")
	run(build)
	start = "'ERL_FLAGS=-veche port " + freePorts(t, "a", "b", "c") + "' " + start
	var nodes []*erlangShell
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, p.shell(name, "env "+replaceOnce(t, start, "RELEASE_NODE=a", "RELEASE_NODE="+name)))
	}
	_, err = fmt.Fprintln(nodes[0].Input, `Stream.repeatedly(fn -> Process.sleep(50); :veche.members(:counter) end) |> Enum.find(&match?({:ok, [_, _, _]}, &1)) && "all" <> " met"`)
	must(t, err)
	nodes[0].printed("all met")
	nodes[0].printed("/.local/state/veche/demo/a@localhost")

	// With a database, the release needs no name. It starts although the database is down.
	p.write(map[string]string{"_build/prod/rel/demo/releases/0.1.0/runtime.exs": "import Config\n" + witness})
	n := p.shell("d", fmt.Sprintf(`env RELEASE_NODE=d@localhost DATABASE_URL=ecto://app@%s/app `+
		`'ERL_FLAGS=-veche listen_peer \"%s\"' _build/prod/rel/demo/bin/demo start_iex`,
		testenv.FreeAddr(t), testenv.FreeAddr(t)))
	n.printed("connection refused")
	_, err = fmt.Fprintln(n.Input, `IO.puts("the row is " <> List.to_string(:veche_home.release_name()) <> ".")`)
	must(t, err)
	n.printed("the row is demo.")

	p.write(map[string]string{"shards.exs": blocks[8]})
	run(`MIX_ENV=test mix run -e '{:ok, _} = :veche.start_child({:a, 1}, {Agent, fn -> 0 end}); :veche.await({:a, 1}, 60_000)
		:sys.get_state(:veche_logger); Logger.flush()'`, "is the master of {a,1}, with the token")
	quiet := strings.Split(blocks[10], "\n")
	insert("config/runtime.exs", "import Config\n", quiet[0]+"\n")
	insert("lib/demo/application.ex", "def start(_type, _args) do\n", quiet[1]+"\n")
	run(`MIX_ENV=test mix run shards.exs >out 2>&1; cat out; ! grep -i 'info' out`, blocks[9])
}
