package daemon_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/replica"
	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
	"veche/internal/daemon/repair"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/internal/state/values/engine"
	"veche/raft"
	"veche/wal"
)

// snapshot writes a snapshot for the survivor, with the keys v0, v1… and values of a size. It is a checkpoint, or
// has the values.
func (s *lastMember) snapshot(checkpoint bool, keys, size int) {
	s.t.Helper()
	e, err := engine.Open(engine.Config{Dir: filepath.Join(s.dir, datadir.ValuesName), Memory: capacity.Divide(0).Engine, Log: slog.New(slog.DiscardHandler)})
	s.must(err)
	st := store.New()
	write := st.WriteSnapshot
	if checkpoint {
		st = values.New(e, 0, func(error) {}).NewStore()
		write = st.WriteCheckpoint
	}
	for k := range keys {
		s.must(st.Execute(&store.Command{Put: &store.Put{Key: fmt.Append(nil, "v", k), Value: bytes.Repeat([]byte{'a' + byte(k)}, size)}}).Err)
	}
	s.run(func(l *wal.Log) {
		base := raft.Base{Index: s.last, Term: s.term}
		s.must(raft.DecodeConfiguration(l.Restored(datadir.Group).Entries[0].Data, &base.Config))
		file, err := l.CreateSnapshot(datadir.Group, base)
		s.must(err)
		_, err = file.Write(replica.Head(base))
		s.must(errors.Join(err, write(file), file.Commit(), e.Close()))
		s.write(l, raft.Write{Snapshot: &base, Cut: &base})
	})
}

func (s *lastMember) must(err error) {
	s.t.Helper()
	testenv.Check(s.t, err)
}

// valueFiles returns the files that have the survivor's values.
func (s *lastMember) valueFiles() []string {
	s.t.Helper()
	names, _ := filepath.Glob(filepath.Join(s.dir, datadir.ValuesName, "*.blob"))
	if len(names) == 0 {
		s.t.Fatalf("%s has no values on disk", s.dir)
	}
	return names
}

// Goal: the old and the new directory each have the values without the other, and share their space.
// Method: recover elsewhere, over what an interrupted attempt has left; serve and delete that; and
// recover the old one, with each renaming failing once.
func TestRecover_CarriesTheValuesOver(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		s := newSurvivor(c.T)
		s.snapshot(true, 3, 1000)
		to := &lastMember{t: c.T, dir: filepath.Join(c.TempDir(), "to")}
		s.must(os.MkdirAll(filepath.Join(to.dir, datadir.ValuesName, "left"), 0o700))
		s.must(datadir.Mark(to.dir, "unfinished"))
		s.must(datadir.Mark(to.dir, "backup"))
		s.must(os.WriteFile(filepath.Join(s.dir, datadir.NotesName), []byte("notes"), 0o600))
		s.must((&repair.Recovery{Dir: s.dir, To: to.dir, Yes: true, Out: io.Discard}).Run(c.Context()))
		if b, err := os.ReadFile(filepath.Join(to.dir, datadir.NotesName)); string(b) != "notes" {
			c.Errorf("the notes on comparisons are %q: %v", b, err)
		}
		if !datadir.Exists(to.dir, "backup") {
			c.Error("a file of the operator is deleted")
		}
		old, err := os.Stat(s.valueFiles()[0])
		s.must(err)
		if linked, err := os.Stat(to.valueFiles()[0]); err != nil || !os.SameFile(old, linked) {
			c.Errorf("the values were not linked: %v", err)
		}
		to.serves(c, "v0", "v2")
		s.must(os.RemoveAll(to.dir))

		failed := map[string]bool{}
		for err = errors.New("once more"); err != nil; {
			if !strings.Contains(err.Error(), "once more") {
				c.Fatal(err)
			}
			s.must((&repair.Recovery{Dir: s.dir, DryRun: true, Out: io.Discard, Rename: func(from, _ string) error {
				return fmt.Errorf("a dry run has moved %s", from)
			}}).Run(c.Context()))
			err = (&repair.Recovery{Dir: s.dir, Yes: true, Out: io.Discard, Rename: func(from, to string) error {
				if !failed[from] {
					failed[from] = true
					return errors.New("the power is gone")
				}
				return os.Rename(from, to)
			}}).Run(c.Context())
		}
		if !failed[filepath.Join(s.dir, datadir.ValuesName)] || !failed[filepath.Join(s.dir, datadir.ReadyName, datadir.ValuesName)] {
			c.Errorf("only these were moved: %v", failed)
		}
		s.serves(c, "v0", "v2")
		kept := &lastMember{t: c.T, dir: filepath.Join(s.dir, datadir.KeptName)}
		s.must(os.RemoveAll(filepath.Join(s.dir, datadir.ValuesName)))
		kept.recover()
		kept.serves(c, "v0", "v2")
	})
}

