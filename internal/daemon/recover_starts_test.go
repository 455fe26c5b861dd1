package daemon

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/internal/rules/founding/successor"
	"veche/raft"
	"veche/server"
	"veche/store"
	"veche/wal"
)

// lastMember is the data directory of n1, written without a server.
type lastMember struct {
	t     *testing.T
	dir   string
	last  raft.Index
	term  raft.Term
	puts  []string
	boots int // how often it was opened
}

var survivorID = wal.Identity{Member: server.FounderID("n1"), Name: "n1", Token: "veche"}

// newSurvivor makes a member of a cluster of three, with some puts.
func newSurvivor(t *testing.T) *lastMember {
	s := &lastMember{t: t, dir: filepath.Join(t.TempDir(), "n1"), term: 1}
	s.run(func(l *wal.Log) {
		s.members(l, "n1", "n2", "n3")
		s.put(l, "a", "b", "c")
	})
	return s
}

// run opens the directory as one process does.
func (s *lastMember) run(work func(*wal.Log)) {
	s.t.Helper()
	l, err := wal.Open(wal.OS(), s.dir, survivorID, wal.Options{Random: datadir.Random64, SegmentBytes: 64 << 10})
	if err != nil {
		s.t.Fatal(err)
	}
	s.boots++
	work(l)
	if err := l.Close(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *lastMember) write(l *wal.Log, w raft.Write) {
	s.t.Helper()
	if err := errors.Join(l.Append([]wal.Record{{Group: datadir.Group, Write: w}}), l.Sync()); err != nil {
		s.t.Fatal(err)
	}
}

// members appends a configuration with these voters.
func (s *lastMember) members(l *wal.Log, names ...string) {
	var peers []config.Peer
	for _, name := range names {
		peers = append(peers, config.Peer{Name: name, Addr: "127.0.0.1:1"})
	}
	c := config.Founders(peers)
	for k := range c.Members {
		c.Members[k].Incarnation = l.Incarnation()
	}
	s.last++
	s.write(l, raft.Write{HardChanged: true, Hard: raft.HardState{Term: s.term, Vote: survivorID.Member, Standing: raft.Admitted, Cluster: raft.ClusterID{1}},
		Entries: []raft.Entry{{Index: s.last, Term: s.term, Kind: raft.EntryConfig, Data: raft.AppendConfiguration(nil, &c)}}})
}

// put appends puts of n2, each as the first command of another boot.
func (s *lastMember) put(l *wal.Log, keys ...string) {
	for _, key := range keys {
		s.last++
		s.puts = append(s.puts, key)
		command := host.FirstCommand(server.FounderID("n2"), raft.Boot(s.last), store.EncodePut(nil, &store.Put{Key: []byte(key), Value: []byte("1")}))
		s.write(l, raft.Write{Entries: []raft.Entry{{Index: s.last, Term: s.term, Kind: raft.EntryCommand, Data: command}}})
	}
}

// recover runs the subcommand, and returns its output.
func (s *lastMember) recover() string {
	s.t.Helper()
	var out bytes.Buffer
	r := repair.Recovery{Dir: s.dir, Yes: true, Out: &out, Rename: os.Rename}
	if err := r.Run(s.t.Context()); err != nil {
		s.t.Fatalf("recover ended with %v: %s", err, out.String())
	}
	return out.String()
}

// config returns the settings of the server.
func (s *lastMember) config() *setup {
	s.t.Helper()
	ports, claims, err := cluster.HoldPorts(3)
	if err != nil {
		s.t.Fatal(err)
	}
	for k := range ports {
		s.t.Cleanup(func() { claims[k].Close() })
		ports[k].Close()
	}
	cfg := &config.Config{Name: "n1", DataDir: s.dir, ListenClient: ports[0].Addr().String(), ListenPeer: ports[1].Addr().String(), ListenHTTP: ports[2].Addr().String(),
		ElectionTimeout: cli.TimeRange{Min: 150 * time.Millisecond, Max: 300 * time.Millisecond}, Heartbeat: 50 * time.Millisecond,
		SnapshotBytes: 1 << 20, MaxLogBytes: 1 << 20, LogLevel: "error", LogFormat: "text"}
	if err := cfg.Check(); err != nil {
		s.t.Fatal(err)
	}
	return newSetup(cfg)
}

// serves starts the server in this process, and wants all keys, and a write that is
// taken at once. It returns the revision of the write and the cluster's id.
func (s *lastMember) serves(keys ...string) (store.Revision, raft.ClusterID) {
	s.t.Helper()
	cfg := s.config()
	m, err := startMember(s.t.Context(), cfg, config.NewLogger(cfg.Config, os.Stderr))
	if err != nil {
		s.t.Fatal(err)
	}
	defer m.leave()
	put := func(key string) *store.Result {
		res, err := m.host.Propose(s.t.Context(), store.EncodePut(nil, &store.Put{Key: []byte(key), PrevKV: true}))
		if err != nil {
			s.t.Fatal(err)
		}
		return res.Value.(*store.Result)
	}
	for _, key := range keys {
		if prev := put(key).Put.Prev; prev == nil || prev.Load(m.values) != nil {
			s.t.Errorf("%s is lost", key)
		}
	}
	return put("new").Put.Revision, m.host.Status().Cluster
}

// Goal: --force-new-cluster raises the revision of a lone voter too. Method: force an old copy of its directory,
// after the original has taken more writes.
func TestForce_RaisesAnOldCopyOfALoneVoter(t *testing.T) {
	s := newSurvivor(t)
	s.recover()
	s.serves()
	old := &lastMember{t: t, dir: filepath.Join(t.TempDir(), "n1")}
	s.must(os.CopyFS(old.dir, os.DirFS(s.dir)))
	latest, before := s.serves("new")

	cfg := old.config()
	cfg.ForceNew = true
	s.must(cfg.forceNewCluster(t.Context(), config.NewLogger(cfg.Config, os.Stderr)))
	if revision, after := old.serves("new"); revision <= latest || after == before {
		t.Errorf("after revision %d of cluster %x comes %d of %x", latest, before, revision, after)
	}
}

// Goal: a cluster of one comes out of every past of a survivor, takes writes at once,
// and hands out no revision again. Method: directories written by hand for each past,
// recovered by the command, and served.
func TestRecover_EveryPastOfASurvivor(t *testing.T) {
	for _, x := range []struct {
		name string
		past func(*lastMember)
		want string // in what recover says
		keys []string
	}{
		{"restarted a hundred times", func(s *lastMember) {
			for range 100 {
				s.run(func(*wal.Log) {})
			}
			s.run(func(l *wal.Log) { s.put(l, "late") })
		}, "from entry 1 on", []string{"a", "late"}},
		{"recovered three times", func(s *lastMember) {
			for range 2 {
				s.recover()
				s.run(func(l *wal.Log) { // others join, and are lost again
					r := l.Restored(datadir.Group)
					s.last, s.term = r.Entries[len(r.Entries)-1].Index, r.Hard.Term
					s.members(l, "n1", "n4", "n5")
				})
			}
		}, "n4 (", []string{"a", "b", "c"}},
		{"a learner", func(s *lastMember) {
			s.run(func(l *wal.Log) {
				c := config.Founders([]config.Peer{{Name: "n1", Addr: "127.0.0.1:1"}, {Name: "n2", Addr: "127.0.0.1:2"}})
				c.Voters, c.Learners = []raft.NodeID{server.FounderID("n2")}, []raft.NodeID{server.FounderID("n1")}
				s.last++
				s.write(l, raft.Write{Entries: []raft.Entry{{Index: s.last, Term: 1, Kind: raft.EntryConfig, Data: raft.AppendConfiguration(nil, &c)}}})
			})
		}, "n1 was a learner", []string{"a", "b", "c"}},
		{"removed", func(s *lastMember) {
			s.run(func(l *wal.Log) {
				s.members(l, "n2", "n3")
				s.write(l, raft.Write{HardChanged: true, Hard: raft.HardState{Term: 1, Standing: raft.Removed, Cluster: raft.ClusterID{1}}})
			})
		}, "n1 had been removed", []string{"a", "b", "c"}},
		{"damaged where it voted last", func(s *lastMember) {
			s.run(func(l *wal.Log) {
				s.put(l, "d")
				s.write(l, raft.Write{HardChanged: true, Hard: raft.HardState{Term: 7, Vote: 2, Standing: raft.Admitted, Cluster: raft.ClusterID{1}}})
			})
			rotAt(s.t, s.dir, "d")
		}, "entries from 5 on may be lost", []string{"a", "b", "c"}},
		{"the only voter, and damaged", func(s *lastMember) {
			s.run(func(l *wal.Log) { s.members(l, "n1"); s.put(l, "d", "e") })
			rotAt(s.t, s.dir, "d")
			if _, err := wal.Open(wal.OS(), s.dir, survivorID, wal.Options{Random: datadir.Random64, Salvage: true}); err == nil || !strings.Contains(err.Error(), "veche recover --data-dir "+s.dir) {
				s.t.Errorf("serve is told %v", err)
			}
		}, "the entries from 6 to 7 are lost", []string{"a", "b", "c"}},
		{"sent a term that no election reaches", func(s *lastMember) {
			s.run(func(l *wal.Log) {
				s.write(l, raft.Write{HardChanged: true, Hard: raft.HardState{Term: 1 << 62, Standing: raft.Admitted, Cluster: raft.ClusterID{1}}})
			})
		}, "of term 1", []string{"a", "b", "c"}},
	} {
		t.Run(x.name, func(t *testing.T) {
			s := newSurvivor(t)
			x.past(s)
			if text := s.recover(); !strings.Contains(text, x.want) {
				t.Errorf("it did not say %q:\n%s", x.want, text)
			}
			if revision, cluster := s.serves(x.keys...); revision < successor.LeastRevisions || cluster == (raft.ClusterID{1}) {
				t.Errorf("it goes on at revision %d, in cluster %x", revision, cluster)
			}
		})
	}
}

// rotAt changes a byte of the put of a key in the log.
func rotAt(t *testing.T, dir, key string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Backward(names) {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(b, store.EncodePut(nil, &store.Put{Key: []byte(key), Value: []byte("1")})); at >= 0 {
			b[at+4] ^= 1
			if err := os.WriteFile(name, b, 0o600); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("%s is not in the log", key)
}

// Goal: a recovery that is cut off anywhere is finished by the same command, and no
// server starts before that. Method: let each renaming fail in turn, look whether the
// directory is refused or still the old one, and run the command again.
func TestRecover_InterruptedAnywhere(t *testing.T) {
	refused := 0
	for stop := 0; ; stop++ {
		s := newSurvivor(t)
		left := stop
		var out bytes.Buffer
		r := repair.Recovery{Dir: s.dir, Yes: true, Out: &out, Rename: func(from, to string) error {
			if left--; left < 0 {
				return errors.New("the power is gone")
			}
			return os.Rename(from, to)
		}}
		err := r.Run(t.Context())
		if err == nil {
			break
		}
		if !strings.Contains(err.Error(), "once more") {
			t.Fatal(err)
		}
		switch err := datadir.Check(s.dir); {
		case err != nil && strings.Contains(err.Error(), "veche recover --data-dir"):
			refused++
		case err != nil:
			t.Fatal(err)
		default:
			s.run(func(l *wal.Log) {
				if l.Restored(datadir.Group).Hard.Cluster != (raft.ClusterID{1}) {
					t.Fatalf("stopped at %d: neither the old directory nor a refusal", stop)
				}
			})
		}
		s.recover()
		s.serves("a", "b", "c")
		kept, _, err := wal.ReadIdentity(wal.OS(), filepath.Join(s.dir, datadir.KeptName))
		if err != nil || kept != survivorID {
			t.Fatalf("stopped at %d: what was kept is of %v, %v", stop, kept, err)
		}
	}
	if refused < 3 {
		t.Errorf("only %d times the directory was half way: the test is void", refused)
	}
}
