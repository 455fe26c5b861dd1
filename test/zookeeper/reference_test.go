//go:build zookeeper

package zookeeper

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
)

var (
	originalJars    = flag.String("zookeeper-jars", "", "a directory with the jars of another ZooKeeper server than Debian's")
	originalVersion = flag.String("zookeeper-version", "", "the release, like 3.9, that each ZooKeeper must report")
)

// superDigest is the identity of super:test.
const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

// An original is a server of the real ZooKeeper.
type original struct {
	*testbed.Member
	t         testing.TB
	port, dir string
}

// originals writes the settings of an ensemble on loopback, whose ids begin at a number.
func originals(t testing.TB, members, firstID int) (all []*original) {
	bed, peers := testbed.Processes(t, 0), ""
	for i := range members {
		if m := bed.Add(fmt.Sprint("zk", firstID+i)); members > 1 {
			peers += zktest.ServerLine(firstID+i, m.PeerAddr(), m.HTTPAddr())
		}
	}
	for i, m := range bed.Members {
		z := &original{Member: m, t: t, port: m.ZooKeeperAddr(), dir: filepath.Dir(m.Dir())}
		testenv.Check(t, zktest.WriteSettings(z.dir, firstID+i, z.port, peers))
		all = append(all, z)
	}
	return all
}

// configure adds lines to its zoo.cfg.
func (z *original) configure(lines ...string) {
	path := filepath.Join(z.dir, "zoo.cfg")
	testenv.Check(z.t, os.WriteFile(path, append(must(os.ReadFile(path)), strings.Join(lines, "\n")+"\n"...), 0o600))
}

// serve starts some ZooKeepers, and returns their addresses once they serve. ZooKeeper 3.8.0 neither answers nor closes a connection that comes too early.
func serve(all ...*original) (ports []string) {
	for _, z := range all {
		z.start()
	}
	for _, z := range all {
		settled := func() bool {
			return !z.Process().Runs() || strings.Contains(zktest.Srvr(z.port, time.Second), "Mode: ")
		}
		if !testenv.Await(child.Timeout, 50*time.Millisecond, settled) || !z.Process().Runs() {
			z.t.Fatalf("ZooKeeper does not serve at %s: %.600q", z.port, z.Process().Log.String())
		}
		if *originalVersion != "" {
			line, _, _ := strings.Cut(zktest.Srvr(z.port, child.Timeout), "\n")
			if z.t.Log(line); !strings.HasPrefix(line, "Zookeeper version: "+*originalVersion+".") {
				z.t.Fatalf("that is not ZooKeeper %s", *originalVersion)
			}
		}
		ports = append(ports, z.port)
	}
	return ports
}

func (z *original) start() {
	logging := strings.Replace(zktest.ClassPath, "slf4j-nop", "slf4j-simple", 1)
	if *originalJars != "" {
		logging = filepath.Join(*originalJars, "*")
	}
	z.Exec("java", "-cp", logging, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-Dzookeeper.jmx.log4j.disable=true", "-Dzookeeper.DigestAuthenticationProvider.superDigest="+superDigest,
		"-Dznode.container.checkIntervalMs=86400000", "-Dzookeeper.extendedTypesEnabled=true", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg")
}
