//go:build zookeeper && record && linux

package zookeeper

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// Goal: make test has files that a real ZooKeeper has written, without needing Java. It replaces those in internal/protocols/zkfile/testdata.
func TestRecord_Files(t *testing.T) {
	t.Setenv("_JAVA_OPTIONS", "-Dznode.container.checkIntervalMs=100")
	small := []string{longSessions, "snapCount=30", "preAllocSize=1", "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
	keep := func(name, dir string) {
		to := filepath.Join(recorded, name)
		testenv.Check(t, os.RemoveAll(to))
		testenv.Check(t, os.CopyFS(filepath.Join(to, "version-2"), os.DirFS(filepath.Join(dir, "version-2"))))
	}
	save := func(name string, r recording) {
		testenv.Check(t, os.WriteFile(filepath.Join(recorded, name+".json"), must(json.MarshalIndent(r, "", " ")), 0o600))
	}

	e := originals(t, 1, 1) // it writes what ZooKeeper 3.5 does
	e[0].configure(append(small, "dataLogDir=./logs", "digest.enabled=false", "closeSessionTxn.enabled=false")...)
	owner := plantEverything(t, serve(e...)[0])
	save("alone", recording{treeText(t, e[0].port), owner.Hello})
	e[0].Kill()
	keep("alone", e[0].Dir())
	keep("alone-logs", filepath.Join(e[0].dir, "logs"))

	e = originals(t, 3, 201)
	for i, method := range []string{"", "snappy", "gz"} {
		e[i].configure(append(small, "reconfigEnabled=true", "snapshot.compression.method="+method)...)
	}
	owner = plantEverything(t, serve(e...)[0])
	for _, z := range e {
		z.Kill()
	}
	serve(e[1:]...) // the first stays behind, in the old epoch
	owner = must(connect(t, e[1].port, owner.Hello))
	owner.KeepAlive(20 * time.Millisecond)
	owner.expectAll(numbered(10, func(name string) zkwire.Request { return set("/app", name) })...)
	superAt(t, e[1].port).dismiss("201")
	owner.expect(zkwire.OK, set("/app", "last"))
	save("ensemble", recording{treeText(t, e[2].port), owner.Hello})
	for i, name := range []string{"lagging", "snappy", "gzip"} {
		e[i].Process().Kill() // the first has ended already
		keep(name, e[i].Dir())
	}
}

// dismiss removes a server from the ensemble by reconfig.
func (c client) dismiss(server string) {
	const xid, reconfig = 1000, 16
	var w zkwire.Writer
	at := w.Reserve()
	w.Int(xid)
	w.Int(reconfig)
	w.Buffer(nil)
	w.Text(server)
	w.Buffer(nil)
	w.Long(-1)
	w.End(at)
	must(c.Write(w.Bytes))
	if r := must(c.Await(xid)); r.Code != zkwire.OK {
		c.t.Fatalf("reconfig gets the code %d", r.Code)
	}
}

// plantEverything causes transactions of all kinds but reconfig, and returns the client that has /master.
func plantEverything(t *testing.T, address string) client {
	owner := must(connect(t, address, zkwire.Hello{Timeout: int32(longSession.Milliseconds())}))
	owner.KeepAlive(20 * time.Millisecond)
	owner.plantSample()
	owner.expect(zkwire.OK, create("/master", "", zkwire.Ephemeral))
	c := superAt(t, address)
	lasting, withStat, box := create("/app/lasting", "", zkwire.WithTTL), create("/app/имя", "\x00\xff", 0), create("/app/unused", "", zkwire.Container)
	lasting.Op, lasting.TTL, withStat.Op, box.Op = zkwire.OpCreateTTL, znode.TTLMax, zkwire.OpCreate2, zkwire.OpCreateContainer
	acl := []zkwire.ACL{{Perms: zkwire.PermRead, Identity: zkwire.Identity{Scheme: "ip", ID: "10.0.0.0/8"}}, {Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "sasl", ID: "kafka"}}}
	multi := func(parts ...zkwire.Request) zkwire.Request { return zkwire.Request{Op: zkwire.OpMulti, Parts: parts} }
	c.expectAll(lasting, withStat, box, set("/", "root"), zkwire.Request{Op: zkwire.OpSetACL, Path: withStat.Path, ACL: acl, Number: zkwire.AnyVersion},
		multi(create("/multi", "", 0), create("/multi/a", "", 0), set("/multi", "b"), zkwire.Request{Op: zkwire.OpCheck, Path: "/multi", Number: 1}, remove("/multi/a")),
		multi(create("/failed", "", 0), remove("/missing"), set("/app", "failed")),
		create("/zookeeper/quota/multi", "", 0), create("/zookeeper/quota/multi/zookeeper_limits", "count=100,bytes=-1", 0),
		create("/zookeeper/quota/multi/zookeeper_stats", "count=0,bytes=0", 0), create("/multi/counted", "12345", 0))
	c.expect(zkwire.NoNode, remove("/missing"))
	box.Path = "/emptied"
	c.expectAll(box, create("/emptied/a", "", 0), remove("/emptied/a"), create("/multi/gone", "", zkwire.Ephemeral))
	if !testenv.Await(hang, 50*time.Millisecond, func() bool { return !slices.Contains(c.children("/"), "emptied") }) {
		t.Fatal("the container stays")
	}
	c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	for _, q := range numbered(10, func(name string) zkwire.Request { return create("/app/"+name, name, 0) }) {
		owner.expect(zkwire.OK, q)
	}
	return owner
}
