package config

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
)

// readWithFile reads settings as veche serve does.
func readWithFile(t *testing.T, args []string, vars map[string]string, file string) (*Config, error) {
	t.Helper()
	if file != "" {
		name := filepath.Join(t.TempDir(), "veche.yaml")
		if err := os.WriteFile(name, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", name)
	}
	return read(&Config{}, args, vars)
}

// read reads settings into c.
func read(c *Config, args []string, vars map[string]string) (*Config, error) {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.Flags(fs)
	return c, c.Read(fs, args, func(k string) (string, bool) { v, ok := vars[k]; return v, ok })
}

// noted returns the warnings about the settings.
func noted(c *Config) string {
	var out strings.Builder
	c.LogNotes(slog.New(slog.NewTextHandler(&out, nil)))
	return out.String()
}

func TestConfig_FlagBeforeVariableBeforeFileBeforeDefault(t *testing.T) {
	// Each source says something about the heartbeat; the highest one wins, and
	// the others still count for what it leaves out.
	file := "name: f\nheartbeat: 11ms\ncluster-token: file\nlog-level: warn\nlog-format: json\n"
	vars := map[string]string{"VECHE_HEARTBEAT": "12ms", "VECHE_CLUSTER_TOKEN": "variable", "VECHE_LOG_LEVEL": "error"}
	c, err := readWithFile(t, []string{"--heartbeat", "13ms", "--cluster-token", "flag"}, vars, file)
	if err != nil {
		t.Fatal(err)
	}
	if c.Heartbeat != 13*time.Millisecond || c.ClusterToken != "flag" || c.LogLevel != "error" || c.LogFormat != "json" || c.Name != "f" {
		t.Fatalf("got heartbeat %v, token %s, level %s, format %s, name %s", c.Heartbeat, c.ClusterToken, c.LogLevel, c.LogFormat, c.Name)
	}
	if c.ElectionTimeout != (cli.TimeRange{Min: 150 * time.Millisecond, Max: 300 * time.Millisecond}) || !c.FastDetection {
		t.Fatalf("the defaults are %v and %v", c.ElectionTimeout, c.FastDetection)
	}
}

func TestConfig_FileTakesListsAndMaps(t *testing.T) {
	// A person writes the initial cluster as text, list or map; all mean the same.
	for name, text := range map[string]string{
		"text": "initial-cluster: n1=127.0.0.1:1,n2=127.0.0.1:2\n",
		"list": "initial-cluster:\n  - n1=127.0.0.1:1\n  - n2=127.0.0.1:2\n",
		"map":  "initial-cluster:\n  n1: 127.0.0.1:1\n  n2: 127.0.0.1:2\n",
	} {
		c, err := readWithFile(t, []string{"--name", "n2"}, nil, text)
		if err != nil || len(c.Peers) != 2 || c.Peers[1] != (Peer{"n2", "127.0.0.1:2"}) {
			t.Errorf("%s: %v, %+v", name, err, c)
		}
	}
}

func TestConfig_AloneNeedsNoInitialCluster(t *testing.T) {
	// The shortest call: one server, everything by default.
	c, err := readWithFile(t, []string{"--name", "solo"}, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	if c.DataDir != "solo.veche" || len(c.Peers) != 1 || c.Peers[0].Addr != c.ListenPeer || c.AdvertiseClient != c.ListenClient {
		t.Fatalf("got %+v", c)
	}
}

func TestConfig_RefusesInOneSentence(t *testing.T) {
	// Every mistake that we know of is refused with a usage error of one line
	// that names the setting.
	many := "n1=127.0.0.1:1"
	for i := range cli.MaxMembers {
		many += ",m" + string(rune('a'+i)) + "=127.0.0.1:" + string(rune('1'+i/9)) + string(rune('1'+i%9))
	}
	for _, c := range []struct {
		name, args, file, want string
	}{
		{"bad name", "--name n/1", "", `the name "n/1" cannot be used`},
		{"long token", "--name n1 --cluster-token " + strings.Repeat("x", maxTokenBytes+1), "", "the cluster token has 257 bytes"},
		{"overlapping ports", "--name n1 --listen-http 127.0.0.1:2379", "", "are the same port"},
		{"overlap with every address", "--name n1 --insecure-i-understand --listen-client :2380 --advertise-client 10.0.0.1:2380", "", "are the same port"},
		{"overlap by another spelling", "--name n1 --listen-client localhost:2380", "", "are the same port"},
		{"no port", "--name n1 --listen-peer 127.0.0.1", "", "must have the form host:port"},
		{"large port", "--name n1 --listen-peer 127.0.0.1:70000", "", `"70000" is not a port`},
		{"beyond this machine", "--name n1 --listen-client 0.0.0.0:2379 --advertise-client 10.0.0.1:2379", "", "--insecure-i-understand"},
		{"a name beyond this machine", "--name n1 --listen-peer example.org:2380", "", "--insecure-i-understand"},
		{"twice in the cluster", "--name n1 --initial-cluster n1=127.0.0.1:1,n1=127.0.0.1:2", "", `"n1" stands there twice`},
		{"one address twice", "--name n1 --initial-cluster n1=127.0.0.1:1,n2=127.0.0.1:1", "", "n1 and n2 have the same address"},
		{"long address", "--name n1 --initial-cluster n1=127.0.0.1:1,n2=" + strings.Repeat("a.", 127) + "a:2380", "", "n2 has 260 bytes; at most 259"},
		{"malformed cluster", "--name n1 --initial-cluster n1", "", "name=host:port"},
		{"empty parts", "--name n1 --initial-cluster ,,", "", "name=host:port"},
		{"port 0 in the cluster", "--name n1 --initial-cluster n1=127.0.0.1:0", "", "port 0"},
		{"every address in the cluster", "--name n1 --initial-cluster n1=0.0.0.0:1", "", "every address"},
		{"too many servers", "--name n1 --initial-cluster " + many, "", "more than 15"},
		{"undialable for clients", "--name n1 --insecure-i-understand --listen-client :2379", "", "--advertise-client"},
		{"hasty heartbeat", "--name n1 --heartbeat 1ns --election-timeout 2ns-3ns", "", "must be at least 1 ms"},
		{"slow heartbeat", "--name n1 --heartbeat 100ms --election-timeout 150-300ms", "", "at most half of the smallest election timeout"},
		{"long timeout", "--name n1 --election-timeout 2m-3m", "", "longer than 1m0s"},
		{"no range", "--name n1 --election-timeout 150ms", "", "two times with a dash"},
		{"reversed range", "--name n1 --election-timeout 3s-1s", "", "the smaller first"},
		{"no time", "--name n1 --election-timeout fast-slow", "", "is not a time"},
		{"negative heartbeat", "--name n1 --heartbeat=-1s", "", "positive time"},
		{"learner of nothing", "--name n1 --learner", "", "--join"},
		{"founding and joining", "--name n1 --join 127.0.0.1:1 --initial-cluster n1=127.0.0.1:1", "", "exclude each other"},
		{"joining nowhere", "--name n1 --join n4", "", "host:port"},
		{"joining undialable", "--name n1 --join 127.0.0.1:1 --insecure-i-understand --listen-peer :2380", "", "--advertise-peer"},
		{"drift without leases", "--name n1 --clock-drift 1%", "", "--lease-reads"},
		{"no part", "--name n1 --clock-drift 5", "", "200ppm"},
		{"large part", "--name n1 --lease-reads --clock-drift 21%", "", "at most 20%"},
		{"large priority", "--name n1 --priority 256", "", "0 to 255"},
		{"level of the future", "--name n1 --level 99", "", "knows only up to"},
		{"no size", "--name n1 --max-log-bytes many", "", "positive number of bytes"},
		{"no quota", "--name n1 --quota-backend-bytes many", "", "positive number of bytes"},
		{"unknown compaction", "--name n1 --auto-compaction-mode daily", "", "periodic or revision"},
		{"a time for revisions", "--name n1 --auto-compaction-mode revision", "", "a number of revisions"},
		{"a hasty compaction", "--name n1 --auto-compaction-retention 1ms", "", "at least 1s"},
		{"a negative compaction", "--name n1 --auto-compaction-retention=-1", "", "at least 1s"},
		{"log below snapshot", "--name n1 --max-log-bytes 1MiB", "", "--snapshot-bytes"},
		{"unknown level", "--name n1 --log-level loud", "", "debug, info, warn or error"},
		{"unknown format", "--name n1 --log-format xml", "", "text or json"},
		{"unknown key", "--name n1", "heart-beat: 3s\n", `the nearest is "heartbeat"`},
		{"no data directory in file", "--name n1", "data-dir:\n", "has an empty data-dir"},
		{"empty data directory in file", "--name n1", "data-dir: ''\n", "has an empty data-dir"},
		{"no yaml", "--name n1", "a: b: c\n", "not YAML"},
		{"nested yaml", "--name n1", "initial-cluster: [[1]]\n", "neither a value nor a list"},
		{"bad value in file", "--name n1", "fast-detection: perhaps\n", "it must be true or false"},
		{"TLS", "--name n1 --advertise-client-urls https://n1:1", "", "with --tls"},
		{"TLS in the cluster", "--name n1 --initial-cluster n1=https://127.0.0.1:1", "", "with --tls"},
		{"state of neither kind", "--name n1 --initial-cluster-state old", "", "new or existing"},
		{"long name", "--name " + strings.Repeat("x", MaxNameBytes+1), "", "1 to 249 letters"},
		{"no file", "--name n1 --config " + filepath.Join(t.TempDir(), "none"), "", "cannot be read"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := readWithFile(t, strings.Fields(c.args), nil, c.file)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want a sentence with %q", err, c.want)
			}
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("more than one line: %q", err)
			}
			var e *cli.Error
			if !errors.As(err, &e) || e.Code != cli.Usage {
				t.Errorf("not a usage error: %v", err)
			}
		})
	}
}

