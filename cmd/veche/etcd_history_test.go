//go:build system

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const (
	readyLine = "ready to serve client requests"
	hourLine  = "history is discarded after an hour"
)

// Goal: the words that test containers wait for mean that a write succeeds. Method: one of two founders
// serves its status, and does not say them before the other has started.
func TestEtcd_SaysWhenItIsReady(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	ms := newMachines(testbed.Processes(t, 0), 2, nil)
	env := []string{"VERB=etcd", "ETCD_INITIAL_CLUSTER=n1=" + ms[0].peer + ",n2=" + ms[1].peer}
	ms[0].shell(plainServer, append(env, "ETCD_NAME=n1")...)
	if ms[0].MustLog("has not answered"); strings.Contains(ms[0].Log(), readyLine) {
		t.Error("it is ready without a majority")
	}
	ms[1].shell(plainServer, append(env, "ETCD_NAME=n2")...)
	ms[0].MustLog(readyLine)
	_, err := ms[0].client.Put(t.Context(), "a", "b")
	testenv.Check(t, err)
}

// Goal: called as etcd, a new cluster and one with a retention refuse puts and keep their history, while a
// directory from before keeps its hour, says so, and passes that on to new members. Method: overwrite a key
// with more than the quota.
func TestEtcd_DiscardsHistoryOnlyAsBefore(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	for _, c := range []struct {
		name, founder, setting string
		discards               bool
	}{
		{"new", "etcd", "", false},
		{"only a mode", "etcd", "ETCD_AUTO_COMPACTION_MODE=revision", false},
		{"existing", "found", "", true},
		{"existing with a retention", "found", "ETCD_AUTO_COMPACTION_RETENTION=1", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			ms := newMachines(testbed.Processes(t, 0), 2, nil)
			m, env := ms[0], []string{"ETCD_NAME=n1", "ETCD_QUOTA_BACKEND_BYTES=2000000", "ETCD_INITIAL_CLUSTER=n1=" + ms[0].peer}
			m.shell(plainServer, append(env, "VERB="+c.founder)...)
			m.put("first")
			m.Stop()
			m.shell(plainServer, append(env, strings.Fields("VERB=etcd "+c.setting)...)...)
			m.MustLog(readyLine)
			if strings.Contains(m.Log(), hourLine) != c.discards {
				t.Errorf("the log tells of the hour: %v", !c.discards)
			}
			for full := false; !full && !strings.Contains(m.Log(), "compacted automatically"); {
				m.until("fill", func(ctx context.Context) error {
					_, err := m.client.Put(ctx, "blob", strings.Repeat("x", 100_000))
					if full = !c.discards && errors.Is(err, rpctypes.ErrNoSpace); full {
						return nil
					}
					return err
				})
			}
			if _, err := m.client.Get(t.Context(), "first", clientv3.WithRev(2)); errors.Is(err, rpctypes.ErrCompacted) != c.discards {
				t.Errorf("the oldest revision: %v", err)
			}
			if c.setting != "" {
				return
			}
			_, list := m.add(ms[1], "http", false)
			testenv.Check(t, os.MkdirAll(filepath.Join(ms[1].root, "data", "before-veche", "snap"), 0o700)) // which must not keep it from joining
			ms[1].shell(plainServer, append(printed(ms[1], list), "VERB=etcd")...)
			if ms[1].MustLog(readyLine); strings.Contains(ms[1].Log(), hourLine) != c.discards {
				t.Errorf("a new member keeps an hour: %v", !c.discards)
			}
		})
	}
}
