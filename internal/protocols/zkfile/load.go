package zkfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/state/znode"
)

// A Watcher follows the reading of files. An error of its methods ends that.
type Watcher interface {
	// Read is told how many bytes of a file are read.
	Read(name string, done, total int64) error
	// Keep is told about how many bytes are about to stay in memory.
	Keep(bytes int) error
}

// Contents are what a member's files hold.
type Contents struct {
	Tree     *znode.Tree
	Timeouts map[int64]int32 // of the sessions, in milliseconds
	Position Position
	// Origin is the same for the members of an ensemble, unless one of them lacks the deletion of its oldest node.
	Origin  uint64
	Voters  []string // the myids that /zookeeper/config had; none before ZooKeeper 3.5, or without an ensemble
	Servers string   // what that node had

	Snapshot     string // the name of the one that was read; empty if there is none
	Transactions int    // that were applied to it
	Digest       Verdict
	Confirmed    int64    // the last zxid at which the tree had ZooKeeper's digest
	Notes        []string // of what was tolerated, or has another meaning from now on
	Losses       Losses   // that were accepted
}

// Load returns the state that the member had last. The caller must look at its Digest.
func (m *Member) Load(watch Watcher) (*Contents, error) {
	c := &Contents{Losses: slices.Clone(m.losses)}
	p, err := m.loadSnapshot(c, watch)
	if err == nil {
		err = m.replayLogs(c, p, watch)
	}
	if changed := m.unchanged(); changed != nil || err != nil { // a running ZooKeeper explains any other error
		return nil, errors.Join(changed, err)
	}
	m.checkReach(c, p)
	c.Digest, c.Confirmed = p.audit.verdict(), p.audit.confirmed.zxid
	c.Position, c.Transactions = m.positionAt(p.last), p.applied
	if err := c.adopt(p); err != nil {
		return nil, err
	}
	return c, m.refusal(c.Losses)
}

