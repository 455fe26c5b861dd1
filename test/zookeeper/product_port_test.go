package zookeeper

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/zkapi"
	"veche/internal/protocols/zkauth"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

// Goal: a frame that cannot be read closes only its connection, after the replies to the requests before it. What is not served gets
// ZooKeeper's code, and a refusal that clients repeat is logged once.
func TestPort_BadFramesAndRefusals(t *testing.T) {
	s := productStage(t, cluster.Options{})
	bystander := s.livelyAt(0)
	for name, frame := range map[string][]byte{
		"oversized": binary.BigEndian.AppendUint32(nil, zkwire.FrameMax+1),
		"negative":  {0xff, 0xff, 0xff, 0xff},
		"empty":     {0, 0, 0, 0},
		"cut short": {0, 0, 0, 13, 0, 0, 0, 3, 0, 0, 0, 4, 0x7f, 0, 0, 0, '/'},
	} {
		c, first, second := s.open(0, patient), create("/"+name, "", zkwire.Ephemeral), get("/"+name)
		first.Xid, second.Xid = 1, 2
		var w zkwire.Writer
		w.Request(&first)
		w.Request(&second)
		must(c.Write(slices.Concat(w.Bytes, frame, make([]byte, 20_000))))
		if codes := c.awaitHangUp(); !slices.Equal(codes, []zkwire.Code{zkwire.OK, zkwire.OK}) {
			t.Errorf("before a frame that is %s the replies are %v", name, codes)
		}
		s.resumeAt(0, c).expect(zkwire.OK, get("/"+name))
	}
	const reconfig = 16
	for _, q := range []zkwire.Request{{Op: reconfig}, {Op: 999}, create("/zookeeper/quota/q", "", 0)} {
		bystander.expect(zkwire.Unimplemented, q)
	}
	for _, q := range []zkwire.Request{{Op: zkwire.OpSASL}, {Op: zkwire.OpSASL}, {Op: zkwire.OpAuth, Path: "kerberos"}, {Op: zkwire.OpAuth, Path: "digest", Data: make([]byte, zkauth.IdentityBytesMax)}} {
		c := s.open(0, patient)
		c.expect(zkwire.AuthFailed, q)
		c.awaitHangUp()
	}
	if n := strings.Count(s.Log(0), "SASL"); n != 1 {
		t.Errorf("the log has %d lines on SASL", n)
	}
	if answer := fourLetters("tcp", s.ports[0], "GET / HTTP/1.0\r\n\r\n"); answer != "" {
		t.Errorf("HTTP is answered with %q", answer)
	}
	for _, has := range []bool{false, true} {
		if c := must(connect(t, s.ports[0], zkwire.Hello{Timeout: 1 << 30, HasReadOnly: has})); c.Hello.HasReadOnly != has || c.Hello.Timeout != 40_000 {
			t.Errorf("with the read-only byte %v, the answer is %+v", has, c.Hello)
		}
	}
	bystander.expect(zkwire.OK, get("/"))
}

// Goal: a learner serves sessions, and veche status, the metrics and the four-letter commands show the tree and each member's
// connections. A member without the port shows nothing until there is a tree.
func TestPort_IsShownAlsoOnALearner(t *testing.T) {
	s := plannedProductStage(t, cluster.Options{Nodes: 2, Founders: 1})
	s.Nodes[0].Args, s.Nodes[1].Args = nil, append(s.Nodes[1].Args, "--learner")
	s.startAll()
	if r := s.statusOf(0); r.ZooKeeper != nil || s.metricAt(0, "veche_zookeeper_nodes") != -1 {
		t.Fatalf("without a tree and a port there is %+v", r.ZooKeeper)
	}
	c := s.livelyAt(1)
	c.expectAll(create("/a", "", zkwire.Ephemeral), watch("/a"), watch("/"), zkwire.Request{Op: zkwire.OpSync, Path: "/"})
	endpoints := "--endpoints=" + s.Nodes[0].Client
	s.vecheSays(`(?s)learner.*\nZooKeeper's tree has 5 nodes and 1 session at zxid 0x2, .*\nn2 serves ZooKeeper's clients at `+s.ports[1]+` \(connections: 1, watches: 2\)\n`, "status", endpoints)
	var status struct {
		Members []struct{ Report api.StatusReport }
	}
	testenv.Check(t, json.Unmarshal([]byte(s.vecheSays(`"zookeeper"`, "status", "-o", "json", endpoints)), &status))
	if without, with := status.Members[0].Report.ZooKeeper, status.Members[1].Report.ZooKeeper; without.TreeReport != with.TreeReport || without.Address != "" || with.Connections != 1 {
		t.Errorf("the members report %+v and %+v", without, with)
	}
	for name, want := range map[string]float64{"nodes": 5, "sessions": 1, "connections": 1, "watches": 2, "zxid": 2} {
		if got := s.metricAt(1, "veche_zookeeper_"+name); got != want {
			t.Errorf("the metric of %s is %v, want %v", name, got, want)
		}
	}
	for word, want := range map[string]string{
		"ruok": "imok", "isro": "rw", "srvr": "Mode: observer\nNode count: 5\n", "stat": "Connections: 1\n", "mntr": "zk_watch_count\t2\n",
		"conf": "maxSessionTimeout=40000\n", "envi": "zookeeper.version=3.9.0", "dump": "dump is not executed",
	} {
		if got := fourLetters("tcp", s.ports[1], word); !strings.Contains(got, want) {
			t.Errorf("%s is answered with %q, which lacks %q", word, got, want)
		}
	}
}

