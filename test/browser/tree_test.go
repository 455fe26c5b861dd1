//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// shows waits until the texts of the elements of a selector have some parts.
func (b *tab) shows(selector string, parts ...string) {
	b.t.Helper()
	await(b.t, fmt.Sprintf("%s shows %.200q", selector, parts), shownMax, func() (bool, string) {
		text := js[string](b, fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.innerText).join("\n")`, selector))
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) }), text
	})
}

// follow presses the link of the tree's page that has a text.
func (b *tab) follow(text string) {
	b.t.Helper()
	js[bool](b, fmt.Sprintf(`[...document.querySelectorAll("#tree-page .link")].find((e) => e.textContent === %q).click() ?? true`, text))
}

// Goal: a person can walk through ZooKeeper's tree and sessions, sees names and data as text, and nothing that is protected.
// A cluster without a tree shows no panel. Method: a real member with nodes that have markup, binary and huge data, and many children.
func TestPage_ShowsZooKeepersTree(t *testing.T) {
	m := testbed.Options{ZooKeeper: true}.Processes(t, 1).Members[0]
	b, origin := open(t), "http://"+m.HTTPAddr()
	b.visit(origin + "/")
	b.shows("#members", "leader")
	if js[bool](b, `!document.getElementById("p-tree").hidden`) {
		t.Error("there is a panel without a tree")
	}

	client, err := zktest.Connect(m.ZooKeeperAddr(), zkwire.Hello{Timeout: 40_000})
	testenv.Check(t, err)
	defer client.Close()
	client.KeepAlive(shownMax)
	const markup = `<img src=x onerror="owned=1">&amp;?#%2F+я`
	ann := []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "digest", ID: "ann:secret"}}, {Perms: zkwire.PermCreate, Identity: zktest.Open[0].Identity}}
	all := zkwire.Request{Op: zkwire.OpMulti}
	create := func(path, data string, flags int32, acl []zkwire.ACL) {
		all.Parts = append(all.Parts, zkwire.Request{Op: zkwire.OpCreate, Path: path, Data: []byte(data), Number: flags, ACL: acl})
	}
	create("/"+markup, hostile, zkwire.Ephemeral, slices.Concat(ann, zktest.Open))
	create("/binary", "\x00\xff<b>", 0, zktest.Open)
	create("/closed", "secret", 0, ann)
	create("/closed/secret", "", zkwire.Ephemeral, zktest.Open)
	create("/huge", strings.Repeat("w", 500_000), 0, zktest.Open)
	create("/"+strings.Repeat("long", 50_000), "", 0, zktest.Open)
	create("/many", "", zkwire.Container, zktest.Open)
	for range 250 {
		create("/many/n-", "", zkwire.Sequential, zktest.Open)
	}
	all.Parts = append(all.Parts, zkwire.Request{Op: zkwire.OpCreateTTL, Path: "/ttl", Number: zkwire.WithTTL, TTL: 3_600_500, ACL: zktest.Open})
	_, err = client.Do(all)
	testenv.Check(t, err)

	b.shows("#tree-size", "262 nodes, 1 session")
	session, dir := fmt.Sprintf("%#x", client.Hello.Session), artifacts(t)
	open := func(name string, parts ...string) {
		t.Helper()
		b.press("#tree-nodes")
		b.shows("#tree-page tbody", markup+"\tephemeral, of "+session, "closed\tprotected", "long…", "many\tcontainer\t0 B\t250", "TTL of 3600.5 s")
		if name != "" {
			b.follow(name)
		}
		b.shows("#tree-page", parts...)
		if js[bool](b, `"owned" in window || document.querySelector("img") !== null || document.body.innerText.includes("secret")`) {
			t.Errorf("the page of %q has markup or a secret", name)
		}
	}
	open("")
	b.pictures(dir, "tree")
	open(markup, hostile, "digest:ann:x:rwcda")
	open("binary", "00 ff 3c 62 3e")
	open("closed", "An ACL protects")
	open("huge", "488.3 KiB, only the beginning", "www")
	b.picture(dir, "tree-huge", "light", 1400)
	open("many", "n-0000000099")
	b.press("#tree-next")
	b.shows("#tree-page tbody", "n-0000000100", "n-0000000199")
	b.press("#tree-back")
	b.shows("#tree-page tbody", "n-0000000000")
	js[bool](b, `(e => { e.value = "n-000000024"; e.form.requestSubmit(); return true; })(document.getElementById("tree-from"))`)
	b.shows("#tree-page tbody tr:first-child, #tree-next:disabled", "n-0000000240", "Next")
	b.picture(dir, "tree-paged", "dark", 1400)
	b.press("#tree-sessions")
	b.shows("#tree-page tbody", session+"\t"+client.LocalAddr().String()+"\tto n1, heard ", "\t40 s\t/"+markup)
	b.picture(dir, "tree-sessions", "light", 1400)
	b.follow("/" + markup)
	b.shows("#tree-page pre", hostile)
	b.quiet(origin)

	_, err = client.Do(zkwire.Request{Op: zkwire.OpClose})
	testenv.Check(t, err)
	b.press("#tree-again")
	b.shows("#tree-page", "does not exist")
	res, err := http.Get(origin + "/zookeeper/sessions?from=x")
	testenv.Check(t, err)
	if res.Body.Close(); res.StatusCode != http.StatusBadRequest {
		t.Errorf("a malformed id is answered with %s", res.Status)
	}
	m.Kill()
	b.press("#tree-sessions")
	b.shows("#tree-page", "does not answer")
}
