package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/raft"
)

// Goal: members that have all lost the first configuration commit again, and say what to do while
// their lists are not the founders'. Method: the first write of each log is damaged. Two members
// start with a shortened list, and then all start as advised.
func TestServe_AllHaveLostTheFirstConfiguration(t *testing.T) {
	t.Parallel()
	w := newTown(t, 3, 3)
	w.killLevel()
	for i := range 3 {
		rotWrite(t, w.Nodes[i].Dir, 0)
	}
	for i := range 2 {
		w.Nodes[i].Args = []string{"--initial-cluster", "n1=" + w.Nodes[0].Peer + ",n2=" + w.Nodes[1].Peer}
		w.launch(i)
	}
	for i := range 2 {
		w.says(i, "start all members, each with the list of all that founded the cluster")
	}
	for i := range 2 {
		w.Kill(i)
		w.Nodes[i].Args = nil
	}
	for i := range 3 {
		w.launch(i)
	}
	w.put(0, "after the damage")
	w.until("all are repaired", func(v []view.Member) bool {
		return view.AllFollow(v) && !v[0].Damaged() && !v[1].Damaged() && !v[2].Damaged()
	})
	w.Kill(0)
	w.put(1, "with two of three")
}

// Goal: a founder whose damaged log ends before the others joined does not lead alone, and each
// thing that it advises works. Method: it starts while the others are down; then either they
// start, or it is recovered.
func TestServe_DamagedFounderWaitsForThoseThatJoined(t *testing.T) {
	for _, advice := range []string{"start", "recover"} {
		t.Run(advice, func(t *testing.T) {
			t.Parallel()
			w := newTown(t, 1, 2)
			w.launch(1)
			w.until("n2 votes", func(v []view.Member) bool { return votes(v[1]) })
			w.killLevel()
			rotWrite(t, w.Nodes[0].Dir, writeAfterFirstEntry(t, w.Nodes[0].Dir))
			w.launch(0)
			w.says(0, "names no other member, so the server does not lead")
			if advice == "start" {
				w.launch(1)
			} else {
				w.Kill(0)
				if code, text := w.recover("", "--data-dir", w.Nodes[0].Dir, "--yes"); code != cli.OK {
					t.Fatalf("recover ended with %d: %s", code, text)
				}
				w.launch(0)
			}
			w.put(0, "after the damage")
			if kept := w.has(0, "before the damage"); kept != (advice == "start") {
				t.Errorf("the key that only n2 had is there: %v", kept)
			}
		})
	}
}

// Goal: if a member that has joined loses its log, and so its list of members, its error names the remedy.
func TestServe_JoinedMemberHasLostTheFirstConfiguration(t *testing.T) {
	t.Parallel()
	w := newTown(t, 1, 2)
	w.launch(1)
	w.until("n2 votes", func(v []view.Member) bool { return votes(v[1]) })
	w.killLevel()
	rotWrite(t, w.Nodes[1].Dir, 0)
	w.launch(1)
	if code, last := w.ended(1); code == cli.OK || !strings.Contains(last, "replace any other member") {
		t.Errorf("it ended with %d: %s", code, last)
	}
}

// killLevel writes a key, and kills all nodes once they have applied it.
func (w *town) killLevel() {
	w.t.Helper()
	w.put(0, "before the damage")
	w.until("all have it", func(v []view.Member) bool {
		for i := range v {
			if v[i].Applied != v[0].Applied {
				return false
			}
		}
		return view.AllFollow(v)
	})
	for i := range w.Nodes {
		w.Kill(i)
	}
}

// frameHeaderBytes is the size of the header of a frame, which begins with the payload's length.
const frameHeaderBytes = 32

// firstSegment returns the name and the bytes of a log's first segment, and where the payload of
// each write begins.
func firstSegment(t *testing.T, dir string) (name string, b []byte, writes []int) {
	t.Helper()
	name = filepath.Join(dir, "0000000000000001.wal")
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; binary.LittleEndian.Uint32(b[at:]) != 0; {
		if at > 0 { // the first frame is the head
			writes = append(writes, at+frameHeaderBytes)
		}
		at += frameHeaderBytes + (int(binary.LittleEndian.Uint32(b[at:]))+7)&^7
	}
	return name, b, writes
}

// rotWrite changes a bit in a write of a log. Writes are counted from 0.
func rotWrite(t *testing.T, dir string, write int) {
	t.Helper()
	name, b, writes := firstSegment(t, dir)
	b[writes[write]] ^= 8
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// writeAfterFirstEntry returns the number of the write that follows the one with entry 1.
func writeAfterFirstEntry(t *testing.T, dir string) int {
	t.Helper()
	_, b, writes := firstSegment(t, dir)
	for k, at := range writes {
		var w raft.Write
		if err := raft.DecodeWrite(b[at:at+int(binary.LittleEndian.Uint32(b[at-frameHeaderBytes:]))], &w); err != nil {
			t.Fatal(err)
		}
		if len(w.Entries) > 0 {
			return k + 1
		}
	}
	t.Fatal("the log has no entry")
	return 0
}
