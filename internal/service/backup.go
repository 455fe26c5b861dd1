package service

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"veche/host"
	"veche/internal/rules/termhistory"
	"veche/internal/service/api"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
	"veche/raft"
)

// A backup is the state of a cluster as one stream, which Maintenance.Snapshot sends;
// so `veche backup` and `etcdctl snapshot save` write the same file:
//
//	magic                     8 bytes
//	format                    u32, little endian as all numbers
//	length of the head        u32
//	head                      a BackupHead as JSON
//	pieces of the state       each a u32 and that many bytes; a length of 0 ends them
//	zeros                     up to a multiple of 512
//	SHA-256 of all before     32 bytes
//
// etcd's clients consider a stream complete if its length is 32 beyond a multiple of
// 512. The state is what host.Capture writes.
const (
	backupMagic  = "veche/bk"
	backupFormat = 1 // of a backup without a floor; otherwise the format is the floor
	backupAlign  = 512
)

// Backup passes to send, in pieces, a backup with all that any member has acknowledged before the
// call. name and version are those of this member and its program.
// With allowStale, a member without a leader sends what it has.
func (s *Service) Backup(ctx context.Context, name, version string, allowStale bool, send func([]byte) error) error {
	hold := s.disk.HoldSlowly()
	defer hold.Release()
	var c *host.Capture
	survivor, survives := s.cfg.Node.(survivingNode)
	stale, err := s.captureCurrent(ctx, allowStale && survives, func(ctx context.Context) error {
		return s.runRequest(ctx, true, func(ctx context.Context) (err error) {
			c, err = s.cfg.Node.Backup(ctx)
			return err
		})
	})
	if stale {
		inTime, cancel := RequestContext(ctx, s.cfg.RequestTimeout)
		defer cancel()
		c, err = survivor.BackupStale(inTime)
	}
	if err == nil { // after the capture, with which this member has caught up
		err = s.Auth().Rights(actorOf(ctx)).Administer()
	}
	if err != nil {
		return err
	}
	if stale {
		s.warnStale()
	}
	st := s.State()
	head := api.BackupHead{
		Cluster: st.ClusterHex(), From: api.Named{ID: api.ID(s.cfg.Self), Name: name}, Made: time.Now().UTC().Truncate(time.Second), Version: version,
		Index: uint64(c.Base.Index), Term: uint64(c.Base.Term), Members: MemberReports(&st.Config), Floor: c.Base.Config.Floor,
		Stale: c.Stale,
	}
	out := bufio.NewWriterSize(pieces(send), backupPiece)
	if err := writeBackup(out, &head, func(w io.Writer) error { return s.writeReleasing(w, c, hold) }); err != nil {
		return s.readError(err)
	}
	return out.Flush()
}

// pieces is a Writer that passes on what is written to it, in pieces of at most
// backupPiece bytes.
type pieces func([]byte) error

func (f pieces) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		end := min(len(p), n+backupPiece)
		if err = f(p[n:end]); err == nil {
			n = end
		}
	}
	return n, err
}

// writeBackup writes a backup with the state that write writes.
func writeBackup(w io.Writer, head *api.BackupHead, write func(io.Writer) error) error {
	text, err := json.Marshal(head)
	if err != nil {
		return err
	}
	out := &summed{w: w, sum: sha256.New()}
	b := binary.LittleEndian.AppendUint32([]byte(backupMagic), max(backupFormat, uint32(head.Floor)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(text)))
	if _, err := out.Write(append(b, text...)); err != nil {
		return err
	}
	state := bufio.NewWriterSize(pieces(func(p []byte) error {
		if _, err := out.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(p)))); err != nil {
			return err
		}
		_, err := out.Write(p)
		return err
	}), backupPiece)
	if err := write(state); err != nil {
		return err
	}
	if err := state.Flush(); err != nil {
		return err
	}
	if _, err := out.Write(make([]byte, 4+padding(out.n+4))); err != nil {
		return err
	}
	_, err = w.Write(out.sum.Sum(nil))
	return err
}

// padding returns the number of bytes from n to the next multiple of backupAlign.
func padding(n int64) int64 { return (backupAlign - n%backupAlign) % backupAlign }

// summed is a Writer that counts and hashes what passes through it.
type summed struct {
	w   io.Writer
	sum hash.Hash
	n   int64
}

func (s *summed) Write(p []byte) (int, error) {
	s.sum.Write(p) // never fails
	s.n += int64(len(p))
	return s.w.Write(p)
}

// The reasons why a file cannot be used as a backup.
var (
	errNoBackup   = errors.New("it is not a backup made by veche backup or etcdctl snapshot save")
	errEtcdBackup = errors.New("it is a backup of etcd, which has another format; veche restore takes it as a regular file")
	errBackup     = errors.New("it is damaged or incomplete: its checksum is wrong")
)

