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
