package zkapi

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"strconv"
	"time"

	"veche/internal/protocols/zkauth"
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// SharedSettings returns the settings that a client relies on when it moves to another member, by flag. None is a secret.
func (f *Front) SharedSettings() map[string]string {
	super := "not set"
	for _, id := range f.cfg.Logins.Supers {
		if id.Scheme == "digest" {
			super = "set"
		}
	}
	return map[string]string{
		"zookeeper-super-digest":           super,
		"zookeeper-digest-algorithm":       f.algorithm().String(),
		"zookeeper-session-timeout":        fmt.Sprintf("%v-%v", f.cfg.TimeoutMin, f.cfg.TimeoutMax),
		"zookeeper-max-buffer":             strconv.Itoa(f.cfg.FrameMax),
		"zookeeper-max-client-connections": strconv.Itoa(f.cfg.ClientConnsMax),
		"zookeeper-require-auth":           strconv.FormatBool(f.cfg.Logins.Required),
	}
}

func (f *Front) algorithm() crypto.Hash { return cmp.Or(f.cfg.Logins.Algorithm, crypto.SHA1) }

// checkDigests logs it if the tree has a digest that no password can match. It looks once, when the member is known to have the tree.
func (f *Front) checkDigests(ctx context.Context) {
	for range ticks(ctx, time.Second) {
		if !f.caughtUp.Load() || !f.cfg.Service.HasTree() {
			continue
		}
		var path, fitting string
		f.cfg.Service.ViewClone(func(s *store.Store) { path, fitting = foreignDigest(s.Tree(), f.algorithm()) })
		if fitting != "" {
			f.cfg.Log.Warn("an ACL has a digest of another algorithm, so its owner gets NoAuth at this member; see --zookeeper-digest-algorithm",
				"algorithm", f.algorithm().String(), "found", fitting, "path", fmt.Sprintf("%.200s", path))
		}
		return
	}
}

// foreignDigest returns the first node with a digest whose length fits only other hashes, and their names. Both are empty if there is none.
func foreignDigest(t *znode.Tree, hash crypto.Hash) (path, fitting string) {
	if t == nil {
		return "", ""
	}
	var acl znode.ACL // which neighbours mostly share
	for r := range t.Records {
		if r.ACL == acl {
			continue
		}
		acl = r.ACL
		for _, e := range acl.List() {
			if size := zkauth.HashSize(e.ID); e.Scheme == znode.SchemeDigest && size != hash.Size() && zkauth.AlgorithmsOf(size) != "" {
				return cmp.Or(r.Path, "/"), zkauth.AlgorithmsOf(size)
			}
		}
	}
	return "", ""
}
