package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/replica"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/state/values"
	"veche/internal/state/values/engine"
	"veche/wal"
)

// checkValues reads the values that the survivor's snapshot refers to. The entries after it have their own.
func (r *Recovery) checkValues(ctx context.Context, log *wal.Log) error {
	if r.disk.Snapshot.Index == 0 || datadir.IsFormat2(r.id) {
		return nil
	}
	var open []io.Closer
	defer func() {
		for _, file := range open {
			_ = file.Close()
		}
	}()
	state := func() (io.Reader, error) {
		file, err := log.OpenSnapshot(datadir.Group, r.disk.Snapshot.Index)
		if err != nil {
			return nil, err
		}
		open = append(open, file)
		return replica.StateIn(file)
	}
	var e *engine.Folder
	var err error
	r.values, err = values.Verify(state, func() (_ values.Engine, err error) {
		e, err = engine.OpenFolder(engine.Config{Dir: filepath.Join(r.Dir, datadir.ValuesName), ReadOnly: true, Memory: capacity.Divide(0).Engine, Log: slog.New(slog.DiscardHandler)})
		return e, err
	}, r.Progress.Of(ctx, "checking the values"))
	if e != nil {
		err = cmp.Or(err, e.Close())
	}
	if ctx.Err() != nil {
		return ErrInterrupted
	}
	return r.valuesError(err)
}

// explainValues lists the values that the survivor cannot read.
func (r *Recovery) explainValues() {
	if v := &r.values; v.Damaged > 0 {
		fmt.Fprintf(r.Out, "These values are damaged on this disk, and are left out:\n%s"+
			lostAdvice+
			"Another survivor may have them, so keep its directory. While a majority can be started, do that instead: it repairs them.\n\n",
			listValues(v.First, v.Damaged))
	}
}

// valuesError returns the error for a survivor whose values cannot be read, or nil.
func (r *Recovery) valuesError(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, values.ErrNoValues) {
		return cli.Failf("%s cannot be recovered, and nothing was changed: %v. If you can, recover another member. %s", r.Dir, err, NoValuesAdvice(r.Dir))
	}
	return cli.Failf("%s cannot be recovered, and nothing was changed: %v. Keep it, and recover another member, or restore a backup: veche restore", r.Dir, err)
}

// copyValues copies the values to a new data directory, if its snapshot needs them.
func (r *Recovery) copyValues(ctx context.Context, dir string) error {
	if !r.values.Any {
		return nil
	}
	if err := engine.Copy(filepath.Join(r.Dir, datadir.ValuesName), filepath.Join(dir, datadir.ValuesName), r.Progress.Of(ctx, "copying the values")); err != nil {
		return err
	}
	if notes := filepath.Join(r.Dir, datadir.NotesName); datadir.Exists(notes) {
		if err := engine.CopyFile(notes, filepath.Join(dir, datadir.NotesName), func(int64) error { return ctx.Err() }); err != nil {
			return err
		}
	}
	return cli.SyncDir(dir)
}
