package config

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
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
		c, err := readWithFile(t, source.args, source.vars, source.file)
		if err != nil {
			t.Fatal(err)
		}
		if c.Name != "n1" || c.DataDir != "/d" || c.ListenClient != "127.0.0.1:1" || c.ListenPeer != "127.0.0.1:2" || c.ListenHTTP != "127.0.0.1:3" ||
			c.AdvertiseClient != "10.0.0.1:1" || c.AdvertisePeer != "10.0.0.1:2" || !slices.Equal(c.Peers, []Peer{{"n1", "10.0.0.1:2"}, {"n2", "10.0.0.2:2"}}) || c.ClusterToken != "t" ||
			c.Heartbeat != 100*time.Millisecond || c.ElectionTimeout != (cli.TimeRange{Min: time.Second, Max: 2 * time.Second}) || c.RequestBytes != 32<<20 ||
			c.WatchProgress != 5*time.Minute || c.LogLevel != "warn" || c.LogFormat != "json" {
			t.Errorf("got %+v", c)
		}
	}
}

// Goal: a flag and a variable override the file, also if it has etcd's name for the setting.
// Method: all three set addresses.
func TestEtcdFlags_OverriddenInTheFile(t *testing.T) {
	c, err := readWithFile(t, []string{"--name", "n1", "--listen-client", "127.0.0.1:1"}, map[string]string{"VECHE_LISTEN_PEER": "127.0.0.1:2"},
		"listen-client-urls: http://127.0.0.1:7\nlisten-peer-urls: http://127.0.0.1:8\nlisten-metrics-urls: http://127.0.0.1:9\n")
	if err != nil {
		t.Fatal(err)
	}
	if c.ListenClient != "127.0.0.1:1" || c.ListenPeer != "127.0.0.1:2" || c.ListenHTTP != "127.0.0.1:9" {
		t.Errorf("it listens on %s, %s and %s", c.ListenClient, c.ListenPeer, c.ListenHTTP)
	}
}

// saved returns the name of a new file with that text.
func saved(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "etcd.yml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Goal: a setting that is not honored has the same fate in every form: it is named in one line of
// the log, or refused. Method: each of the table as flag, variable and key, also as experimental.
func TestEtcdSettings_HaveOneFate(t *testing.T) {
	for _, s := range etcdSettings {
		if s.ignored == "" && s.refused == "" {
			continue
		}
		for _, name := range s.all() {
			value := cmp.Or(map[string]string{"feature-gates": "InitialCorruptCheck=true,"}[name], "on")
			flag := []string{"--" + name, value}
			if s.isSwitch(name) {
				flag = flag[:1]
			}
			for form, source := range map[string]struct {
				args []string
				vars map[string]string
			}{
				"flag":         {args: flag},
				"one dash":     {args: []string{"-" + name + "=" + value}},
				"experimental": {args: []string{"--experimental-" + name + "=" + value}},
				"variable":     {vars: map[string]string{variableOf(etcdPrefix, name): value}},
				"key":          {args: []string{"--config-file", saved(t, name+": "+value)}},
			} {
				c, err := read(&Config{Name: "n1"}, source.args, source.vars)
				log := noted(c)
				if s.refused != "" && (err == nil || !strings.Contains(err.Error(), s.refused)) ||
					s.ignored != "" && (err != nil || !strings.HasSuffix(log, " settings="+name+"\n")) {
					t.Errorf("%s as %s: %v; the log has %q", name, form, err, log)
				}
			}
		}
	}
}

// Goal: one attempt shows all that is wrong. Method: mistakes of every kind and source.
func TestRead_ReportsAllProblemsAtOnce(t *testing.T) {
	file := saved(t, "max-wals: 5\nproxy: on\nquota-backend-bytes: many\nnmae: x\n")
	_, err := read(&Config{}, []string{"--snapshot-cuont", "5", "--log-level=loud", "--initial-cluster-state=old", "--feature-gates=Fast=true", "--config", file,
		"--cert-file=a.pem", "--listen-peer=127.0.0.1:2381", "--initial-cluster=n1", "stray", "--name"},
		map[string]string{"ETCD_DISCOVERY": "https://example.com/1", "ETCD_MAX_TXN_OPS": "-1"})
	for _, want := range []string{
		"14 problems", "--cert-file and --key-file", "are the same port", "--initial-cluster: ", "--snapshot-cuont; the nearest is --snapshot-count", `"loud"`, `"old"`, `no gate "Fast"`, `"stray" is not a flag`, "--name needs a value",
		"ETCD_DISCOVERY is refused", `ETCD_MAX_TXN_OPS is "-1"`, "proxy in line 2", "quota-backend-bytes in line 3", `the nearest is "name"`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing in: %v", want, err)
		}
	}
}

