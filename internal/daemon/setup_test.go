package daemon

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/config"
	"veche/raft"
)

// configure returns the setup of a new server with these settings.
func configure(t *testing.T, args []string, vars map[string]string, file string) (*Setup, error) {
	t.Helper()
	if file != "" {
		args = append(args, "--config", filepath.Join(t.TempDir(), "veche.yaml"))
		if err := os.WriteFile(args[len(args)-1], []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := readSetup(&config.Config{}, args, vars)
	if err == nil {
		_, err = c.whoAmI(t.Context(), func(context.Context) (*Origin, error) { return &Origin{}, nil })
	}
	return c, err
}

// readSetup reads settings into c, and returns their setup.
func readSetup(c *config.Config, args []string, vars map[string]string) (*Setup, error) {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.Flags(fs)
	err := c.Read(fs, args, func(k string) (string, bool) { return vars[k], vars[k] != "" })
	return NewSetup(c), err
}

// Goal: a founder that its list does not describe is refused in one sentence.
func TestWhoAmI_RefusesAFounderThatIsNotListed(t *testing.T) {
	for args, want := range map[string]string{
		"--name n9 --initial-cluster n1=127.0.0.1:1":                              `"n9" is not in the initial cluster, which has n1`,
		"--name n1 --initial-cluster n1=127.0.0.1:1 --advertise-peer 127.0.0.1:2": "make them equal",
	} {
		_, err := configure(t, strings.Fields(args), nil, "")
		mustRefuse(t, err, want)
	}
}

func TestConfig_LeaseReads(t *testing.T) {
	// Fast detection stays on, and the bound of the clocks is what was said.
	c, err := configure(t, []string{"--name", "n1"}, nil, "lease-reads: true\nclock-drift: 0.1%\n")
	if err != nil {
		t.Fatal(err)
	}
	if r := c.raft(&Origin{}, &raft.Restored{}); !r.LeaseReads || r.NoFastDetection || r.MaxDrift != 1000 {
		t.Fatalf("the core is told %+v", r)
	}
	if c, err = configure(t, []string{"--name", "n1", "--priority", "0"}, nil, ""); err != nil || c.Priority.Pointer() == nil {
		t.Fatalf("a priority of 0 is one as well: %+v, %v", c.Priority, err)
	}
}

// Goal: real-time priority turns automatic timing on, unless the user has chosen a timing in any
// way, or has lease reads.
func TestConfig_RealtimeChoosesTheTiming(t *testing.T) {
	for args, want := range map[string]bool{
		"":                               true,
		"--heartbeat 20ms":               false,
		"--heartbeat-interval 20":        false,
		"--election-timeout 200-400ms":   false,
		"--auto-timing=false":            false,
		"--lease-reads":                  false,
		"--heartbeat 20ms --auto-timing": true,
	} {
		c, err := configure(t, strings.Fields("--name n1 "+args), nil, "")
		if err != nil {
			t.Fatal(err)
		}
		own := c.AutoTiming
		if c.chooseTiming(); c.AutoTiming != own {
			t.Errorf("%q: without real-time priority it is %v", args, c.AutoTiming)
		}
		c.realtime = true
		if c.chooseTiming(); c.AutoTiming != want {
			t.Errorf("%q: automatic timing is %v", args, c.AutoTiming)
		}
	}
}

func TestEmbedded_LimitsTheGrowthOfTheTimeout(t *testing.T) {
	for limit, want := range map[time.Duration]raft.Duration{0: raft.DefaultTimeoutLimit, time.Second: raft.Second, time.Hour: raft.DefaultTimeoutLimit} {
		if got := NewSetup(&config.Config{TimeoutLimit: limit}).timeoutLimit(); got != want {
			t.Errorf("with the limit %v it grows up to %v", limit, time.Duration(got))
		}
	}
}
