package daemon

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"veche/internal/cli"
	"veche/internal/engine"
	"veche/internal/memory"
	"veche/internal/relay"
	"veche/internal/values"
)

// valuesName is the folder of a data directory that has the large values.
const valuesName = "values"

// diskValues are the large values of a member.
type diskValues struct {
	*values.Disk
	engine *engine.Engine
	failed chan error // has the first error of the engine
}

// openValues opens the large values in the data directory, which must be locked.
func (c *Config) openValues(limit memory.Limit, log *slog.Logger) (*diskValues, error) {
	shares := memory.Divide(limit.Bytes)
	e, err := engine.Open(engine.Config{Dir: filepath.Join(c.DataDir, valuesName), Memory: shares.Engine, Log: log, Fatal: func(err error) {
		log.Error("this server stops", "err", c.valuesError(err))
		relay.Flush(log, relay.FlushMax)
		os.Exit(cli.Failed)
	}})
	if err != nil {
		return nil, c.valuesError(err)
	}
	v := &diskValues{engine: e, failed: make(chan error, 1)}
	v.Disk = values.New(e, cmp.Or(int64(c.ValuesInMemory), shares.Values), func(err error) { v.failed <- err })
	return v, nil
}

// Close closes the engine.
func (v *diskValues) Close() error { return v.engine.Close() }

// valuesError returns what a server says that cannot use its values.
func (c *Config) valuesError(err error) error {
	switch {
	case cli.IsFull(err):
		return c.fullError()
	case !errors.Is(err, values.ErrDamaged):
		return cli.Failf("%v; remove the cause and start %s again; nothing that was confirmed is lost", err, c.Name)
	}
	return cli.Failf("%v. No client has received a damaged value. Check the disk, and move %s aside. Then run veche member replace %s --detach, "+
		"and start this server with --join; the others give it the data. If there are no others, restore a backup: veche restore",
		err, c.DataDir, cli.Word(c.Name))
}
