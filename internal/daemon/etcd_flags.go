package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/cli"
)

// etcdFlags are the flags of etcd that have another name here, and those that do not exist
// here, with what to do instead. The former are names of our settings too, on the command
// line, in the file of --config and, with ETCD_ in front, as variables.
var etcdFlags = []struct{ names, ours, instead string }{
	{names: "listen-client-urls", ours: "listen-client"},
	{names: "listen-peer-urls", ours: "listen-peer"},
	{names: "listen-metrics-urls", ours: "listen-http"},
	{names: "advertise-client-urls", ours: "advertise-client"},
	{names: "initial-advertise-peer-urls", ours: "advertise-peer"},
	{names: "initial-cluster-token", ours: "cluster-token"},
	{names: "heartbeat-interval", ours: "heartbeat"},

	{names: "config-file", instead: "use --config, with a file of settings as veche serve --help names them"},
	{names: "snapshot-count snapshot-catchup-entries", instead: "use --snapshot-bytes, since a snapshot follows after so many bytes"},
	{names: "wal-dir", instead: "use --data-dir for the faster disk, since all files are there"},
	{names: "listen-client-http-urls", instead: "leave it out, since HTTP and gRPC share --listen-client"},
	{names: "host-whitelist", instead: "use --http-hosts, which has no wildcard for all hosts"},
	{names: "discovery discovery-token discovery-endpoints discovery-dial-timeout discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout " +
		"discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert discovery-key discovery-cacert discovery-user discovery-password " +
		"discovery-fallback discovery-proxy discovery-srv discovery-srv-name", instead: "use --initial-cluster to found a cluster, or --join to enter one"},
	{names: "force-new-cluster", instead: "stop the server, and use veche recover"},
	{names: "cert-file key-file client-cert-auth client-cert-file client-key-file client-crl-file client-cert-allowed-hostname trusted-ca-file auto-tls " +
		"peer-cert-file peer-key-file peer-client-cert-auth peer-client-cert-file peer-client-key-file peer-trusted-ca-file peer-cert-allowed-cn " +
		"peer-cert-allowed-hostname peer-auto-tls self-signed-cert-validity peer-crl-file " +
		"peer-skip-client-san-verification", instead: "use --tls, with a directory of keys as veche certs makes it"},
	{names: "cipher-suites tls-max-version", instead: "leave it out, since all suites are safe"},
	{names: "auth-token bcrypt-cost auth-token-ttl", instead: "leave it out, since there are no users and passwords yet"},
	{names: "logger log-outputs enable-log-rotation log-rotation-config-json", instead: "leave it out, and redirect standard error, where the log is written"},
	{names: "max-snapshots max-wals", instead: "leave it out, since old files are removed by themselves"},
	{names: "memory-mlock backend-bbolt-freelist-type backend-batch-interval backend-batch-limit bootstrap-defrag-threshold-megabytes compaction-batch-limit " +
		"compaction-sleep-interval", instead: "leave it out, since there is no database file"},
	{names: "initial-election-tick-advance enable-grpc-gateway strict-reconfig-check pre-vote corrupt-check-time compact-hash-check-time metrics",
		instead: "leave it out, since this is always on"},
	{names: "unsafe-no-fsync", instead: "leave it out, since no write is acknowledged before it is on disk"},
	{names: "max-txn-ops max-concurrent-streams max-learners grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout raft-read-timeout raft-write-timeout",
		instead: "leave it out, since the limit is fixed"},
	{names: "socket-reuse-port socket-reuse-address feature-gates v2-deprecation cors enable-pprof warning-unary-request-duration warning-apply-duration " +
		"downgrade-check-time enable-distributed-tracing distributed-tracing-address distributed-tracing-service-name distributed-tracing-instance-id " +
		"distributed-tracing-sampling-rate", instead: "leave it out, since this server has nothing like it"},
}

// acceptEtcdNames makes the names of etcd that fs does not declare stand for their settings.
func acceptEtcdNames(fs *pflag.FlagSet) {
	ours := map[string]string{}
	for _, f := range etcdFlags {
		if f.ours != "" && fs.Lookup(f.names) == nil {
			ours[f.names] = f.ours
		}
	}
	fs.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(ours[name], name))
	})
}

// InsteadOf returns what to do instead of giving a flag of etcd that does not exist here;
// empty if there is no such flag.
func InsteadOf(name string) string {
	for _, f := range etcdFlags {
		if slices.Contains(strings.Fields(f.names), name) {
			return f.instead
		}
	}
	return ""
}

const etcdPrefix = "ETCD_"

// variablesOf returns the environment variables of a setting, the first of which counts.
func variablesOf(setting string) []string {
	etcds := func(flag string) string { return etcdPrefix + strings.TrimPrefix(variableOf(flag), "VECHE_") }
	names := []string{variableOf(setting), etcds(setting)}
	for _, f := range etcdFlags {
		if f.ours == setting {
			names = append(names, etcds(f.names))
		}
	}
	return names
}

// etcdVariables returns the names in environ (os.Environ's) that are settings of etcd and
// have no effect, each with what to do instead.
func etcdVariables(fs *pflag.FlagSet, environ []string) (names, instead []string) {
	for _, e := range environ {
		name, _, _ := strings.Cut(e, "=")
		flag, found := strings.CutPrefix(name, etcdPrefix)
		flag = strings.ToLower(strings.ReplaceAll(flag, "_", "-"))
		if text := InsteadOf(flag); found && text != "" && fs.Lookup(flag) == nil {
			names, instead = append(names, name), append(instead, text)
		}
	}
	return names, instead
}

// An address is host:port, and may be given as a URL, as for etcd.
type address string

func (a *address) String() string { return string(*a) }

// Type names the kind of value in --help.
func (a *address) Type() string { return "string" }

// Set reads an address.
func (a *address) Set(s string) (err error) {
	s, err = plainAddress(s)
	*a = address(s)
	return err
}

// plainAddress returns the host:port of an HTTP URL, and everything else as it is, so that
// checkTLS finds what begins with https://. It returns
// an error for a list.
func plainAddress(s string) (string, error) {
	if strings.Contains(s, ",") {
		return s, errors.New("it must be a single address; 0.0.0.0 listens on all of a machine")
	}
	return strings.TrimSuffix(strings.TrimPrefix(s, "http://"), "/"), nil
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
