// Package cpulimit reads the CPU limit of this process from Linux's control groups, of version 2 or 1.
// Its results are only for messages, so it looks at the usual mounts alone, and takes any error for no limit.
package cpulimit

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/internal/sys/cgroupfs"
)

// A Limit is that of a control group. The zero value is none.
type Limit struct {
	Cores     float64
	Throttled int64 // counts the periods in which the group has used its share up
	Period    time.Duration
}

// ThrottledSince returns the length of the periods in which the group was stopped, since an earlier reading.
func (l Limit) ThrottledSince(earlier Limit) time.Duration {
	return time.Duration(max(l.Throttled-earlier.Throttled, 0)) * l.Period
}

// Read returns the smallest limit of the process's group and those around it. root is the file system.
func Read(root fs.FS) (least Limit) {
	groups, _ := cgroupfs.Own(root)
	for _, m := range cgroupfs.Usual("cpu") {
		files := []string{"cpu.max"}
		if m.Controller != "" {
			files = []string{"cpu.cfs_quota_us", "cpu.cfs_period_us"}
		}
		for _, dir := range groups.Dirs(m) {
			if l := readGroup(root, dir, files); l.Cores != 0 && (least.Cores == 0 || l.Cores < least.Cores) {
				least = l
			}
		}
	}
	return least
}

// readGroup returns the limit in a directory. The files have the quota and the period in microseconds.
func readGroup(root fs.FS, dir string, files []string) Limit {
	var words []string
	for _, name := range append(files, "cpu.stat") {
		text, _ := cgroupfs.ReadFile(root, path.Join(dir, name))
		words = append(words, strings.Fields(text)...)
	}
	number := func(at int) (n int64) {
		if at < len(words) {
			n, _ = strconv.ParseInt(words[at], 10, 64) // "max" is none
		}
		return n
	}
	quota, period := number(0), number(1)
	if quota <= 0 || period <= 0 {
		return Limit{}
	}
	l := Limit{Cores: float64(quota) / float64(period), Period: time.Duration(period) * time.Microsecond}
	if at := slices.Index(words, "nr_throttled"); at >= 0 {
		l.Throttled = number(at + 1)
	}
	return l
}
