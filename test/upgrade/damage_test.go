//go:build upgrade

package upgrade

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Goal: members of a98f0ad cannot supply a damaged value, so it does not count as lost beside them. The next upgrade
// repairs it, and the way back stays open. Method: flip a bit in a file that a98f0ad wrote.
func TestDamage_WaitsForAnUpgradedMember(t *testing.T) {
	released, value := programs["a98f0ad"], strings.Repeat("precious", 4<<10)
	s := start(t, released, "--values-in-memory", "1", "--snapshot-bytes", "64KiB")
	client := s.client(s.n1)
	s.Until("a put is acknowledged", func() bool { _, err := client.Put(s.ctx, "key", value); return err == nil })
	s.Until("snapshots leave the value out", func() bool {
		_, _ = client.Delete(s.ctx, strings.Repeat("pad", 10<<10)) // it is repeated
		names, _ := filepath.Glob(filepath.Join(s.n1.Dir(), "*.snap"))
		for _, name := range names {
			if info, err := os.Stat(name); err != nil || info.Size() > int64(len(value)) {
				return false
			}
		}
		return len(names) > 0 && s.n1.Status().Floor > 0
	})
	s.n1.Stop()
	names, _ := filepath.Glob(filepath.Join(s.n1.Dir(), "values", "*.blob"))
	for _, name := range names {
		b, err := os.ReadFile(name)
		s.must(err)
		s.must(os.WriteFile(name, bytes.Replace(b, []byte("precious"), []byte("Precious"), 1), 0o600))
	}
	s.roll(current, s.n1)
	s.Until("n1 names the members that may have the value", func() bool {
		_, _ = s.client(s.n1).Txn(s.ctx).If(clientv3.Compare(clientv3.Value("key"), ">", "")).Commit() // a read would be retried
		return strings.Contains(s.n1.Logs(), "start or upgrade those that are named")
	})
	s.statusSays("waits for intact copies")
	s.must(s.put(s.n1, "other"))
	has := func() bool {
		res, err := s.client(s.n1).Get(s.ctx, "key", clientv3.WithSerializable())
		return err == nil && len(res.Kvs) == 1 && string(res.Kvs[0].Value) == value
	}
	s.roll(current, s.n2)
	s.Until("the value is repaired", has)
	s.statusSays("data format 4")
	s.roll(released, s.n1, s.n2)
	s.Until("the release reads the repaired value", has)
}
