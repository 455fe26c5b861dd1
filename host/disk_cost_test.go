package host

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"veche/internal/dev/testenv"
	"veche/wal"
)

// meter is a disk that counts what is written to it.
type meter struct {
	wal.FS
	written atomic.Int64
}

type meteredFile struct {
	wal.File
	m *meter
}

func (f meteredFile) WriteAt(b []byte, off int64) (int, error) {
	f.m.written.Add(int64(len(b)))
	return f.File.WriteAt(b, off)
}

func (m *meter) file(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return meteredFile{f, m}, nil
}

func (m *meter) Create(name string) (wal.File, error) { return m.file(m.FS.Create(name)) }
func (m *meter) Open(name string) (wal.File, error)   { return m.file(m.FS.Open(name)) }

// slots is a state of a fixed size. A command replaces the slot that its first byte names.
type slots struct {
	nothing
	all [][]byte
}

func (s *slots) Apply(e Entry) any {
	s.all[int(e.Data[0])%len(s.all)] = bytes.Clone(e.Data)
	return nil
}

func (s *slots) Snapshot() func(io.Writer) error {
	all := append([][]byte(nil), s.all...)
	return func(w io.Writer) error {
		for _, b := range all {
			if _, err := w.Write(b); err != nil {
				return err
			}
		}
		return nil
	}
}

// Goal: what reaches the disk is a small multiple of what is proposed, however large the state is.
// Method: count the bytes written while 48 MB are proposed to a state of 1, 4 and 16 MB.
func TestSnapshots_CostByWhatHasChanged(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, snapshotsCost)
}

func snapshotsCost(t *testing.T) {
	const size = 64 << 10
	for _, n := range []int{16, 64, 256} {
		disk := &meter{FS: wal.NewMemFS()}
		v := newTown(t, 1, func(c *Config) {
			c.StateMachine, c.SnapshotBytesMin, c.SnapshotBytes = &slots{all: make([][]byte, n)}, 1<<20, 32<<20
		})
		v.seats[0].fs = disk
		v.startAll()
		ctx := timeLimit(t)
		h := v.leader(ctx).h
		propose := func(times int) (bytes int) {
			for k := range times * n {
				command := make([]byte, size)
				command[0] = byte(k)
				if _, err := h.Propose(ctx, command); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // a saver that lags behind would make the log grow
				bytes += size
			}
			return bytes
		}
		propose(2) // until the log has all its segments
		before := disk.written.Load()
		bytes := propose(768 / n)
		if cost := float64(disk.written.Load()-before) / float64(bytes); cost > 2.5 {
			t.Errorf("with %d MB of state, %.1f bytes are written for each", n*size>>20, cost)
		} else {
			t.Logf("with %d MB of state, %.1f bytes are written for each", n*size>>20, cost)
		}
	}
}