// Goal: the settings work in a file and as variables, with a unix socket beside a port, and the super digest passes an ACL.
func TestPort_SettingsInAFileAndVariables(t *testing.T) {
	s := plannedProductStage(t, cluster.Options{Starter: []string{"env", "VECHE_ZOOKEEPER_SUPER_DIGEST=" + zkapi.Digest("root:secret")}})
	file, socket := filepath.Join(s.Dir, "veche.yaml"), filepath.Join(s.Dir, "zk")
	testenv.Check(t, os.WriteFile(file, fmt.Appendf(nil, "listen-zookeeper: %s,unix://%s\nzookeeper-session-timeout: 50s-1m\n", s.ports[0], socket), 0o600))
	s.Nodes[0].Args = []string{"--config", file}
	s.startAll()
	c := s.open(0, patient)
	if conf := fourLetters("unix", socket, "conf"); c.Hello.Timeout != 50_000 || !strings.Contains(conf, "maxSessionTimeout=60000") {
		t.Errorf("the timeout is %d ms, and the socket says %q", c.Hello.Timeout, conf)
	}
	c.expect(zkwire.OK, protectedNode("/secret"))
	c.expect(zkwire.NoAuth, get("/secret"))
	c.expect(zkwire.OK, digestLogin("root:secret"))
	c.expect(zkwire.OK, get("/secret"))
}

// Goal: a server refuses settings that cannot work, and a port without TLS beyond this machine, also if it has keys.
func TestPort_WrongSettingsAreRefused(t *testing.T) {
	s := plannedProductStage(t, cluster.Options{Founders: 1, TLS: true})
	for setting, want := range map[string]string{
		"--listen-zookeeper=0.0.0.0:2181":           "has no TLS: use --listen-zookeeper-tls",
		"--listen-zookeeper=https://127.0.0.1:2181": "asks for TLS",
		"--listen-zookeeper=" + s.Nodes[0].Client:   "--listen-zookeeper",
		"--zookeeper-session-timeout=100ms-1s":      "must lie within 500ms",
		"--zookeeper-super-digest=root:secret":      "must be NAME:HASH",
		"--zookeeper-container-delay=0s":            "positive time",
	} {
		n := s.Nodes[0]
		args := slices.Concat([]string{"serve", "--name", n.Name, "--data-dir", n.Dir, "--listen-client", n.Client, "--listen-peer", n.Peer, "--listen-http", n.HTTP}, n.Args, []string{setting})
		if out, err := exec.CommandContext(t.Context(), s.Opts.Program, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, and the output lacks %q:\n%s", setting, err, want, out)
		}
	}
}

const ownerCredentials = "owner:password"

// protectedNode creates a node that only a client with ownerCredentials may use.
func protectedNode(path string) zkwire.Request {
	q := create(path, "protected data", 0)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "digest", ID: zkapi.Digest(ownerCredentials)}}}
	return q
}

func digestLogin(credentials string) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpAuth, Path: "digest", Data: []byte(credentials)}
}
