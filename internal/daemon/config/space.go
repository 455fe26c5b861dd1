package config

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/state/store"
)

// space is what veche serve is told of the size of its store. The zero value has no limits.
type space struct {
	Quota      quota
	Mode       string // periodic or revision
	Retention  string // a time or a number, by Mode
	Compaction server.Compaction
}

func (s *space) flags(fs *pflag.FlagSet) {
	s.Quota = DefaultQuota
	fs.Var(&s.Quota, "quota-backend-bytes", "size of the store, history included, beyond which puts are refused; "+
		"-1 leaves only the limits of memory and disks. That of the leader counts "+
		"(default: what the members' memory and disks allow; 2GiB if the program is called etcd)")
	fs.StringVar(&s.Mode, "auto-compaction-mode", "periodic", "periodic or revision: whether --auto-compaction-retention is a time or a number of revisions")
	fs.StringVar(&s.Retention, "auto-compaction-retention", "1h",
		"how much history is kept (less if space is short, unless the program is called etcd): "+
			"a time like 30m, or a number of hours or revisions; 0 keeps all")
}

// check reads the retention as etcd does, but for a time in the mode revision.
func (s *space) check() error {
	n, err := strconv.ParseInt(s.Retention, 10, 64)
	switch {
	case *s == space{}:
		return nil
	case s.Mode != "periodic" && s.Mode != "revision":
		return cli.Usagef("--auto-compaction-mode is %q; it must be periodic or revision", s.Mode)
	case s.Mode == "revision" && (err != nil || n < 0):
		return cli.Usagef("--auto-compaction-retention is %q; with --auto-compaction-mode revision it must be a number of revisions, like 10000", s.Retention)
	case s.Mode == "revision":
		s.Compaction = server.Compaction{Revisions: store.Revision(n)}
		return nil
	}
	period := time.Duration(n) * time.Hour
	if err != nil {
		period, err = time.ParseDuration(s.Retention)
	}
	if err != nil || n > retentionMax || period < 0 || period > 0 && period < retentionMin {
		return cli.Usagef("--auto-compaction-retention is %q; it must be a time of at least %v, like 30m, or a number of hours", s.Retention, retentionMin)
	}
	s.Compaction = server.Compaction{Period: period}
	return nil
}

// quota is a number of bytes, 0 for no limit, or DefaultQuota. It is spelled as in etcd: 0 is the default,
// and less is no limit.
type quota int64

// DefaultQuota leaves the limit to memory and disks.
const DefaultQuota quota = -1

// String spells the quota as Set reads it.
func (q *quota) String() string {
	switch *q {
	case 0:
		return "-1"
	case DefaultQuota:
		return "0"
	}
	return (*cli.ByteSize)(q).String()
}

// Type names the kind of value in --help.
func (q *quota) Type() string { return "bytes" }

// Set reads a quota.
func (q *quota) Set(s string) error {
	if n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64); err == nil && n <= 0 {
		if *q = 0; n == 0 {
			*q = DefaultQuota
		}
		return nil
	}
	return (*cli.ByteSize)(q).Set(s)
}
