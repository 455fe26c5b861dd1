package config

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/pflag"
)

// Habits are the ways in which a server behaves like etcd. The zero value is the behavior of veche serve.
type Habits struct {
	// FoundsAlone lets a server that is alone in its list found a cluster without being told to.
	FoundsAlone bool
	// IgnoresToken accepts a data directory whatever --cluster-token is.
	IgnoresToken bool
	// CleanExit ends a server with the code 0 when it is removed, so that no supervisor restarts it.
	CleanExit bool
	// AdvisesEtcdctl words advice for etcdctl, and not for veche serve --join.
	AdvisesEtcdctl bool
	// NoWelcome leaves out the first steps that a founder prints on a terminal.
	NoWelcome bool
	// FixedQuota makes etcd's quota the default, whatever memory and disks allow.
	FixedQuota bool
	// EtcdSnapshots sends snapshots to clients in etcd's format.
	EtcdSnapshots bool
	// AnyHostName serves HTTP under every name, unless --http-hosts is set.
	AnyHostName bool
	// EtcdDirectory makes etcd fail in the data directory, and follows what operators do to its folder member.
	EtcdDirectory bool
	// EtcdHistory discards no history without a setting, and none earlier than a setting says.
	EtcdHistory bool
	// ReadyLine logs etcd's words once writes can succeed.
	ReadyLine bool

	etcdDefaults  bool // of flags, the name, the data directory and the list of founders
	etcdVariables bool // ETCD_ variables come first, and only those that etcd has count
	etcdLogKeys   bool // the JSON log spells time and level as etcd does
	openPorts     bool // a port without TLS may be reachable from other machines
	laxAddresses  bool // an advertised address may be 0.0.0.0, or have TLS that ends at a proxy
}

// etcdHabits are those of a program that was called as etcd.
var etcdHabits = Habits{
	FoundsAlone: true, IgnoresToken: true, CleanExit: true, AdvisesEtcdctl: true, NoWelcome: true, FixedQuota: true, EtcdSnapshots: true, AnyHostName: true,
	EtcdDirectory: true, EtcdHistory: true, ReadyLine: true,
	etcdDefaults: true, etcdVariables: true, etcdLogKeys: true, openPorts: true, laxAddresses: true,
}

// useEtcdDefaults changes the defaults in fs to those of etcd.
func useEtcdDefaults(fs *pflag.FlagSet) {
	for name, value := range map[string]string{"cluster-token": "etcd-cluster", "log-format": "json"} {
		f := fs.Lookup(name)
		_ = f.Value.Set(value) // a string
		f.DefValue = value
	}
	retention := fs.Lookup("auto-compaction-retention")
	retention.DefValue, retention.Usage = "0", retention.Usage+"; a cluster from an earlier release keeps 1h"
	fs.Lookup("name").Usage += ` (default "` + etcdName + `")`
	fs.Lookup("data-dir").Usage = strings.Replace(fs.Lookup("data-dir").Usage, "NAME.veche", "NAME.etcd", 1)
}

// etcdName is the name of a server of etcd that was given none.
const etcdName = "default"

// An EtcdRestore is the restore of a database of etcd into a data directory.
type EtcdRestore struct {
	File, Dir, Name string
	Cluster         string // as --initial-cluster; empty for a cluster of one
	Out             io.Writer
	Progress        func(step string, done, total int64)
}

// An EtcdRestorer carries one out as veche restore does. Only the command can read etcd's databases.
type EtcdRestorer func(context.Context, EtcdRestore) error
