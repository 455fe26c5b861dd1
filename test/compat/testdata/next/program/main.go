// Writes the files of library.zip into the working directory, with the library of a release.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"veche"
	"veche/program/journal"
	"veche/program/ledger"
	"veche/raft"
	"veche/wal"
)

var ctx = context.Background()

func main() {
	var c journal.Cluster
	for _, id := range journal.Members {
		name := fmt.Sprint(id)
		l, err := wal.Open(wal.OS(), name, wal.Identity{Member: id, Name: name},
			wal.Options{SegmentBytes: 2048, Random: rand.Uint64, Boot: raft.Boot(time.Now().UnixMilli())})
		check(err)
		check(c.Start(id, l))
	}
	check(c.Write(ctx, 2, 30), c.Write(ctx, 3, 30), c.Stop(3), c.Write(ctx, 1, 5))
	text, err := c.Read(ctx, 1)
	check(err, os.WriteFile("want.txt", []byte(text), 0o600), c.Stop(1, 2))

	m := &lines{}
	write("node", m, &m.Text)
	for range 2 { // so that the directory knows several runs
		d, err := ledger.Open("disk.json")
		check(err)
		write("disk", d, &d.Text)
	}
	writeBusy()
}

// writeBusy leaves the directory of a machine on disk, with a snapshot and commands after it. Beside it are the
// machine's data at the end, and two copies that lag: one behind the snapshot, and one between that and the end.
func writeBusy() {
	m, err := ledger.Open("busy.json")
	check(err)
	n, err := veche.Open("busy", "a", map[string]string{"a": "127.0.0.1:22401"}, m,
		veche.Config{Found: true, MaxLogBytes: 8 << 20})
	check(err)
	add := func(commands, padding int) {
		for k := range commands {
			_, err := n.Propose(ctx, fmt.Appendf(nil, "%*s line %d\n", padding, "", k))
			check(err)
		}
	}
	keep := func(name string) {
		check(n.Read(ctx, func() {
			b, err := os.ReadFile("busy.json")
			check(err, os.WriteFile(name, b, 0o600))
		}))
	}
	add(3, 0)
	keep("busy-early.json")
	add(9, 500_000)
	for found := []string(nil); len(found) == 0; time.Sleep(10 * time.Millisecond) {
		found, err = filepath.Glob("busy/*.snap")
		check(err)
	}
	add(3, 0)
	keep("busy-late.json")
	add(4, 0)
	check(n.Close(ctx), os.WriteFile("busy.txt", []byte(m.Text), 0o600))
}

// write opens a cluster of one in dir, adds commands, and leaves a backup and the text beside it.
func write(dir string, m veche.StateMachine, text *string) {
	_, err := os.Stat(dir)
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:22401"}, m, veche.Config{Found: err != nil})
	check(err)
	for k := range 5 {
		_, err := n.Propose(ctx, fmt.Appendln(nil, "line", k))
		check(err)
	}
	var backup bytes.Buffer
	check(n.Snapshot(ctx, &backup), n.Close(ctx))
	check(os.WriteFile(dir+".backup", backup.Bytes(), 0o600), os.WriteFile(dir+".txt", []byte(*text), 0o600))
}

type lines struct{ journal.Machine }

func (m *lines) Apply(e veche.Entry) (any, error) { m.Text += string(e.Data); return nil, nil }

func check(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		log.Panic(err)
	}
}
