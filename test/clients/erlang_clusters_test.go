//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Goal: names lead only to the masters of a node's own application. Method: three clusters share a mesh and an
// election's name. A client of one has another release, and spells the voter's address differently.
func TestErlang_OtherApplicationsAreNotReached(t *testing.T) {
	t.Parallel()
	p, ebin, port := newErlangProject(t), compileProbe(t, erlangApp), freePort(t)
	shop := p.release("shop", ebin)("shop", `{nodes, [shop@localhost]}, {ttl, 300000}, {port, `+port+`}`)
	mail := p.release("mail", ebin)("mail", aloneInNodes(t, "mail")+`, {ttl, 300000}`)
	bare := p.node("bare", ebin, aloneInNodes(t, "bare")+`, {ttl, 300000}`)
	web := p.release("web", ebin)("web",
		`{endpoints, "127.0.0.1:`+port+`"}, {secret, veche_cookie:secret(erlang:get_cookie())}, {ttl, 300000}`)
	masters := []*erlangShell{shop, mail, bare}
	for _, n := range append(masters, web) {
		n.is(`[pong = net_adm:ping(N) || N <- [shop@localhost, mail@localhost, bare@localhost]], global:sync()`, "ok")
	}
	for _, n := range masters {
		n.is(`{veche:await(job, 300), veche:whereis_name(job)}`, "{{error,timeout},undefined}")
		n.is(`veche_probe:lead(job), veche:call(job, hello, infinity)`, n.name)
		web.findsWithoutAsking("job", shop)
		web.is(`veche:call(job, hello, infinity)`, shop.name)
	}
}

// aloneInNodes returns the settings of a node that is a cluster by itself.
func aloneInNodes(t *testing.T, name string) string {
	return fmt.Sprintf(`{nodes, [%s@localhost]}, {port, %s}`, name, freePort(t))
}

// release lays the application out as a release of that name, and returns a function that starts a node of it.
func (p *erlangProject) release(name, ebin string) func(node, settings string) *erlangShell {
	root := p.t.TempDir()
	own := filepath.Join(root, "lib/veche-0.1.0/ebin")
	must(p.t, os.CopyFS(own, os.DirFS(ebin)))
	must(p.t, os.Mkdir(filepath.Join(root, "releases"), 0o700))
	runIn(p.t, root, p.env, "erl", "-noinput", "-eval", fmt.Sprintf(`
		{ok, Boot} = file:read_file(code:root_dir() ++ "/bin/start_clean.boot"),
		ok = file:write_file("start.boot", term_to_binary(setelement(2, binary_to_term(Boot), {%q, "1"}))),
		halt()`, name))
	return func(node, settings string) *erlangShell {
		return p.node(node, own, settings, "-boot '"+root+"/start'", "-kernel net_ticktime 600")
	}
}

// Goal: two clusters of one release have one master while they are connected. Method: green waits for blue's master
// and lock, and takes over. Then they are parted until each has a master. No wait can end by the long TTL.
func TestErlang_BlueAndGreenHaveOneMaster(t *testing.T) {
	t.Parallel()
	blue, green := blueAndGreen(t, 300000)
	green.is(`{veche:term(job), veche:call(job, hello, infinity)}`, "{{error,not_master},blue@localhost}")
	blue.is(`veche:trans(lock, fun() -> erpc:call(green@localhost, veche, trans, [lock, fun erlang:node/0, 0]) end,
		infinity)`, "{ok,{error,busy}}")

	blue.is(`veche:end_term(job), veche:call(job, hello, infinity)`, green.name)
	blue.printed("begins no term of job while green@localhost")

	blue.is(`disconnect_node(green@localhost)`, "true")
	green.until(`nodes(connected) =:= []`) // an earlier ping would fail with the old connection
	blue.until(`element(1, veche:term(job)) =:= ok`)
	green.is(`{ok, Term} = veche:term(job), net_adm:ping(blue@localhost)`, "pong")
	blue.printed("ends its term of job, since green@localhost")
	blue.printed("begins no term of job while green@localhost")
	blue.is(`veche:term(job)`, "{error,not_master}")
	green.is(`veche:valid(Term)`, "true")

	// A node that has stopped its application answers no more, and is not waited for.
	blue.is(`application:stop(veche)`, "ok")
	green.is(`veche:end_term(job), veche:call(job, hello, infinity)`, green.name)
}

// Goal: a frozen master of another cluster is waited for until its term is over, and no longer. Method: wake it as
// soon as the other one has begun. The connection outlasts the test.
func TestErlang_FrozenMasterOfAnotherClusterIsWaitedOut(t *testing.T) {
	t.Parallel()
	blue, green := blueAndGreen(t, 8000)
	blue.is(`{ok, Term} = veche:term(job), ok`, "ok")
	must(t, blue.First.Signal(syscall.SIGSTOP))
	green.until(`element(1, veche:term(job)) =:= ok`)
	begun := green.eval(`os:system_time(millisecond)`)
	must(t, blue.First.Signal(syscall.SIGCONT))
	blue.is(`veche_term:promised(Term) - veche_term:clock() + os:system_time(millisecond) < `+begun, "true")
}

// blueAndGreen returns two connected clusters of one node and one release. Blue is the master of job, and green,
// which has the larger tokens, waits for it.
func blueAndGreen(t *testing.T, ttlMs int) (blue, green *erlangShell) {
	p, ttl := newErlangProject(t), fmt.Sprintf(`, {ttl, %d}`, ttlMs)
	start := p.release("shop", compileProbe(t, erlangApp))
	blue = start("blue", aloneInNodes(t, "blue")+ttl)
	blue.is(`veche_probe:lead(job), veche:call(job, hello, infinity)`, blue.name)
	p.env = append(p.env, "STATE_DIRECTORY="+t.TempDir()) // as on another machine
	green = start("green", aloneInNodes(t, "green")+ttl)
	green.is(`net_adm:ping(blue@localhost), element(1, veche:await(job, 30000))`, "ok")
	green.findsWithoutAsking("job", blue)
	green.is(`veche_probe:lead(job)`, "ok")
	green.printed("begins no term of job while blue@localhost")
	return blue, green
}
