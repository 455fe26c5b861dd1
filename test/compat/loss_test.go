//go:build system || record

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/test/internal/releases"
)

// A value whose loss a release has recorded is named as lost, from its directory and from its backup.
// The other values are whole, and a put replaces it.
func TestService_LostValueStaysLost(t *testing.T) {
	for _, r := range releases.Since("a33fcf9c") {
		for _, source := range []string{"directory", "backup"} {
			t.Run(r.Commit+"/"+source, func(t *testing.T) {
				s := storedSite(t, r.Commit+"/service-lost")
				if source == "backup" {
					check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
					s.do("restore backup --name a --data-dir a.veche")
				}
				s.start("serve", s.a)
				if err := s.readLost(); !namesLoss(err) {
					t.Errorf("a read of the lost value returns %v", err)
				}
				s.a.MustHave("whole", largeValue("whole"))
				s.a.Put("lost", "again", 0)
				s.a.MustHave("lost", "again")
			})
		}
	}
}

// largeValue returns the value of a key in service-lost.zip.
func largeValue(key string) string { return strings.Repeat(key+" value", 4<<10) }

func (s *site) readLost() error {
	_, err := pb.NewKVClient(s.a.Conn()).Range(deadline(s.T), &pb.RangeRequest{Key: []byte("lost")})
	return err
}

func namesLoss(err error) bool {
	return err != nil && strings.Contains(err.Error(), `the value of key "lost"`)
}
