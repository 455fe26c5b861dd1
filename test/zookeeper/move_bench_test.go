//go:build zookeeper && linux

package zookeeper

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// BenchmarkImport imports a million nodes of 100 bytes that a real ZooKeeper has written: first from its log, and then from the
// snapshot that it takes at its next start. Run it by make bench-import.
func BenchmarkImport(b *testing.B) {
	const parents, children = 1000, 1000
	e := originals(b, 1, 1)
	e[0].configure(longSessions)
	c := must(connect(b, serve(e...)[0], zkwire.Hello{Timeout: int32(longSession.Milliseconds())}))
	c.KeepAlive(20 * time.Millisecond)
	for i := range parents {
		parent := fmt.Sprint("/parent-", i)
		parts := numbered(children-1, func(name string) zkwire.Request { return create(parent+"/child-"+name, strings.Repeat("x", 100), 0) })
		c.expectAll(create(parent, "", 0), zkwire.Request{Op: zkwire.OpMulti, Parts: parts})
	}
	e[0].Kill()
	measure := func(b *testing.B) {
		for b.Loop() {
			cmd := exec.Command(testenv.Veche(b), "restore", e[0].Dir(), "--name=n1", "--data-dir", filepath.Join(b.TempDir(), "data"))
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), "1_000_004 nodes") || !strings.Contains(string(out), "has ZooKeeper's digest") {
				b.Fatalf("%v\n%s", err, out)
			}
			b.Logf("%s", out)
			b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "CPU-s")
			b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10), "peak-MiB")
		}
	}
	b.Run("log", measure)
	superAt(b, serve(e...)[0]).expect(zkwire.OK, set("/", ""))
	e[0].Kill()
	b.Run("snapshot", measure)
}
