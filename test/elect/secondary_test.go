//go:build system

package elect

import (
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// Goal: the kernel gives the port and the directory to one process at a time, and a command keeps its lock meanwhile.
// Method: three stewards start at once, and each is killed once it runs the voter. The command's steward is the last.
func TestSecondary_TakesThePortAfterAKill(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a := s.Add("a")
	elect := func(args ...string) *child.Process {
		return s.start(s.veche, append([]string{"elect", "--name=a", peers(a), "--data-dir=" + a.Dir(), "--listen-client=" + a.ClientAddr(), "--ttl=10m"}, args...)...)
	}
	workers := []*child.Process{elect("--stdio"), elect("--stdio"), elect("--stdio")}
	serves := func(p *child.Process) bool { return strings.Contains(p.Log.String(), "msg=serving") }
	var command *child.Process
	for len(workers) > 0 {
		s.Until("a worker runs the voter", func() bool { return slices.ContainsFunc(workers, serves) })
		elect("migration", "--once", "--", "true").MustExit(0)
		if len(workers) == 1 {
			command = elect("job", "--once", "--", "sh", "-c", "echo runs; read line")
			command.Out.Expect("runs")
		}
		at := slices.IndexFunc(workers, serves)
		holder := workers[at]
		if workers = slices.Delete(workers, at, at+1); slices.ContainsFunc(workers, serves) {
			t.Fatal("two processes run the voter")
		}
		holder.Kill()
	}
	command.Log.Await("msg=serving")
	next := elect("job", "--once", "--", "true")
	next.Log.Await("msg=waiting", "master=a")
	command.Say("end")
	command.MustExit(0)
	next.MustExit(0)
}