// Goal: --config-file replaces etcd's flags and variables and says so, but drops no restriction.
func TestRead_EtcdFileReplacesFlagsAndVariables(t *testing.T) {
	file := saved(t, "name: file\ndata-dir: /file\nhost-whitelist: a.example\nfavourite: blue\n")
	c, err := read(&Config{AsEtcd: true}, []string{"--name=flag", "--lease-reads", "--host-whitelist=b.example", "--client-cert-auth=false", "--tls-min-version=TLS1.2"},
		map[string]string{"ETCD_CONFIG_FILE": file, "ETCD_LOG_LEVEL": "debug", "VECHE_DATA_DIR": "/image", "VECHE_PRIORITY": "3"})
	if err != nil || c.Name != "file" || c.DataDir != "/file" || c.LogLevel != "info" || !c.LeaseReads || c.Priority.value != 3 {
		t.Fatalf("got %+v, %v", c, err)
	}
	if log := noted(c); !strings.Contains(log, "--host-whitelist, --name, ETCD_LOG_LEVEL") || !strings.Contains(log, "favourite in line 4") {
		t.Errorf("the log has %s", log)
	}
	for text, want := range map[string]string{
		"name: n1\n": "ETCD_CLIENT_CERT_AUTH restricts access",
		"client-transport-security:\n  client-cert-auth: false\n": "ETCD_CLIENT_CERT_AUTH restricts access",
		"client-transport-security:\n  ca-file: ca.pem\n":         "client-transport-security.ca-file in line 2",
		"client-transport-securty:\n  cert-file: a.pem\n":         `the nearest is "client-transport-security"`,
		"peer-transport-security: true\n":                         "must be a section",
		"trusted_ca_file: ca.pem\n":                               `the nearest is "trusted-ca-file"`,
	} {
		_, err := read(&Config{AsEtcd: true}, []string{"--config-file", saved(t, text)}, map[string]string{"ETCD_CLIENT_CERT_AUTH": "true"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// Goal: a file as people save it gives the result of the clean one, or names the cause.
func TestRead_FilesAsSaved(t *testing.T) {
	const clean = "name: n1\nlease-reads: true\nlog-level: warn\nquota-backend-bytes: 8589934592\nwatch-progress-notify-interval: 5s\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(clean, ""), "\x00") + "\x00"
	changed := func(from, to string) string { return strings.ReplaceAll(clean, from, to) }
	for _, flag := range []string{"--config", "--config-file"} {
		for _, text := range []string{
			clean, byteOrderMark + clean, utf16, changed("\n", "\r\n"), changed("\n", " \t\n"), changed("n1", `" n1\u00a0"`), changed("true", "Yes"), changed("true", "'on'"),
			changed("warn", "WARN"), changed("name", "Name"), changed("8589934592", "8.589934592e+09"), changed("5s", "5000000000"),
			"---\n" + clean + "---\n# the end\n", "---\n---\n" + clean, clean + "log-format:\ncluster-token: ''\nheartbeat: ~\nproxy: 'off'\nclient-transport-security:\n", clean + "name: n1\n",
			changed("n1", "&n n1") + "initial-cluster-token: *n\n",
			"{\n\t\"name\": \"n1\", \"lease-reads\": true, \"log-level\": \"warn\",\n\t\"quota-backend-bytes\": 8589934592, \"watch-progress-notify-interval\": 5000000000,\n}",
		} {
			c, err := read(&Config{}, []string{flag, saved(t, text)}, nil)
			if err != nil || c.Name != "n1" || !c.LeaseReads || c.LogLevel != "warn" || c.Space.Quota != 8<<30 || c.WatchProgress != 5*time.Second {
				t.Errorf("%s with %q: %v, %+v", flag, text, err, c)
			}
		}
	}
	for text, want := range map[string]string{
		clean + "---\nlog-format: json\n":       "second document, from line 7 on",
		clean + "name: n2\n":                    "contradicts name in line 1",
		"socket-options:\n\treuse-port: true\n": "line 2 is indented with a tab",
		"name:\u00a0n1\ndebug: true\n":          "line 1 has a no-break space",
		"ETCD_NAME=n1\n":                        "not YAML of the form name: value",
	} {
		if _, err := read(&Config{}, []string{"--config", saved(t, text)}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// Goal: variables work as docker's --env-file passes them on from a file of Windows.
func TestRead_VariablesAsSaved(t *testing.T) {
	c, err := read(&Config{}, nil, map[string]string{
		byteOrderMark + "ETCD_NAME": "\"n1\"\r", "ETCD_INITIAL_CLUSTER_STATE": "NEW ", "VECHE_LEASE_READS": "yes\r", "ETCD_DATA_DIR": "\r", "ETCD_DISCOVERY": `""`,
	})
	if err != nil || c.Name != "n1" || c.ClusterState != "new" || !c.LeaseReads || c.DataDir != "n1.veche" {
		t.Errorf("got %+v, %v", c, err)
	}
}

// Goal: called as etcd, the server has etcd's defaults, and takes every value that etcd takes.
func TestRead_AsEtcd(t *testing.T) {
	c, err := read(&Config{AsEtcd: true}, nil, map[string]string{"ETCD_TLS": "true"})
	if err != nil || c.Name != "default" || c.DataDir != "default.etcd" || c.ClusterToken != "etcd-cluster" || c.LogFormat != "json" || len(c.Peers) != 1 {
		t.Errorf("got %+v, %v", c, err)
	}
	c, err = read(&Config{AsEtcd: true}, strings.Fields("-heartbeat-interval 100 -max-request-bytes 104857600 -watch-progress-notify-interval 0 -log-level fatal -max-txn-ops 1 -max-txn-ops 500"),
		map[string]string{"VECHE_DATA_DIR": "/image", "ETCD_DATA_DIR": "/volume"})
	if err != nil || c.DataDir != "/volume" || c.ElectionTimeout.Min != 300*time.Millisecond || c.RequestBytes != 32<<20 || c.WatchProgress != 10*time.Minute || c.TxnOps != 500 {
		t.Errorf("got %+v, %v", c, err)
	}
	if log := noted(c); !strings.Contains(log, "lowered to 32MiB") {
		t.Errorf("the log has %q", log)
	}
	c, err = read(&Config{AsEtcd: true}, []string{"--name=n1", "--listen-peer-urls=http://0.0.0.0:7000", "--initial-cluster=default=http://localhost:2380"}, nil)
	if err != nil || !slices.Equal(c.Peers, []Peer{{"n1", "localhost:7000"}}) {
		t.Errorf("with etcd's default list: %v, %v", c.Peers, err)
	}
	if _, err := read(&Config{AsEtcd: true}, []string{"--election-timeout=50000"}, nil); err != nil {
		t.Errorf("etcd's longest election timeout: %v", err)
	}
}

// Goal: the log reaches all outputs, with etcd's keys, and files are rotated.
func TestOpenLog_WritesToAllOutputs(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "etcd.log")
	if err := os.WriteFile(name, make([]byte, 1<<20-10), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := read(&Config{AsEtcd: true}, []string{"--debug", "--log-outputs=stdout, default,stderr," + name, "--enable-log-rotation", `--log-rotation-config-json={"maxsize": 1}`}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	out, err := c.OpenLog(&stdout, &stderr)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	NewLogger(c, out).Debug("hello")
	file, _ := os.ReadFile(name)
	files, _ := os.ReadDir(dir)
	if line := stdout.String(); !strings.HasPrefix(line, `{"ts":`) || !strings.Contains(line, `"level":"debug"`) || stderr.String() != line || string(file) != line || len(files) != 2 {
		t.Errorf("%q and %q, and %d bytes in the latest of %d files", line, stderr.String(), len(file), len(files))
	}
}

// Goal: every flag of etcd's older releases has a fate, and what the table calls honored is a flag here.
// test/etcd checks the present release.
func TestEtcdSettings_AreComplete(t *testing.T) {
	l := &loader{c: &Config{}, fs: pflag.NewFlagSet("serve", pflag.ContinueOnError)}
	l.c.Flags(l.fs)
	for name, s := range etcdRows {
		if honored := s.ignored == "" && s.refused == ""; honored != (l.fs.Lookup(name) != nil) {
			t.Errorf("the table and the flags disagree on whether --%s is honored", name)
		}
	}
	text, err := os.ReadFile("testdata/etcd-flags.txt")
	_, list, _ := strings.Cut(string(text), "\n")
	if err != nil || len(strings.Fields(list)) < 150 {
		t.Fatalf("too few flags: %v", err)
	}
	for word := range strings.FieldsSeq(list) {
		name, isSwitch := strings.CutSuffix(word, "?")
		if a, known := l.resolve(name); !known || isSwitch && !a.isSwitch() {
			t.Errorf("--%s is unknown, or no switch", name)
		}
	}
}