// Goal: a survivor that lacks all values is refused, also by a dry run. Method: damage its folder in each way.
func TestRecover_RefusesMissingValues(t *testing.T) {
	for name, damage := range map[string]func(*lastMember) error{
		"no folder": func(s *lastMember) error { return os.RemoveAll(filepath.Join(s.dir, datadir.ValuesName)) },
		"empty folder": func(s *lastMember) error {
			return errors.Join(os.RemoveAll(filepath.Join(s.dir, datadir.ValuesName)), os.Mkdir(filepath.Join(s.dir, datadir.ValuesName), 0o700))
		},
		"values of another store": func(s *lastMember) error {
			other := newSurvivor(s.t)
			other.snapshot(true, 2, 1001)
			return errors.Join(os.RemoveAll(filepath.Join(s.dir, datadir.ValuesName)), os.Rename(filepath.Join(other.dir, datadir.ValuesName), filepath.Join(s.dir, datadir.ValuesName)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSurvivor(t)
			s.snapshot(true, 3, 1000)
			s.must(damage(s))
			for _, dry := range []bool{true, false} {
				err := (&repair.Recovery{Dir: s.dir, DryRun: dry, Yes: true, Out: io.Discard, Rename: os.Rename}).Run(t.Context())
				if !strings.Contains(fmt.Sprint(err), "recover another member") || datadir.Exists(s.dir, datadir.FreshName) || datadir.Exists(s.dir, datadir.KeptName) {
					t.Fatalf("it ends with %v", err)
				}
				t.Log(err)
			}
		})
	}
}

// Goal: a recovery lists a damaged value, and saves all others. Method: change a byte of one value, with and
// without the table of the ids.
func TestRecover_LeavesOutADamagedValue(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		for _, tables := range []string{"none", "*.sst"} {
			s := newSurvivor(c.T)
			s.snapshot(true, 3, 1000)
			b, err := os.ReadFile(s.valueFiles()[0])
			s.must(errors.Join(err, os.WriteFile(s.valueFiles()[0], bytes.Replace(b, []byte("bbbb"), []byte("bxbb"), 1), 0o600)))
			names, _ := filepath.Glob(filepath.Join(s.dir, datadir.ValuesName, tables))
			for _, name := range names {
				s.must(os.Remove(name))
			}
			var out strings.Builder
			s.must((&repair.Recovery{Dir: s.dir, Yes: true, Out: &out, Rename: os.Rename}).Run(c.Context()))
			if !strings.Contains(out.String(), `the value of key "v1"`) || strings.Count(out.String(), "the value of key") != 1 {
				c.Errorf("without %s it prints\n%s", tables, &out)
			}
			s.serves(c, "v0", "v2")
		}
	})
}

// Goal: a recovery saves the keys of a survivor whose only file of values is gone, and lists the values.
func TestRecover_LeavesOutAllValues(t *testing.T) {
	s := newSurvivor(t)
	s.snapshot(true, 3, 1000)
	s.must(os.Remove(s.valueFiles()[0]))
	var out strings.Builder
	s.must((&repair.Recovery{Dir: s.dir, Yes: true, Out: &out, Rename: os.Rename}).Run(t.Context()))
	if strings.Count(out.String(), "the value of key") != 3 {
		t.Errorf("it prints\n%s", &out)
	}
}

// Goal: a recovery can be interrupted in each long step, and then leaves no data behind. Method: cancel
// it from its report of progress.
func TestRecover_InterruptedInEachStep(t *testing.T) {
	for checkpoint, steps := range map[bool][]string{false: {"checking the snapshot", "copying the snapshot"}, true: {"checking the values"}} {
		s := newSurvivor(t)
		s.snapshot(checkpoint, 4, datadir.ProgressMin/4)
		for _, at := range steps {
			ctx, cancel := context.WithCancel(t.Context())
			err := (&repair.Recovery{Dir: s.dir, Yes: true, Out: io.Discard, Progress: func(step string, done, _ int64) {
				if step == at && done > datadir.ProgressMin/2 {
					cancel()
				}
			}}).Run(ctx)
			cancel()
			if !errors.Is(err, repair.ErrInterrupted) || datadir.Exists(s.dir, datadir.FreshName) {
				t.Errorf("while %s: %v", at, err)
			}
		}
	}
}

