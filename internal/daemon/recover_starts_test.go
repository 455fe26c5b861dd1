package daemon_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/host"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// lastMember is the data directory of n1, written without a server.
type lastMember struct {
	t     *testing.T
	dir   string
	last  raft.Index
	term  raft.Term
	puts  []string
	flags []string // of its server
	boots int      // how often it was opened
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
	testenv.Check(s.t, err)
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

// serves starts a server with the directory, and wants all keys, and a write that is
// taken at once. It returns the revision of the write and the cluster's id.
func (s *lastMember) serves(c *testbed.Cluster, keys ...string) (store.Revision, string) {
	c.Helper()
	m := c.Add("n1")
	m.Serve(append(s.flags, "--data-dir="+s.dir, "--fast-detection=false", "--snapshot-bytes=1MiB", "--max-log-bytes=1MiB")...)
	m.MustLog("msg=serving")
	put := func(key string) *pb.PutResponse {
		res, err := pb.NewKVClient(m.Conn()).Put(c.Context(), &pb.PutRequest{Key: []byte(key), PrevKv: true})
		testenv.Check(c, err)
		return res
	}
	for _, key := range keys {
		if put(key).PrevKv == nil {
			c.Errorf("%s is lost", key)
		}
	}
	revision, cluster := put("new").Header.Revision, m.Status().Cluster
	m.Stop()
	return store.Revision(revision), cluster
}

// Goal: --force-new-cluster raises the revision of a lone voter too. Method: force an old copy of its directory,
// after the original has taken more writes.
func TestForce_RaisesAnOldCopyOfALoneVoter(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		s := newSurvivor(c.T)
		s.recover()
		s.serves(c)
		old := &lastMember{t: c.T, dir: filepath.Join(c.TempDir(), "n1")}
		s.must(os.CopyFS(old.dir, os.DirFS(s.dir)))
		latest, before := s.serves(c, "new")

		old.flags = []string{"--force-new-cluster"}
		if revision, after := old.serves(c, "new"); revision <= latest || after == before {
			c.Errorf("after revision %d of cluster %s comes %d of %s", latest, before, revision, after)
		}
	})
}

// Goal: a cluster of one comes out of every past of a survivor, takes writes at once,
// and hands out no revision again. Method: directories written by hand for each past,
// recovered by the command, and served.
func TestRecover_EveryPastOfASurvivor(t *testing.T) {
	testenv.Long(t)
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
			testbed.Virtual(t, 0, func(c *testbed.Cluster) {
				s := newSurvivor(c.T)
				x.past(s)
				if text := s.recover(); !strings.Contains(text, x.want) {
					c.Errorf("it did not say %q:\n%s", x.want, text)
				}
				if revision, cluster := s.serves(c, x.keys...); revision < successor.LeastRevisions || cluster == "01000000000000000000000000000000" {
					c.Errorf("it goes on at revision %d, in cluster %s", revision, cluster)
				}
			})
		})
	}
}

// rotAt changes a byte of the put of a key in the log.
func rotAt(t *testing.T, dir, key string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	testenv.Check(t, err)
	for _, name := range slices.Backward(names) {
		b, err := os.ReadFile(name)
		testenv.Check(t, err)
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
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		refused := 0
		for stop := 0; ; stop++ {
			s := newSurvivor(c.T)
			left := stop
			var out bytes.Buffer
			r := repair.Recovery{Dir: s.dir, Yes: true, Out: &out, Rename: func(from, to string) error {
				if left--; left < 0 {
					return errors.New("the power is gone")
				}
				return os.Rename(from, to)
			}}
			err := r.Run(c.Context())
			if err == nil {
				break
			}
			if !strings.Contains(err.Error(), "once more") {
				c.Fatal(err)
			}
			switch err := datadir.Check(s.dir); {
			case err != nil && strings.Contains(err.Error(), "veche recover --data-dir"):
				refused++
			case err != nil:
				c.Fatal(err)
			default:
				s.run(func(l *wal.Log) {
					if l.Restored(datadir.Group).Hard.Cluster != (raft.ClusterID{1}) {
						c.Fatalf("stopped at %d: neither the old directory nor a refusal", stop)
					}
				})
			}
			s.recover()
			s.serves(c, "a", "b", "c")
			kept, _, err := wal.ReadIdentity(wal.OS(), filepath.Join(s.dir, datadir.KeptName))
			if err != nil || kept != survivorID {
				c.Fatalf("stopped at %d: what was kept is of %v, %v", stop, kept, err)
			}
		}
		if refused < 3 {
			c.Errorf("only %d times the directory was half way: the test is void", refused)
		}
	})
}
