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

	"veche/internal/dev/testenv"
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
	return planEnsemble(t, members, 1).startAll()
}

// planEnsemble returns an ensemble that does not run yet, whose ids begin at a number.
func planEnsemble(t testing.TB, members, firstID int) *ensemble {
	addresses := freeAddresses(t, 3*members)
	e := &ensemble{t: t, ports: addresses[:members], running: make([]*exec.Cmd, members)}
	peers := ""
	for i := 0; i < members && members > 1; i++ {
		_, votes, _ := net.SplitHostPort(addresses[2*members+i])
		peers += fmt.Sprintf("server.%d=%s:%s\n", firstID+i, addresses[members+i], votes)
	}
	for i, address := range e.ports {
		dir := t.TempDir()
		host, port, _ := net.SplitHostPort(address)
		settings := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=./data\nclientPortAddress=%s\nclientPort=%s\n"+
			"admin.enableServer=false\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n%s", host, port, peers)
		testenv.Check(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(settings), 0o600))
		testenv.Check(t, os.Mkdir(filepath.Join(dir, "data"), 0o700))
		testenv.Check(t, os.WriteFile(filepath.Join(dir, "data", "myid"), fmt.Append(nil, firstID+i), 0o600))
		e.dirs = append(e.dirs, dir)
		t.Cleanup(func() { e.kill(i) })
	}
	return e
}

// configure adds lines to the zoo.cfg of a member.
func (e *ensemble) configure(i int, lines ...string) {
	path := filepath.Join(e.dirs[i], "zoo.cfg")
	testenv.Check(e.t, os.WriteFile(path, append(must(os.ReadFile(path)), strings.Join(lines, "\n")+"\n"...), 0o600))
}

func (e *ensemble) dataDir(i int) string { return filepath.Join(e.dirs[i], "data") }

func (e *ensemble) startAll() *ensemble {
	for i := range e.ports {
		e.start(i)
	}
	for i := range e.ports {
		e.await(i)
	}
	return e
}

// await waits until a member serves. ZooKeeper 3.8.0 neither answers nor closes a connection that comes too early.
func (e *ensemble) await(i int) {
	if !testenv.Await(hang, 50*time.Millisecond, func() bool { return strings.Contains(srvrOf(e.ports[i], time.Second), "Mode: ") }) {
		e.t.Fatalf("ZooKeeper does not serve at %s", e.ports[i])
	}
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
