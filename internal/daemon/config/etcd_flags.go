package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
)

// An etcdSetting is a row of etcdSettings. It is honored unless ignored or refused is set.
type etcdSetting struct {
	names string // separated by spaces; one that ends in ? is a switch, and needs no value

	ours     string // its name here, if that is another one
	guards   bool   // it restricts access, so --config-file must not drop it
	ignored  string // why it has no meaning here
	refused  string // what to do instead
	harmless string // with refused: the values, separated by spaces, that are ignored instead
}

// etcdSettings has every setting of etcd 3.4 to 3.7. Each may also begin with "experimental-".
var etcdSettings = []etcdSetting{
	{names: "name data-dir config-file initial-cluster initial-cluster-state force-new-cluster? discovery-srv discovery-srv-name"},
	{names: "election-timeout quota-backend-bytes auto-compaction-mode auto-compaction-retention watch-progress-notify-interval"},
	{names: "max-request-bytes max-txn-ops max-concurrent-streams grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout"},
	{names: "log-level debug? log-format log-outputs enable-log-rotation? log-rotation-config-json"},
	{names: "auth-token auth-token-ttl bcrypt-cost"},
	{names: "listen-client-http-urls self-signed-cert-validity peer-skip-client-san-verification?"},
	{guards: true, names: "cert-file key-file trusted-ca-file client-cert-auth? client-cert-file client-key-file client-crl-file client-cert-allowed-hostname auto-tls?"},
	{guards: true, names: "peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth? peer-client-cert-file peer-client-key-file peer-crl-file " +
		"peer-cert-allowed-cn peer-cert-allowed-hostname peer-auto-tls?"},
	{guards: true, names: "cipher-suites tls-min-version tls-max-version cors"},
	{names: "listen-client-urls", ours: "listen-client"},
	{names: "listen-peer-urls", ours: "listen-peer"},
	{names: "listen-metrics-urls", ours: "listen-http"},
	{names: "advertise-client-urls", ours: "advertise-client"},
	{names: "initial-advertise-peer-urls", ours: "advertise-peer"},
	{names: "initial-cluster-token", ours: "cluster-token"},
	{names: "heartbeat-interval", ours: "heartbeat"},
	{names: "host-whitelist", ours: "http-hosts", guards: true},
	{names: "log-output", ours: "log-outputs"},

	{names: "wal-dir", ignored: "the log is in --data-dir, which should be on the faster disk"},
	{names: "snapshot-count snapshot-catchup-entries snapshot-catch-up-entries", ignored: "snapshots follow --snapshot-bytes"},
	{names: "max-snapshots max-wals", ignored: "files are removed as soon as a snapshot replaces them"},
	{names: "backend-bbolt-freelist-type backend-batch-interval backend-batch-limit bootstrap-defrag-threshold-megabytes stop-grpc-service-on-defrag? " +
		"memory-mlock? txn-mode-write-with-shared-buffer?", ignored: "there is no database file"},
	{names: "compaction-batch-limit compaction-sleep-interval", ignored: "compaction paces itself"},
	{names: "unsafe-no-fsync?", ignored: "every write is synced before it is acknowledged"},
	{names: "pre-vote? strict-reconfig-check? enable-grpc-gateway? enable-lease-checkpoint? enable-lease-checkpoint-persist? socket-reuse-address?", ignored: "always on"},
	{names: "initial-corrupt-check? corrupt-check-time compact-hash-check-enabled? compact-hash-check-time", ignored: "files have checksums, and members always compare their data"},
	{names: "initial-election-tick-advance? raft-read-timeout raft-write-timeout max-learners wait-cluster-ready-timeout", ignored: "fixed"},
	{names: "metrics", ignored: "all metrics are exported"},
	{names: "logger log-package-levels warning-apply-duration warning-unary-request-duration", ignored: "there is one logger, with fixed thresholds"},
	{names: "enable-pprof? enable-distributed-tracing? distributed-tracing-address distributed-tracing-service-name distributed-tracing-instance-id " +
		"distributed-tracing-sampling-rate", ignored: "there is no profiling or tracing"},
	{names: "socket-reuse-port? set-member-localaddr?", ignored: "sockets have the system's defaults"},
	{names: "downgrade-check-time next-cluster-version-compatible?", ignored: "there is no Downgrade API"},
	{names: "enable-v2? enable-v2v3 v2-deprecation", ignored: "there is no v2 API"},
	{names: "proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout", ignored: "there is no v2 proxy"},
	{names: "discovery-fallback discovery-proxy discovery-dial-timeout discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout " +
		"discovery-insecure-transport? discovery-insecure-skip-tls-verify? discovery-cert discovery-key discovery-cacert discovery-user discovery-password",
		ignored: "no discovery service is used"},
	{names: "feature-gates", ignored: "see etcd's switches of the same names; the gates are " + strings.Join(featureGates, ", ")},
	{names: "cluster-active-size? cluster-remove-delay? cluster-sync-interval? force? max-result-buffer? max-retry-attempts? peer-heartbeat-interval? " +
		"peer-election-timeout? retry-interval? snapshot? v? vv?", ignored: "etcd ignores them too"},

	{names: "discovery discovery-token discovery-endpoints", refused: "without a discovery service each server would " +
		"bootstrap a cluster of its own; use --initial-cluster or --discovery-srv"},
	{names: "proxy", harmless: "off", refused: "there is no v2 proxy, and a server in its place would keep data of its own; give clients the addresses of the members"},
}