func (c *Contents) notef(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

// loadSnapshot loads the newest snapshot that was finished.
func (m *Member) loadSnapshot(c *Contents, watch Watcher) (*replay, error) {
	for _, f := range slices.Backward(m.snapshots) {
		p := &replay{draft: znode.NewDraft(), start: f.zxid, last: f.zxid}
		var err, stopped error
		p.timeouts, p.audit.snapshot, err = f.readSnapshot(watch, func(r *znode.Record) error {
			p.put(r)
			stopped = watch.Keep(len(r.Path) + len(r.Data))
			return stopped
		})
		if errors.Is(err, io.ErrUnexpectedEOF) {
			c.notef("%s was not finished, and is passed over", filepath.Base(f.path))
			continue
		}
		if _, unread := errors.AsType[*fs.PathError](err); err != nil && stopped == nil && !unread {
			if err := watch.Read(filepath.Base(f.path), f.size, f.size); err != nil { // it has ended the reading
				return nil, err
			}
			c.Losses.addf("%v, so an import passes over it", err)
			continue
		}
		c.Snapshot = filepath.Base(f.path)
		p.audit.reach(f.zxid, digest{})
		return p, err
	}
	p := &replay{draft: znode.NewDraft(), timeouts: map[int64]int32{}} // ZooKeeper 3.4 has no snapshot at first
	switch whole := m.logsMayBeWhole(); {
	case len(m.logs) == 0:
		return nil, fmt.Errorf("no snapshot in %s can be read, and it has no log", m.dir)
	case !whole && len(m.snapshots) > 0:
		c.Losses.addf("no snapshot in %s was finished and is intact, and no log has the first transaction", m.dir)
	case whole && epochOf(m.logs[0].zxid) > 1:
		p.doubted = true
		c.notef("there is no snapshot, and the logs begin in the epoch %d. ZooKeeper 3.4 leaves that after elections without a write; "+
			"if older files were deleted instead, their nodes and ACLs are missing", epochOf(m.logs[0].zxid))
	}
	for r := range znode.New(0).Records {
		p.put(&r)
	}
	return p, nil
}

func (f file) readSnapshot(watch Watcher, put func(*znode.Record) error) (timeouts map[int64]int32, d digest, err error) {
	err = f.read(watch, func(raw *os.File, r io.Reader) error {
		contents, err := decompress(f.path, r)
		if err != nil {
			return err
		}
		if end := make([]byte, len(sealEnd)); contents == r { // a crash can leave zeroes in place of what was not synced
			if _, err := raw.ReadAt(end, max(f.size-int64(len(end)), 0)); err != nil && err != io.EOF {
				return err
			}
			if string(end) != sealEnd {
				return io.ErrUnexpectedEOF
			}
		}
		timeouts, d, err = readSnapshot(contents, put)
		if contents == r && err == io.ErrUnexpectedEOF {
			return errors.New("it is damaged: a length in it reaches beyond its end")
		}
		return err
	})
	return timeouts, d, err
}

// read passes a file to use, and names it in the error.
func (f file) read(watch Watcher, use func(raw *os.File, watched io.Reader) error) error {
	raw, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer raw.Close()
	if err := use(raw, &watchedFile{file: f, from: raw, watch: watch}); err != nil {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	return nil
}

type watchedFile struct {
	file
	from  io.Reader
	watch Watcher
	done  int64
}

func (w *watchedFile) Read(p []byte) (int, error) {
	if err := w.watch.Read(filepath.Base(w.path), w.done, w.size); err != nil {
		return 0, err
	}
	n, err := w.from.Read(p)
	w.done += int64(n)
	return n, err
}

func (m *Member) readLog(f file, watch Watcher, apply func(*txn) error) (end logEnd, err error) {
	err = f.read(watch, func(_ *os.File, r io.Reader) (err error) {
		end, err = readLog(r, apply)
		return err
	})
	if end.cut {
		m.Cut = append(m.Cut, f.path)
	}
	return end, err
}

// strayError is for stray bytes that no transaction follows. They may be committed writes, whose loss no gap would show.
func (f file) strayError(end logEnd) error {
	return fmt.Errorf("%s: it is damaged: the record at byte %d is not whole, and more follows it", f.path, end.at)
}

func (m *Member) replayLogs(c *Contents, p *replay, watch Watcher) error {
	var stray error
	for i, f := range m.logs {
		if i+1 < len(m.logs) && m.logs[i+1].zxid <= p.start+1 {
			continue // the snapshot has all of it
		}
		end, err := m.readLog(f, watch, func(t *txn) error {
			if t.zxid > p.last {
				stray = nil
			}
			for k := range t.changes {
				n := &t.changes[k].node
				if err := watch.Keep(len(n.Path) + len(n.Data) + len(n.ACL)); err != nil {
					return err
				}
			}
			if gap := p.apply(t); gap != nil {
				c.Losses.addf("%s: %v", f.path, gap)
				p.leap(t)
			}
			return nil
		})
		switch {
		case err != nil:
			return err
		case end.stray:
			stray = f.strayError(end)
			c.notef("%s cannot be read from byte %d on; like ZooKeeper, the import goes on with the next log", filepath.Base(f.path), end.at)
		case end.torn && !end.cut:
			c.notef("the last record of %s is torn, and is left out as ZooKeeper would leave it out", filepath.Base(f.path))
		}
	}
	if p.repeated > 0 {
		c.notef("transactions that the logs repeat were applied once (%d)", p.repeated)
	}
	if p.unexplained != 0 {
		c.Losses.addf("%s has no snapshot, and the transaction %#x builds on writes that are in no log", m.dir, p.unexplained)
	}
	if stray != nil {
		c.Losses.addf("%v", stray)
	}
	return nil
}

// checkReach records a loss if a file shows a later write than the logs have. The tree is then from no single moment, or outdated.
func (m *Member) checkReach(c *Contents, p *replay) {
	seen := p.audit.snapshot.zxid
	for r := range p.draft.Records {
		if r.Path != configPath { // each member writes that by itself
			seen = max(seen, r.Czxid, r.Mzxid, r.Pzxid)
		}
	}
	for _, f := range m.snapshots {
		if uint32(f.zxid) != 0 { // the beginning of an epoch is no write
			seen = max(seen, f.zxid)
		}
	}
	if seen > p.last {
		c.Losses.addf("the logs end at the zxid %#x, but a snapshot shows that writes went on to %#x. A log is missing, or the member died before it had logged them", p.last, seen)
		p.last = seen // so that no zxid is used twice
	}
}