func TestConfig_ReadsSpaceAsEtcd(t *testing.T) {
	// The quota and the retention are written in etcd's ways, and in ours.
	for args, want := range map[string]space{
		"": {Quota: DefaultQuota, Compaction: server.Compaction{Period: time.Hour}},
		"--quota-backend-bytes 0 --auto-compaction-retention 0":                                       {Quota: DefaultQuota},
		"--quota-backend-bytes=-1 --auto-compaction-retention 2":                                      {Compaction: server.Compaction{Period: 2 * time.Hour}},
		"--quota-backend-bytes 8589934592 --auto-compaction-retention 5m":                             {Quota: 8 << 30, Compaction: server.Compaction{Period: 5 * time.Minute}},
		"--quota-backend-bytes 3MiB --auto-compaction-mode revision --auto-compaction-retention 1000": {Quota: 3 << 20, Compaction: server.Compaction{Revisions: 1000}},
	} {
		c, err := readWithFile(t, append([]string{"--name", "n1"}, strings.Fields(args)...), nil, "")
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		if c.Space.Quota != want.Quota || c.Space.Compaction != want.Compaction {
			t.Errorf("%s: %+v", args, c.Space)
		}
	}
}

func TestConfig_RefusesBadVariable(t *testing.T) {
	// A variable is named in the sentence, as a flag would be.
	_, err := readWithFile(t, []string{"--name", "n1"}, map[string]string{"VECHE_ELECTION_TIMEOUT": "1s"}, "")
	if err == nil || !strings.Contains(err.Error(), "VECHE_ELECTION_TIMEOUT") {
		t.Fatalf("got %v", err)
	}
}