// A cancelling writer cancels a context when it is given a text.
type cancelling struct {
	text   string
	cancel context.CancelFunc
}

func (c cancelling) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.text)) {
		c.cancel()
	}
	return len(p), nil
}

// Goal: a signal ends a start that reads a large snapshot, and is not taken for damage. Method: cancel
// it when it logs each step, and then let it start.
func TestStart_InterruptedInEachStep(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		s := newSurvivor(c.T)
		s.snapshot(false, 4, datadir.ProgressMin/4)
		s.recover()
		for _, step := range []string{"checking the snapshot", "loading the snapshot"} {
			m := c.Add("n1")
			args := []string{"--name=n1", "--data-dir=" + s.dir, "--listen-client=" + m.ClientAddr(), "--listen-peer=" + m.PeerAddr(), "--listen-http="}
			m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				settings, err := read(&config.Config{Platform: on}, args)
				if err == nil {
					_, _, err = daemon.StartAndLeave(ctx, settings, config.NewLogger(settings, io.MultiWriter(log, cancelling{step, cancel})))
				}
				return err
			})
			m.MustExit(context.Canceled.Error())
		}
		s.serves(c, "v0", "v3")
	})
}

// Goal: a server that is refused after it has received values leaves nothing.
func TestEmptyDir_RemovesTheValues(t *testing.T) {
	s := newSurvivor(t)
	s.snapshot(true, 1, 1000)
	s.valueFiles()
	if err := datadir.Empty(s.dir); err != nil || datadir.Exists(s.dir) {
		t.Errorf("the directory stays: %v", err)
	}
}

// Goal: a recovery deletes no folder for its name. Method: under each name that it works with, there is a file of the operator,
// or a data directory that has served.
func TestRecover_DeletesOnlyItsLeftovers(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		for _, name := range []string{datadir.FreshName, datadir.ReadyName} {
			s := newSurvivor(c.T)
			s.snapshot(true, 3, 1000)
			folder := &lastMember{t: c.T, dir: filepath.Join(s.dir, name)}
			refuses := func(to, why string) {
				c.Helper()
				if err := (&repair.Recovery{Dir: s.dir, To: to, Yes: true, Out: io.Discard, Rename: os.Rename}).Run(c.Context()); !strings.Contains(fmt.Sprint(err), why) {
					c.Fatalf("%s: the recovery ends with %v, want %q", name, err, why)
				}
			}
			refuses(folder.dir+"/", "choose another name")

			s.must(os.Mkdir(folder.dir, 0o700))
			s.must(datadir.Mark(folder.dir, "notes.txt"))
			refuses("", "has other data")
			s.must(os.Remove(filepath.Join(folder.dir, "notes.txt")))
			s.must(os.Remove(folder.dir))

			elsewhere := &lastMember{t: c.T, dir: filepath.Join(c.TempDir(), "to")}
			s.must((&repair.Recovery{Dir: s.dir, To: elsewhere.dir, Yes: true, Out: io.Discard}).Run(c.Context()))
			elsewhere.serves(c, "v0")
			s.must(os.Rename(elsewhere.dir, folder.dir))
			if extras := datadir.Extras(folder.dir); len(extras) > 0 {
				c.Errorf("an operator would be told that a server does not need %v", extras)
			}
			pledges, _ := filepath.Glob(filepath.Join(folder.dir, "*.[pc][re]*")) // without them, only the log shows its use
			if len(pledges) != 2 {
				c.Fatalf("the files of pledges are %v", pledges)
			}
			s.must(errors.Join(os.Remove(pledges[0]), os.Remove(pledges[1])))
			refuses("", "has other data")
			folder.serves(c, "v0", "v2")

			s.must(errors.Join(os.RemoveAll(folder.dir), os.Mkdir(folder.dir, 0o700)))
			s.must(errors.Join(datadir.Mark(folder.dir, "LOCK"), datadir.Mark(folder.dir, "unfinished.tmp"))) // of a kill at the first step
			if s.recover(); datadir.Exists(s.dir, datadir.FreshName) || datadir.Exists(s.dir, datadir.ReadyName) {
				c.Errorf("%s: a folder is left", name)
			}
		}
	})
}
