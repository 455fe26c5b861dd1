package host

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// Goal: a backup contains everything that any member had acknowledged. A new cluster begins
// with it, and takes neither a command of the old one nor the first command of its own log
// for a repeat. Method: three hosts, a backup at each; one becomes the directory of a
// fourth host, alone, whose id and boot the old cluster knew.
func TestHost_BackupBeginsAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		var want []string
		for _, s := range v.seats {
			for _, command := range []string{"x", "y"} {
				want = append(want, command)
				if _, err := s.h.Propose(ctx, []byte(command)); err != nil {
					t.Fatal(err)
				}
			}
		}
		var c *Capture
		for _, s := range v.seats {
			var err error
			if c, err = s.h.Backup(ctx); err != nil {
				t.Fatal(err)
			}
			if s.id == 3 {
				break
			}
			sm := &tally{}
			var b bytes.Buffer
			if err := c.Write(&b); err != nil {
				t.Fatal(err)
			}
			if err := Restore(sm, c.Base, &b); err != nil || !slices.Equal(sm.list, want) {
				t.Fatalf("the backup of member %d holds %v, %v", s.id, sm.list, err)
			}
		}

		alone := newTown(t, 1, nil)
		s := alone.seats[0]
		err := wal.Make(s.fs, s.dir, wal.Identity{Member: 1, Name: "n1"}, wal.Options{Random: func() uint64 { return 99 }}, func(l *wal.Log) error {
			base := c.Base
			self := alone.conf.Members[0]
			self.Incarnation = l.Incarnation()
			hard, config := raft.FoundAlone(self, base.Term+10, nil)
			base.Config = config
			if err := (&replica.Capture{Group: 1, Base: base, Write: c.Write}).Save(l); err != nil {
				return err
			}
			first := raft.Entry{Index: base.Index + 1, Term: hard.Term, Kind: raft.EntryCommand, Data: FirstCommand(1, l.Boot(), []byte("first"))}
			return l.Append([]wal.Record{{Group: 1, Write: raft.Write{HardChanged: true, Hard: hard, Snapshot: &base, Cut: &base}},
				{Group: 1, Write: raft.Write{Entries: []raft.Entry{first}}}})
		})
		if err != nil {
			t.Fatal(err)
		}
		alone.startAll()
		if _, err := s.h.Propose(ctx, []byte("second")); err != nil {
			t.Fatal(err)
		}
		s.h.View(func(sm StateMachine) {
			if got := sm.(*tally).list; !slices.Equal(got, append(want, "first", "second")) {
				t.Errorf("the new cluster holds %v", got)
			}
		})
	})
}