func TestUnknownVariables_AreNoticed(t *testing.T) {
	// A mistyped variable is told, with what was perhaps meant; others are left alone.
	environ := []string{"PATH=x", "VECHE_DATADIR=/x", "VECHE_DATA_DIR=/x", "VECHE_CONFIG=y", "VECHE=", "ETCD_DATADIR=/x", "ETCD_MAX_WALS=1", "ETCD_VERSION=3.5.0"}
	environ = append(environ, "VECHE_PROGRAM=veche", "VECHE_ELECTION=job", "VECHE_TOKEN=2")
	environ = append(environ, "VECHE_PLATFORM=none", "VECHE_MIRROR=https://mirror.test")
	environ = append(environ, "ETCD_SERVICE_HOST=10.0.0.1", "ETCD_SERVICE_PORT_CLIENT=2379", "ETCD_PORT=tcp://10.0.0.1:2379", "ETCD_METRICS_PORT_2381_TCP_ADDR=10.0.0.1", "VECHE_PORT=x")
	got := unknownVariables(environ)
	if strings.Count(got, "\n") != 2 || !strings.Contains(got, "variable=VECHE_DATADIR nearest=VECHE_DATA_DIR") || !strings.Contains(got, "variable=ETCD_DATADIR nearest=ETCD_DATA_DIR") {
		t.Errorf("got %s", got)
	}
}

// unknownVariables returns the warnings about environ.
func unknownVariables(environ []string) string {
	var c Config
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.Flags(fs)
	c.NoteVariables(fs, environ)
	return noted(&c)
}
