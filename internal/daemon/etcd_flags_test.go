package daemon

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/cli"
)

// Goal: what starts etcd starts this server. Method: the same settings as etcd's flags, its
// variables and in a file; ours go before etcd's, and an empty variable is like none.
func TestEtcdFlags_MeanTheSame(t *testing.T) {
	settings := []string{
		"name", "n1", "data-dir", "/d", "listen-client-urls", "http://127.0.0.1:1", "listen-peer-urls", "http://127.0.0.1:2/", "listen-metrics-urls", "http://127.0.0.1:3",
		"advertise-client-urls", "http://10.0.0.1:1", "initial-advertise-peer-urls", "http://10.0.0.1:2",
		"initial-cluster", "n1=http://10.0.0.1:2,n2=http://10.0.0.2:2", "initial-cluster-token", "t", "initial-cluster-state", "new",
		"heartbeat-interval", "100", "election-timeout", "1000", "max-request-bytes", "33554432", "watch-progress-notify-interval", "5m", "log-level", "warn", "log-format", "json",
	}
	args, vars, file := []string{}, map[string]string{"VECHE_NAME": "n1", "ETCD_NAME": "other", "VECHE_HEARTBEAT": "", "ETCD_PRIORITY": ""}, ""
	for i := 0; i < len(settings); i += 2 {
		name, value := settings[i], settings[i+1]
		args, file = append(args, "--"+name, value), file+name+": "+value+"\n"
		if name != "name" {
			vars["ETCD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))] = value
		}
	}
	for _, source := range []struct {
		args []string
		vars map[string]string
		file string
	}{{args: args}, {vars: vars}, {file: file}} {
		c, err := configure(t, source.args, source.vars, source.file)
		if err != nil {
			t.Fatal(err)
		}
		if c.Name != "n1" || c.DataDir != "/d" || c.ListenClient != "127.0.0.1:1" || c.ListenPeer != "127.0.0.1:2" || c.ListenHTTP != "127.0.0.1:3" ||
			c.AdvertiseClient != "10.0.0.1:1" || c.AdvertisePeer != "10.0.0.1:2" || !slices.Equal(c.peers, []peer{{"n1", "10.0.0.1:2"}, {"n2", "10.0.0.2:2"}}) || c.ClusterToken != "t" ||
			c.Heartbeat != 100*time.Millisecond || c.ElectionTimeout != (cli.TimeRange{Min: time.Second, Max: 2 * time.Second}) || c.RequestBytes != 32<<20 ||
			c.WatchProgress != 5*time.Minute || c.LogLevel != "warn" || c.LogFormat != "json" {
			t.Errorf("got %+v", c)
		}
	}
}

// Goal: a flag and a variable override the file, also if it has etcd's name for the setting.
// Method: all three set addresses.
func TestEtcdFlags_OverriddenInTheFile(t *testing.T) {
	c, err := configure(t, []string{"--name", "n1", "--listen-client", "127.0.0.1:1"}, map[string]string{"VECHE_LISTEN_PEER": "127.0.0.1:2"},
		"listen-client-urls: http://127.0.0.1:7\nlisten-peer-urls: http://127.0.0.1:8\nlisten-metrics-urls: http://127.0.0.1:9\n")
	if err != nil {
		t.Fatal(err)
	}
	if c.ListenClient != "127.0.0.1:1" || c.ListenPeer != "127.0.0.1:2" || c.ListenHTTP != "127.0.0.1:9" {
		t.Errorf("it listens on %s, %s and %s", c.ListenClient, c.ListenPeer, c.ListenHTTP)
	}
}

// Goal: a flag of etcd that does not exist here says what to do instead. Method: one in the
// file, one as a variable.
func TestEtcdFlags_SayWhatToDoInstead(t *testing.T) {
	if _, err := configure(t, nil, nil, "name: n1\nwal-dir: /w\n"); err == nil || !strings.Contains(err.Error(), `"wal-dir", a flag of etcd: use --data-dir`) {
		t.Errorf("in the file: %v", err)
	}
	names, instead := etcdVariables(pflag.NewFlagSet("", pflag.ContinueOnError), []string{"ETCD_WAL_DIR=/w", "ETCD_NAME=n1", "ETCD_SERVICE_HOST=10.0.0.1", "VECHE_WAL_DIR=/w"})
	if !slices.Equal(names, []string{"ETCD_WAL_DIR"}) || len(instead) != 1 || !strings.Contains(instead[0], "--data-dir") {
		t.Errorf("got %q and %q", names, instead)
	}
}
