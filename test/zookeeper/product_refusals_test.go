package zookeeper

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

const annsPassword = "password of ann"

// jaasFile returns a file with the users ann, root and super, and those of more.
func jaasFile(t testing.TB, more string) string {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	testenv.Check(t, os.WriteFile(file, fmt.Appendf(nil, "Server {\n org.apache.zookeeper.server.auth.DigestLoginModule required\n"+
		" user_ann=%q user_root=\"r\" user_super=\"s\" %s;\n};\n", annsPassword, more), 0o600))
	return file
}

func (c client) logIn(code zkwire.Code, user, password string) client {
	c.t.Helper()
	if r, err := c.LogIn(user, password); err != nil || r.Code != code {
		c.t.Fatalf("the login of %s gets the code %d, want %d: %v", user, r.Code, code, err)
	}
	return c
}

// mustBeTurnedAway sends a request for which the client lacks an identity.
func (c client) mustBeTurnedAway(q zkwire.Request) {
	c.t.Helper()
	xid, last := must(c.Send(q)), zktest.Reply{}
	for r, err := c.Receive(); err == nil; r, err = c.Receive() {
		if last = r; r.Code != zkwire.AuthRequired {
			c.t.Fatalf("operation %d gets the code %d", q.Op, r.Code)
		}
	}
	if last.Xid != xid {
		c.t.Fatalf("operation %d gets no reply", q.Op)
	}
}

// Goal: where a login is required, a stranger gets no request served, no session and no entry in Raft's log, and cannot stay.
func TestRequireAuth_AStrangerLeavesNoTrace(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		setWatches := zkwire.Request{Op: zkwire.OpSetWatches, Known: &zkwire.KnownWatches{Data: []string{"/"}}}
		for _, q := range []zkwire.Request{get("/"), create("/a", "", 0), create("/a", strings.Repeat("x", 100_000), 0), pingRequest, setWatches, {Op: zkwire.OpClose}} {
			c := open(bed, n1, patient)
			c.expect(zkwire.OK, digestLogin("made:up"))
			c.mustBeTurnedAway(q)
			mustBeExpired(bed, n1, "a stranger", c.Hello)
		}
		open(bed, n1, patient).logIn(zkwire.AuthFailed, "ann", "wrong").awaitHangUp()
		open(bed, n1, patient).expect(zkwire.AuthFailed, zkwire.Request{Op: zkwire.OpSASL, Data: bytes.Repeat([]byte{0x60}, 12_000)})
		open(bed, n1, 0).awaitHangUp()
		for _, line := range []string{"it has proved no identity", `password for SASL is wrong" user=ann`, "it logs in by Kerberos", "it has not logged in in time"} {
			n1.MustLog(line)
		}
		if r := n1.Status(); r.ZooKeeper.Nodes != 0 || r.Floor != 0 { // the first session makes the tree
			bed.Errorf("the member reports %+v and the floor %d", r.ZooKeeper, r.Floor)
		}
		open(bed, n1, patient).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, create("/a", "", 0))
		if r := n1.Status(); r.ZooKeeper.Sessions != 1 {
			bed.Errorf("after a login the member reports %+v", r.ZooKeeper)
		}
	})
}

// Goal: a server refuses settings that cannot work, and a port without TLS beyond this machine, also if it has keys.
func TestPort_WrongSettingsAreRefused(t *testing.T) {
	virtual(t, 0, testbed.Options{TLS: true}, func(bed *testbed.Cluster) {
		n1 := bed.Add("n1")
		for setting, want := range map[string]string{
			"--listen-zookeeper=0.0.0.0:2181":           "has no TLS: use --listen-zookeeper-tls",
			"--listen-zookeeper=https://127.0.0.1:2181": "asks for TLS",
			"--listen-zookeeper=" + n1.ClientAddr():     "--listen-zookeeper",
			"--zookeeper-session-timeout=100ms-1s":      "must lie within 500ms",
			"--zookeeper-super-digest=root:secret":      "must be NAME:HASH",
			"--zookeeper-max-buffer=9":                  "at least 1KiB",
			"--zookeeper-max-client-connections=-1":     "0 for no limit",
			"--zookeeper-container-delay=0s":            "positive time",
		} {
			n1.Serve(setting)
			n1.MustExit(want)
		}
	})
}
