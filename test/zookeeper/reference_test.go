//go:build zookeeper

package zookeeper

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/testenv"
)

// classPath has Debian's ZooKeeper, Curator and what they need.
var classPath = "/usr/share/java/" + strings.Join([]string{
	"zookeeper", "zookeeper-jute", "slf4j-api", "slf4j-nop", "metrics-core", "snappy-java", "commons-io", "netty-all", "netty-codec", "netty-resolver",
	"curator-client", "curator-framework", "curator-recipes", "guava",
}, ".jar:/usr/share/java/") + ".jar"

// superDigest is the identity of super:test.
const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

// ensemble is a real ZooKeeper on loopback.
type ensemble struct {
	t       testing.TB
	ports   []string
	dirs    []string
	running []*exec.Cmd
}

func startEnsemble(t testing.TB, members int) *ensemble {
	addresses := freeAddresses(t, 3*members)
	e := &ensemble{t: t, ports: addresses[:members], running: make([]*exec.Cmd, members)}
	peers := ""
	for i := 0; i < members && members > 1; i++ {
		_, votes, _ := net.SplitHostPort(addresses[2*members+i])
		peers += fmt.Sprintf("server.%d=%s:%s\n", i+1, addresses[members+i], votes)
	}
	for i, address := range e.ports {
		dir := t.TempDir()
		host, port, _ := net.SplitHostPort(address)
		settings := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=./data\nclientPortAddress=%s\nclientPort=%s\n"+
			"admin.enableServer=false\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n%s", host, port, peers)
		testenv.Check(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(settings), 0o600))
		testenv.Check(t, os.Mkdir(filepath.Join(dir, "data"), 0o700))
		testenv.Check(t, os.WriteFile(filepath.Join(dir, "data", "myid"), fmt.Append(nil, i+1), 0o600))
		e.dirs = append(e.dirs, dir)
		t.Cleanup(func() { e.kill(i) })
		e.start(i)
	}
	for _, address := range e.ports { // ZooKeeper 3.8.0 neither answers nor closes a connection that comes too early
		if !testenv.Await(hang, 50*time.Millisecond, func() bool { return strings.Contains(srvrOf(address, time.Second), "Mode: ") }) {
			t.Fatalf("ZooKeeper does not serve at %s", address)
		}
	}
	return e
}

// srvrOf returns as much of the answer to srvr as arrives in time.
func srvrOf(address string, limit time.Duration) string {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return ""
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(limit)) // after these errors the answer is missing
	_, _ = io.WriteString(c, "srvr")
	answer, _ := io.ReadAll(c)
	return string(answer)
}

func (e *ensemble) start(i int) {
	cmd := exec.Command("java", "-cp", classPath, "-Dzookeeper.jmx.log4j.disable=true", "-Dzookeeper.DigestAuthenticationProvider.superDigest="+superDigest,
		"-Dznode.container.checkIntervalMs=86400000", "-Dzookeeper.extendedTypesEnabled=true", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg")
	cmd.Dir, cmd.Stdout, cmd.Stderr = e.dirs[i], e.t.Output(), e.t.Output()
	testenv.Check(e.t, cmd.Start())
	e.running[i] = cmd
}

func (e *ensemble) kill(i int) {
	if cmd := e.running[i]; cmd != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		e.running[i] = nil
	}
}
