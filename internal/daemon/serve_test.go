package daemon_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func flags(format string, args ...any) []string { return strings.Fields(fmt.Sprintf(format, args...)) }

// read reads a command line into settings that no flag can set.
func read(c *config.Config, args []string) (*config.Config, error) {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.Flags(fs)
	return c, c.Read(fs, args, func(string) (string, bool) { return "", false })
}

// asEtcd makes an entry point of the daemon the process of a member, with settings as the program reads them under etcd's name.
func asEtcd(m *testbed.Member, main func(context.Context, *config.Config, *slog.Logger) error, args ...string) {
	args = append([]string{"--data-dir", m.Dir(), "--name", m.Name, "--listen-client-urls=http://" + m.ClientAddr(), "--listen-peer-urls=http://" + m.PeerAddr()}, args...)
	m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
		settings, err := read(&config.Config{AsEtcd: true, Platform: on}, args)
		if err != nil {
			return err
		}
		return main(ctx, settings, slog.New(slog.NewTextHandler(log, nil)))
	})
}

func TestServe_RefusesDataOfAnotherAndDataInUse(t *testing.T) {
	// A data directory is opened by its owner alone: a second process and
	// another name are refused with one sentence and exit code 2.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		one, twin, other := c.Add("n1"), c.Add("n1"), c.Add("n2")
		dir, list := "--data-dir="+one.Dir(), "--initial-cluster="+testbed.List(one, other)
		one.Serve(list)
		one.MustLog("msg=serving")
		twin.Serve(dir, list)
		daemon.MustRefuse(c.T, twin.Exit(), "in use")
		neighbour := c.Add("n2")
		neighbour.IP = one.IP
		neighbour.Serve(append(flags("--listen-client=%s:1 --listen-peer=%[1]s:2", one.IP), dir, list)...)
		daemon.MustRefuse(c.T, neighbour.Exit(), one.HTTPAddr()+" is in use by another program")
		one.Stop()
		other.Serve(dir, list)
		daemon.MustRefuse(c.T, other.Exit(), "belongs to")
		info, err := os.Stat(one.Dir())
		if testenv.Check(c, err); info.Mode().Perm() != 0o700 {
			c.Errorf("the data directory has mode %v, want 0700", info.Mode())
		}
	})
}

// Goal: a start leaves its configuration as it was checked. Method: start a server that founds a
// cluster unasked, and again without its name, with a setting that the memory lowers.
func TestStart_LeavesTheConfiguration(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m := c.Add("n1")
		for _, given := range []string{"n1", ""} {
			asEtcd(m, func(ctx context.Context, settings *config.Config, log *slog.Logger) error {
				checked := fmt.Sprintf("%+v", *settings)
				name, founded, err := daemon.StartAndLeave(ctx, settings, log)
				if name != "n1" || founded != (given != "") {
					c.Errorf("the server is %s, and has founded: %v", name, founded)
				}
				if now := fmt.Sprintf("%+v", *settings); now != checked {
					c.Errorf("the configuration was\n%s\nand is\n%s", checked, now)
				}
				return err
			}, "--max-log-bytes=100000GiB", "--name="+given)
			testenv.Check(c, m.Exit())
		}
	})
}
