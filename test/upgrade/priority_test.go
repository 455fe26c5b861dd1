//go:build upgrade

package upgrade

import (
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: a directory in which a release has recorded the priority 255, and which it cannot open, serves again.
func TestPriority_UpgradeOpensWhatAReleaseCannot(t *testing.T) {
	released := programs["a98f0ad"]
	t.Parallel()
	m := testbed.Options{Program: released}.Processes(t, 1).Members[0]
	m.Put("key", "kept", 0)
	m.MustHave("key", "kept")
	m.Flags = []string{"--priority=255"}
	for range 2 { // the first start records it
		install(m, released)
		m.MustExit("priority is out of range")
	}
	install(m, current)
	m.MustHave("key", "kept")
}