// Backup reads a backup. Read returns the bytes of its state, and io.EOF only if the
// whole backup is intact.
type Backup struct {
	api.BackupHead
	in   *bufio.Reader
	sum  hash.Hash
	n    int64 // bytes read and hashed
	left int   // bytes left of the current piece
	end  error
}

// OpenBackup reads the head of a backup.
func OpenBackup(r io.Reader) (*Backup, error) {
	b := &Backup{in: bufio.NewReaderSize(r, backupPiece), sum: sha256.New()}
	fixed := make([]byte, len(backupMagic)+8)
	if err := b.take(fixed); err != nil && !errors.Is(err, errBackup) {
		return nil, err
	}
	format, size := binary.LittleEndian.Uint32(fixed[8:]), binary.LittleEndian.Uint32(fixed[12:])
	switch page, _ := b.in.Peek(4); {
	case bytes.Equal(page, []byte{0xED, 0xDA, 0x0C, 0xED}): // the magic number of bbolt, etcd's file format
		return nil, errEtcdBackup
	case string(fixed[:8]) != backupMagic:
		return nil, errNoBackup
	case format > uint32(raft.LevelNow) || format > backupFormat && format < uint32(raft.LevelFloor):
		return nil, fmt.Errorf("it was made by a newer program, in format %d, which this one does not read: use that program", format)
	case size > backupHeadMax:
		return nil, errBackup
	}
	text := make([]byte, size)
	if err := b.take(text); err != nil {
		return nil, err
	}
	if json.Unmarshal(text, &b.BackupHead) != nil || b.Index == 0 || b.Term == 0 {
		return nil, errBackup
	}
	return b, nil
}

// BeginsBackup reports whether head is the beginning of a backup.
func BeginsBackup(head []byte) bool { return bytes.HasPrefix(head, []byte(backupMagic)) }

// take reads len(p) bytes and hashes them.
func (b *Backup) take(p []byte) error {
	_, err := io.ReadFull(b.in, p)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errBackup
	}
	b.sum.Write(p)
	b.n += int64(len(p))
	return err
}

// Read returns the next bytes of the state.
func (b *Backup) Read(p []byte) (int, error) {
	if b.left == 0 && b.end == nil {
		var size [4]byte
		b.end = b.take(size[:])
		b.left = int(binary.LittleEndian.Uint32(size[:]))
		switch {
		case b.end != nil:
		case b.left == 0:
			b.end = b.finish()
		case b.left > backupPiece:
			b.end = errBackup
		}
	}
	if b.end != nil {
		return 0, b.end
	}
	p = p[:min(len(p), b.left)]
	if b.end = b.take(p); b.end != nil {
		return 0, b.end
	}
	b.left -= len(p)
	return len(p), nil
}

// finish reads what follows the state. It returns io.EOF if the backup is intact.
func (b *Backup) finish() error {
	if err := b.take(make([]byte, padding(b.n))); err != nil {
		return err
	}
	rest, err := io.ReadAll(io.LimitReader(b.in, sha256.Size+1))
	switch {
	case err != nil:
		return err
	case !bytes.Equal(rest, b.sum.Sum(nil)):
		return errBackup
	}
	return io.EOF
}

// Base returns the position of the state in its cluster's log, without a configuration.
func (b *Backup) Base() raft.Base {
	return raft.Base{Index: raft.Index(b.Index), Term: raft.Term(b.Term)}
}

// Load reads the whole state, like a server that starts from it. It needs memory for the keys and
// the small values.
func (b *Backup) Load() (c api.BackupContents, err error) {
	st, err := ReadState(b.Base(), b, scratch.None{})
	if err != nil {
		return c, err
	}
	return Contents(st), nil
}

// ReadState returns the store in the state of a backup or snapshot. Most of its large values are in to.
func ReadState(base raft.Base, state io.Reader, to store.Values) (*store.Store, error) {
	m := stateReader{NewMachine(), to}
	err := host.Restore(m, base, memory.Find().Begin().Reader(state))
	return m.store, err
}

// A stateReader is a Machine that is only restored.
type stateReader struct {
	*Machine
	values store.Values
}

func (r stateReader) Restore(snapshot io.Reader) (err error) {
	r.store, err = store.RestoreOnDisk(snapshot, r.values, scratch.Budget)
	return err
}

// Contents summarizes a store.
func Contents(st *store.Store) api.BackupContents {
	return api.BackupContents{
		Revision: int64(st.Revision()), Compact: int64(st.CompactRevision()),
		Keys: st.Keys() - termhistory.Records(st), Size: st.Size(), Tree: treeReport(st),
	}
}
