package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
)

// send writes the backup to a stream, and all messages to standard error.
func (b *backupCall) send(ctx context.Context) error {
	to, err := cli.WriteStream(ctx, b.file, b.out) // first, so that the reader of a named pipe sees its end after any failure
	if err != nil {
		return cli.Usagef("%s cannot be written: %v", b.file, cli.PlainPathError(err))
	}
	defer to.Close()
	if cli.Names(b.file, b.progress) {
		b.progress = io.Discard // as after 2>&1, where a message would damage the backup
	}
	b.out = b.progress
	if b.format == "veche" {
		return b.relay(ctx, to)
	}
	f, report, err := b.prepare(ctx)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = seekStart(f); err == nil {
		_, err = io.Copy(to, f)
	}
	if err = errors.Join(err, to.Sync()); err != nil {
		return b.unwritten(err)
	}
	report()
	return nil
}

// relay passes a backup on as it arrives, and so needs no disk. It can turn to another member
// only while all that has arrived is still in its buffer.
func (b *backupCall) relay(ctx context.Context, to *cli.Stream) error {
	begun := false
	sent := &repair.Counted{Context: ctx, To: to, Progress: func(int64) { begun = true }}
	out := bufio.NewWriterSize(sent, convertPiece)
	k, size, err := b.receive(ctx, out, func(cause error) error {
		if begun {
			return cli.Failf("%s has got only a part of the backup, which cannot be restored; run the command again. The cause: %v", b.file, cause)
		}
		out.Reset(sent)
		return nil
	})
	if err != nil {
		return err
	}
	if err := errors.Join(out.Flush(), to.Sync()); err != nil {
		return b.unwritten(err)
	}
	b.report(receivedText(k, size))
	return nil
}

// prepare returns a file with a verified export, and a function that describes it. The file has
// no name, since SIGPIPE may end the process while it is sent.
func (b *backupCall) prepare(ctx context.Context) (f *os.File, report func(), err error) {
	if b.scratch, err = os.MkdirTemp("", "veche-export-"); err == nil {
		defer func() { _ = os.RemoveAll(b.scratch); b.scratch = "" }()
		f, err = os.Create(filepath.Join(b.scratch, "export"))
	}
	if err != nil {
		return nil, nil, cli.DiskError(err, os.TempDir(), "this format needs temporary files, for which TMPDIR must name a directory")
	}
	if b.format == "zookeeper" {
		report, err = b.archiveTree(ctx, f)
	} else {
		var text string
		text, err = b.fill(ctx, f)
		report = func() { b.report(text) }
	}
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, report, nil
}

// unwritten returns the error for a write that has failed, in b.scratch or else in a stream.
func (b *backupCall) unwritten(err error) error {
	if b.scratch == "" {
		return cli.Failf("%s has not taken the whole backup: %v", b.file, cli.PlainPathError(err))
	}
	return cli.DiskError(err, b.scratch, b.file+" was not written")
}
