package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/raft"
)

// Goal: members that have all lost the first configuration commit again, and say what to do while
// their lists are not the founders'. Method: the first write of each log is damaged. Two members
// start with a shortened list, and then all start as advised.
func TestServe_AllHaveLostTheFirstConfiguration(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2 := c.Members[0], c.Members[1]
		killLevel(c)
		for _, m := range c.Members {
			rotWrite(c, m.Dir(), 0)
		}
		for _, m := range c.Members[:2] {
			m.Serve("--initial-cluster", testbed.List(n1, n2))
		}
		for _, m := range c.Members[:2] {
			m.MustLog("start all members, each with the list of all that bootstrapped the cluster")
		}
		n1.Kill()
		n2.Kill()
		c.Found(c.Members...)
		n1.Put("after the damage", "1", 0)
		c.Until("all are repaired", func() bool {
			v := c.Views()
			return view.AllFollow(v) && !v[0].Damaged() && !v[1].Damaged() && !v[2].Damaged()
		})
		n1.Kill()
		n2.Put("with two of three", "1", 0)
	})
}

// Goal: a founder whose damaged log ends before the others joined does not lead alone, and each
// thing that it advises works. Method: it starts while the others are down; then either they
// start, or it is recovered.
func TestServe_DamagedFounderWaitsForThoseThatJoined(t *testing.T) {
	for _, advice := range []string{"start", "recover"} {
		t.Run(advice, func(t *testing.T) {
			t.Parallel()
			testbed.Virtual(t, 1, func(c *testbed.Cluster) {
				n1 := c.Members[0]
				n2 := addVoter(c, "n2", n1)
				killLevel(c)
				rotWrite(c, n1.Dir(), writeAfterFirstEntry(c, n1.Dir()))
				n1.Start()
				n1.MustLog("names no other member, so the server does not lead")
				if advice == "start" {
					n2.Start()
				} else {
					n1.Kill()
					if code, text := runRecover(c, "", "--data-dir", n1.Dir(), "--yes"); code != cli.OK {
						c.Fatalf("recover ended with %d: %s", code, text)
					}
					n1.Start()
				}
				n1.Put("after the damage", "1", 0)
				if advice == "start" { // only n2 had this key
					n1.MustHave("before the damage", "1")
				} else {
					n1.MustLack("before the damage")
				}
			})
		})
	}
}

// Goal: if a member that has joined loses its log, and so its list of members, its error names the remedy.
func TestServe_JoinedMemberHasLostTheFirstConfiguration(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n2 := addVoter(c, "n2", n1)
		killLevel(c)
		rotWrite(c, n2.Dir(), 0)
		n2.Start()
		n2.MustExit("replace any other member")
	})
}

// killLevel writes a key, and kills all nodes once they have applied it.
func killLevel(c *testbed.Cluster) {
	c.Helper()
	c.Members[0].Put("before the damage", "1", 0)
	c.Settle()
	for _, m := range c.Members {
		m.Kill()
	}
}

// frameHeaderBytes is the size of the header of a frame, which begins with the payload's length.
const frameHeaderBytes = 32

// firstSegment returns the name and the bytes of a log's first segment, and where the payload of
// each write begins.
func firstSegment(t testing.TB, dir string) (name string, b []byte, writes []int) {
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
func rotWrite(t testing.TB, dir string, write int) {
	t.Helper()
	name, b, writes := firstSegment(t, dir)
	b[writes[write]] ^= 8
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// writeAfterFirstEntry returns the number of the write that follows the one with entry 1.
func writeAfterFirstEntry(t testing.TB, dir string) int {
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
