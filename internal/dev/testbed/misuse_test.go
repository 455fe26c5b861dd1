package testbed

import (
	"fmt"
	"strings"
	"testing"
)

// fatalities turns the end of a test into a panic with its message.
type fatalities struct{ testing.TB }

func (fatalities) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (fatalities) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// Goal: a mistake in a test ends it with a message that names the cause.
func TestMisuse_IsNamed(t *testing.T) {
	for want, mistake := range map[string]func(*Cluster, *Member){
		"a has never run":            func(_ *Cluster, m *Member) { m.Start() },
		"call Serve":                 func(_ *Cluster, m *Member) { m.MustLog("x") },
		"strikes no link":            func(_ *Cluster, m *Member) { m.Cut() },
		"at least a second":          func(_ *Cluster, m *Member) { m.Grant(10) },
		"Exec needs":                 func(_ *Cluster, m *Member) { m.Exec("true") },
		"HangUp needs":               func(c *Cluster, _ *Member) { c.HangUp() },
		"no member can answer":       func(c *Cluster, _ *Member) { c.Leader() },
		"a has exited: unknown flag": func(c *Cluster, m *Member) { m.Serve("--nope"); c.Settle() },
	} {
		Virtual(t, 0, func(c *Cluster) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					c.Errorf("got %q, want %q", got, want)
				}
			}()
			c.TB = fatalities{c.TB}
			mistake(c, c.Add("a"))
		})
	}
}
