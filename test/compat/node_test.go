//go:build system

package compat

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche"
	"veche/test/compat/internal/journal"
	"veche/test/compat/internal/ledger"
	"veche/test/internal/releases"
)

type lines struct{ journal.Machine }

func (m *lines) Apply(e veche.Entry) (any, error) { m.Text += string(e.Data); return nil, nil }

// Package veche opens the directory of a release, and restores its backup into a new one.
// Release 0ad6395 did not have that package.
func TestNode_OpensAndRestores(t *testing.T) {
	for _, r := range releases.Since("a1b0932") {
		t.Run(r.Commit, func(t *testing.T) {
			takeTurn(t)
			top, files := t.TempDir(), fixture(t, r.Commit+"/library")
			check(t, os.CopyFS(top, files))
			for dir, backup := range map[string]string{"node": "", "new": text(t, files, "node.backup")} {
				var m lines
				equal(t, dir, openNode(t, filepath.Join(top, dir), &m, &m.Text, backup), text(t, files, "node.txt"))
			}
		})
	}
}

// The DiskStateMachine of a release gets no command a second time. An empty one is rebuilt from the
// directory, or from the backup.
func TestDiskMachine_ContinuesOrIsRebuilt(t *testing.T) {
	for _, r := range releases.Since("a98f0ad") {
		t.Run(r.Commit, func(t *testing.T) {
			takeTurn(t)
			top, files := t.TempDir(), fixture(t, r.Commit+"/library")
			check(t, os.CopyFS(top, files))
			for _, c := range []struct{ dir, file, backup string }{
				{"disk", "disk.json", ""}, {"disk", "empty.json", ""}, {"new", "new.json", text(t, files, "disk.backup")},
			} {
				m, err := ledger.Open(filepath.Join(top, c.file))
				check(t, err)
				equal(t, c.file, openNode(t, filepath.Join(top, c.dir), m, &m.Text, c.backup), text(t, files, "disk.txt"))
				if kept := m.Changes == 0; kept != (c.file == "disk.json") {
					t.Errorf("%s was changed %d times", c.file, m.Changes)
				}
			}
		})
	}
}

// A DiskStateMachine whose directory has a snapshot gets only what it lacks: the snapshot if it is behind that, and
// the later commands.
func TestDiskMachine_CatchesUpFromASnapshot(t *testing.T) {
	for _, r := range releases.Since("54ad2801") {
		for file, changes := range map[string]int{"busy": 0, "busy-late": 4, "busy-early": 1 + 10, "empty": 1 + 10} {
			t.Run(r.Commit+"/"+file, func(t *testing.T) {
				takeTurn(t)
				top, files := t.TempDir(), fixture(t, r.Commit+"/library")
				check(t, os.CopyFS(top, files))
				m, err := ledger.Open(filepath.Join(top, file+".json"))
				check(t, err)
				if got := openNode(t, filepath.Join(top, "busy"), m, &m.Text, ""); got != text(t, files, "busy.txt") {
					t.Errorf("the machine has another text, of %d bytes", len(got))
				}
				if m.Changes != changes {
					t.Errorf("the machine was changed %d times, want %d", m.Changes, changes)
				}
			})
		}
	}
}

// openNode runs a cluster of one, restores a backup unless that is empty, and returns the machine's text.
func openNode(t *testing.T, dir string, m veche.StateMachine, text *string, backup string) (got string) {
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:22401"}, m,
		veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
	check(t, err)
	if backup != "" {
		check(t, n.Restore(deadline(t), strings.NewReader(backup)))
	}
	check(t, n.Read(deadline(t), func() { got = *text }))
	check(t, n.Close(deadline(t)))
	return got
}
