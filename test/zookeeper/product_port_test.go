//go:build system

package zookeeper

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/zkapi"
	"veche/internal/protocols/zkauth"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

// Goal: a frame that cannot be read closes only its connection, after the replies to the requests before it. What is not served gets
// ZooKeeper's code, and a refusal that clients repeat is logged once. The sockets are real, since the kernel resets one that is closed with unread input.
func TestPort_BadFramesAndRefusals(t *testing.T) {
	t.Parallel()
	bed := processes(t, 1, testbed.Options{})
	n1 := bed.Members[0]
	bystander := livelyAt(bed, n1)
	for name, frame := range map[string][]byte{
		"oversized": binary.BigEndian.AppendUint32(nil, zkwire.FrameMax+1),
		"negative":  {0xff, 0xff, 0xff, 0xff},
		"empty":     {0, 0, 0, 0},
		"cut short": {0, 0, 0, 13, 0, 0, 0, 3, 0, 0, 0, 4, 0x7f, 0, 0, 0, '/'},
	} {
		c, first, second := open(bed, n1, patient), create("/"+name, "", zkwire.Ephemeral), get("/"+name)
		first.Xid, second.Xid = 1, 2
		var w zkwire.Writer
		w.Request(&first)
		w.Request(&second)
		must(c.Write(slices.Concat(w.Bytes, frame, make([]byte, 20_000))))
		if codes := c.awaitHangUp(); !slices.Equal(codes, []zkwire.Code{zkwire.OK, zkwire.OK}) {
			t.Errorf("before a frame that is %s the replies are %v", name, codes)
		}
		resumeAt(bed, n1, c).expect(zkwire.OK, get("/"+name))
	}
	const reconfig = 16
	for _, q := range []zkwire.Request{{Op: reconfig}, {Op: 999}, create("/zookeeper/quota/q", "", 0)} {
		bystander.expect(zkwire.Unimplemented, q)
	}
	for _, q := range []zkwire.Request{{Op: zkwire.OpSASL}, {Op: zkwire.OpSASL}, {Op: zkwire.OpAuth, Path: "kerberos"}, {Op: zkwire.OpAuth, Path: "digest", Data: make([]byte, zkauth.IdentityBytesMax)}} {
		c := open(bed, n1, patient)
		c.expect(zkwire.AuthFailed, q)
		c.awaitHangUp()
	}
	if answer := fourLetters(bed, "tcp", n1.ZooKeeperAddr(), "GET / HTTP/1.0\r\n\r\n"); answer != "" {
		t.Errorf("HTTP is answered with %q", answer)
	}
	for _, has := range []bool{false, true} {
		if c := must(connect(t, n1.ZooKeeperAddr(), zkwire.Hello{Timeout: 1 << 30, HasReadOnly: has})); c.Hello.HasReadOnly != has || c.Hello.Timeout != 40_000 {
			t.Errorf("with the read-only byte %v, the answer is %+v", has, c.Hello)
		}
	}
	bystander.expect(zkwire.OK, get("/"))
	n1.Stop() // so that its log is complete
	if n := strings.Count(n1.Log(), "SASL"); n != 1 {
		t.Errorf("the log has %d lines on SASL", n)
	}
}

// Goal: a learner serves sessions, and veche status, the metrics and the four-letter commands show the tree and each member's
// connections. A member without the port shows nothing until there is a tree.
func TestPort_IsShownAlsoOnALearner(t *testing.T) {
	t.Parallel()
	bed := withoutPort(t, 0, testbed.Options{})
	n1, n2 := bed.Add("n1"), bed.Add("n2")
	bed.Found(n1)
	n2.Serve("--join", n1.ClientAddr(), "--learner", "--listen-zookeeper", n2.ZooKeeperAddr())
	bed.Settle()
	if r := n1.Status(); r.ZooKeeper != nil || metricAt(bed, n1, "veche_zookeeper_nodes") != -1 {
		t.Fatalf("without a tree and a port there is %+v", r.ZooKeeper)
	}
	c := livelyAt(bed, n2)
	c.expectAll(create("/a", "", zkwire.Ephemeral), watch("/a"), watch("/"), zkwire.Request{Op: zkwire.OpSync, Path: "/"})
	endpoints := "--endpoints=" + n1.ClientAddr()
	vecheSays(bed, `(?s)learner.*\nZooKeeper's tree has 5 nodes and 1 session at zxid 0x2, .*\nn2 serves ZooKeeper's clients at `+n2.ZooKeeperAddr()+` \(connections: 1, watches: 2\)\n`, "status", endpoints)
	var status struct {
		Members []struct{ Report api.StatusReport }
	}
	testenv.Check(t, json.Unmarshal([]byte(vecheSays(bed, `"zookeeper"`, "status", "-o", "json", endpoints)), &status))
	if without, with := status.Members[0].Report.ZooKeeper, status.Members[1].Report.ZooKeeper; without.TreeReport != with.TreeReport || without.Address != "" || with.Connections != 1 {
		t.Errorf("the members report %+v and %+v", without, with)
	}
	for name, want := range map[string]float64{"nodes": 5, "sessions": 1, "connections": 1, "watches": 2, "zxid": 2} {
		if got := metricAt(bed, n2, "veche_zookeeper_"+name); got != want {
			t.Errorf("the metric of %s is %v, want %v", name, got, want)
		}
	}
	for word, want := range map[string]string{
		"ruok": "imok", "isro": "rw", "srvr": "Mode: observer\nNode count: 5\n", "stat": "Connections: 1\n", "mntr": "zk_watch_count\t2\n",
		"conf": "maxSessionTimeout=40000\n", "envi": "zookeeper.version=3.9.0", "dump": "dump is not executed",
	} {
		if got := fourLetters(bed, "tcp", n2.ZooKeeperAddr(), word); !strings.Contains(got, want) {
			t.Errorf("%s is answered with %q, which lacks %q", word, got, want)
		}
	}
}

// Goal: the settings work in a file and as variables, with a unix socket beside a port, and the super digest passes an ACL.
func TestPort_SettingsInAFileAndVariables(t *testing.T) {
	t.Parallel()
	bed := withoutPort(t, 0, testbed.Options{})
	n1, dir := bed.Add("n1"), must(os.MkdirTemp("", "zk")) // the name of a socket must be short
	defer os.RemoveAll(dir)
	n1.Env = []string{"VECHE_ZOOKEEPER_SUPER_DIGEST=" + zkapi.Digest("root:secret")}
	file, socket := filepath.Join(dir, "veche.yaml"), filepath.Join(dir, "zk")
	testenv.Check(t, os.WriteFile(file, fmt.Appendf(nil, "listen-zookeeper: %s,unix://%s\nzookeeper-session-timeout: 50s-1m\n", n1.ZooKeeperAddr(), socket), 0o600))
	n1.Flags = []string{"--config", file}
	bed.Found(n1)
	c := open(bed, n1, patient)
	if conf := fourLetters(bed, "unix", socket, "conf"); c.Hello.Timeout != 50_000 || !strings.Contains(conf, "maxSessionTimeout=60000") {
		t.Errorf("the timeout is %d ms, and the socket says %q", c.Hello.Timeout, conf)
	}
	c.expect(zkwire.OK, protectedNode("/secret"))
	c.expect(zkwire.NoAuth, get("/secret"))
	c.expect(zkwire.OK, digestLogin("root:secret"))
	c.expect(zkwire.OK, get("/secret"))
}
