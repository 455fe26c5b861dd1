//go:build upgrade && older

package upgrade

import (
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
)

const largeValue = 64 << 10

func largeOf(k int) string { return strings.Repeat(fmt.Sprintf("%08d", k), largeValue/8) }

// putLarge writes the keys from one number up to another.
func (s *servers) putLarge(m *testbed.Member, from, to int) {
	s.Helper()
	client := s.client(m)
	for k := from; k < to; k++ {
		s.Until("a put is acknowledged", func() bool { _, err := client.Put(s.ctx, fmt.Sprint(k), largeOf(k)); return err == nil })
	}
}

// allHaveLarge checks the keys up to a number on all servers.
func (s *servers) allHaveLarge(to int) {
	s.Helper()
	for _, m := range s.Members {
		client := s.client(m)
		var res *clientv3.GetResponse
		s.Until("a read is answered", func() bool { res, _ = client.Get(s.ctx, "", clientv3.WithPrefix()); return res != nil })
		for _, kv := range res.Kvs {
			if k, _ := strconv.Atoi(string(kv.Key)); string(kv.Value) != largeOf(k) {
				s.Fatalf("%s has another value for the key %d", m, k)
			}
		}
		if len(res.Kvs) != to {
			s.Fatalf("%s has %d keys; want %d", m, len(res.Kvs), to)
		}
		if strings.Contains(m.Logs(), "DIFFER") {
			s.Errorf("%s has logged a difference", m)
		}
	}
}

// files returns the sizes of the files in a server's directory, and their sums by extension.
func (s *servers) files(m *testbed.Member) (sizes, sums map[string]int64) {
	sizes, sums = map[string]int64{}, map[string]int64{}
	_ = filepath.Walk(m.Dir(), func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() { // else it has just been removed
			sizes[fmt.Sprint(path, info.ModTime())] = info.Size()
			sums[filepath.Ext(path)] += info.Size()
		}
		return nil
	})
	return sizes, sums
}

// crash starts a server, and kills it once its files have changed that often, or when it is done.
func (s *servers) crash(m *testbed.Member, changes int, done func() bool) {
	s.Helper()
	last, _ := s.files(m)
	install(m, current)
	for ; changes > 0 && !done(); <-time.After(time.Millisecond) {
		if now, _ := s.files(m); !maps.Equal(now, last) {
			last, changes = now, changes-1
		}
		if !m.Runs() || s.ctx.Err() != nil {
			s.Fatalf("%s has ended, or hangs", m)
		}
	}
	m.Kill()
}

// A cluster whose values exceed the budget rolls over, and its members are killed at many points of their
// migrations. While one runs a1b0932, that gets snapshots, and the others can go back. The last upgrade
// raises the floor, and leaves the values on disk once.
func TestRolling_ValuesMoveToDisk(t *testing.T) {
	const first, second = 320, 448
	released := programs["a1b0932"]
	s := start(t, released, "--snapshot-bytes", "2MiB", "--max-log-bytes", "8MiB")
	budget := func(m *testbed.Member, bytes string) {
		m.Flags = slices.DeleteFunc(m.Flags, func(a string) bool { return strings.HasPrefix(a, "--values-in-memory") })
		if bytes != "" {
			m.Flags = append(m.Flags, "--values-in-memory="+bytes)
		}
	}
	s.putLarge(s.n1, 0, first)
	s.n1.Stop()
	budget(s.n1, "1")
	for changes := 1; changes < 40; changes += 3 {
		s.crash(s.n1, changes, func() bool { return strings.Contains(s.n1.Log(), "serving") })
	}
	budget(s.n2, "1")
	s.roll(current, s.n1, s.n2)
	s.Until("n1 has values on disk", func() bool { _, sums := s.files(s.n1); return sums[".blob"] > 0 })
	if _, sums := s.files(s.n1); sums[".blob"] > 2*first*largeValue {
		t.Fatalf("after the crashes n1 has %v", sums)
	}

	s.lead(s.n1)
	s.n3.Stop()
	last := s.n1.Status().LastIndex
	s.putLarge(s.n1, first, second)
	s.Until("the others cut their logs", func() bool { return min(s.n1.Status().Cut, s.n2.Status().Cut) > last })
	s.roll(released, s.n3)
	s.n3.MustLog("loads the snapshot")
	s.statusLeadsBack(true)
	s.statusSays("that ends with the last member's upgrade")
	budget(s.n1, "")
	s.roll(released, s.n1)
	s.allHaveLarge(second)

	for _, m := range s.Members { // with a high budget even the last upgrade keeps the way back open
		budget(m, "1GiB")
	}
	s.roll(current, s.n2, s.n1, s.n3)
	s.statusLeadsBack(false)
	if out := s.run(current, "status", "--endpoints", s.n1.ClientAddr()); strings.Contains(out, "that ends") {
		t.Error(out)
	}
	budget(s.n3, "")
	s.roll(released, s.n3)

	for _, m := range s.Members {
		budget(m, "1")
	}
	s.roll(current, s.n1, s.n2)
	s.n3.Stop()
	migrated := func(m *testbed.Member) bool { _, sums := s.files(m); return sums[".snap"] < largeValue }
	for changes := 1; !migrated(s.n3); changes += 3 {
		s.crash(s.n3, changes, func() bool { return migrated(s.n3) })
	}
	s.roll(current, s.n3)
	s.Until("no snapshot has values", func() bool { return migrated(s.n1) && migrated(s.n2) })
	s.statusSays("features of level 4 are in use")
	s.allHaveLarge(second)

	s.n1.Stop()
	before, _ := s.files(s.n1)
	budget(s.n1, "")
	install(s.n1, released)
	s.n1.MustExit("start it with a newer program")
	if after, _ := s.files(s.n1); !maps.Equal(before, after) {
		t.Errorf("before: %v\nafter: %v", before, after)
	}
}