// featureGates are the names in --feature-gates. None is needed for security or durability here.
var featureGates = strings.Fields("AllAlpha AllBeta CompactHashCheck FastLeaseKeepAlive InitialCorruptCheck LeaseCheckpoint LeaseCheckpointPersist " +
	"PriorityRequest SetMemberLocalAddr StopGRPCServiceOnDefrag TxnModeWriteWithSharedBuffer")

// fileSections are the sections of etcd's file, and what their keys begin with as flags.
var fileSections = map[string]string{
	"client-transport-security": "", "peer-transport-security": "peer-", "socket-options": "socket-",
	"discovery-config": "discovery-", "discovery-config.client": "discovery-",
	"discovery-config.client.secure": "discovery-", "discovery-config.client.auth": "discovery-",
}

// fileKeys are the keys in those sections whose flags have other names.
var fileKeys = map[string]string{
	"client-transport-security.allowed-hostname": "client-cert-allowed-hostname",
	"peer-transport-security.allowed-hostname":   "peer-cert-allowed-hostname",
	"peer-transport-security.allowed-cn":         "peer-cert-allowed-cn",
	"discovery-config.client.auth.username":      "discovery-user",
}

const (
	etcdPrefix   = "ETCD_"
	experimental = "experimental-"
)

// all returns the names of the row.
func (s *etcdSetting) all() []string { return strings.Fields(strings.ReplaceAll(s.names, "?", "")) }

// isSwitch reports whether name is a switch of the row.
func (s *etcdSetting) isSwitch(name string) bool {
	return slices.Contains(strings.Fields(s.names), name+"?")
}

// etcdRows has the row of each name.
var etcdRows = func() map[string]*etcdSetting {
	rows := map[string]*etcdSetting{}
	for k := range etcdSettings {
		for _, name := range etcdSettings[k].all() {
			rows[name] = &etcdSettings[k]
		}
	}
	return rows
}()

// etcdSettingOf returns the row of a name and the name as the row has it, or nil if etcd has no
// such setting.
func etcdSettingOf(name string) (*etcdSetting, string) {
	plain := strings.TrimPrefix(name, experimental)
	if s := etcdRows[plain]; s != nil {
		return s, plain
	}
	return nil, name
}

// refusal returns why a setting that has no flag here cannot have that value, or nil if it is ignored.
func (s *etcdSetting) refusal(name, value string) error {
	switch {
	case name == "feature-gates":
		return checkGates(value)
	case s.refused == "", isOff(value), slices.Contains(strings.Fields(s.harmless), strings.ToLower(value)):
		return nil
	}
	return errors.New(s.refused)
}

// checkGates checks a list like InitialCorruptCheck=true.
func checkGates(list string) error {
	for _, gate := range cli.SplitList(list) {
		name, value, _ := strings.Cut(gate, "=")
		known := slices.ContainsFunc(featureGates, func(g string) bool { return strings.EqualFold(g, strings.TrimSpace(name)) })
		if !known {
			return fmt.Errorf("there is no gate %q; the nearest is %s", name, nearest(name, featureGates))
		}
		if _, ok := truth(value); !ok {
			return fmt.Errorf("%s must be true or false", name)
		}
	}
	return nil
}

// acceptEtcdNames makes the names of etcd that fs does not declare stand for their settings.
func acceptEtcdNames(fs *pflag.FlagSet) {
	ours := map[string]string{}
	for _, s := range etcdSettings {
		if s.ours != "" && fs.Lookup(s.names) == nil {
			ours[s.names] = s.ours
		}
	}
	fs.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(ours[name], name))
	})
}

// An interval is a duration in which a number without a unit counts milliseconds, as for
// etcd.
type interval struct{ *duration }

// Set reads a time.
func (i interval) Set(s string) error {
	if _, err := strconv.Atoi(s); err == nil {
		s += "ms"
	}
	return i.duration.Set(s)
}

// A timeoutRange is a range, or etcd's number of milliseconds: from it to twice as much.
type timeoutRange struct{ *cli.TimeRange }

// Set reads a range.
func (r timeoutRange) Set(s string) error {
	if n, err := strconv.ParseUint(s, 10, 31); err == nil {
		s = fmt.Sprintf("%v-%v", time.Duration(n)*time.Millisecond, 2*time.Duration(n)*time.Millisecond)
	}
	return r.TimeRange.Set(s)
}
