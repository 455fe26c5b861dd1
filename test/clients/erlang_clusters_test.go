//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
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
