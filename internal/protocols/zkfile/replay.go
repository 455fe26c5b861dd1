package zkfile

import (
	"fmt"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A replay applies transactions to a snapshot.
//
// ZooKeeper goes on writing while it saves a snapshot. So each node there is from some moment after the zxid in the
// file's name, and a transaction may find its work done, or its node gone. The result is exact all the same, once
// the last of those moments has passed:
//
//   - A transaction has the new values, and no differences.
//   - A create replaces a later state of its node, and all that has led to that state follows in the log.
//   - The counter and the pzxid of a parent only rise.
type replay struct {
	draft    znode.Draft
	timeouts map[int64]int32 // of the sessions
	start    int64           // the zxid in the name of the snapshot
	last     int64           // of the transactions, or else start
	audit    audit

	applied, repeated int

	doubted     bool  // there is no snapshot, and earlier logs may be missing
	unexplained int64 // the first transaction that shows that they are
}

func epochOf(zxid int64) int64 { return zxid >> 32 }

// follows reports whether a transaction can be the next after another. Each leader counts from 1, in a higher epoch.
func follows(zxid, last int64) bool {
	return zxid == last+1 || epochOf(zxid) > epochOf(last) && uint32(zxid) == 1
}

// apply applies the next transaction of the logs, unless it precedes the snapshot.
func (p *replay) apply(t *txn) error {
	switch {
	case t.zxid <= p.start && p.applied == 0:
		return nil
	case t.zxid <= p.last && epochOf(t.zxid) == epochOf(p.last): // a follower may log again what its leader repeats
		p.repeated++
		return nil
	case !follows(t.zxid, p.last):
		return fmt.Errorf("there is a gap: the transaction %#x follows %#x. A log is missing, or has lost its end", t.zxid, p.last)
	}
	p.leap(t)
	return nil
}

// leap applies a transaction, whatever is missing before it, unless a later one was applied.
func (p *replay) leap(t *txn) {
	if t.zxid <= p.last {
		return
	}
	p.last = t.zxid
	p.applied++
	for i := range t.changes {
		if p.doubted && p.unexplained == 0 && !p.explains(&t.changes[i], t.session) {
			p.unexplained = t.zxid
		}
		p.change(&t.changes[i], t.zxid)
	}
	switch t.kind {
	case opCreateSession:
		p.timeouts[t.session] = t.timeout
	case zkwire.OpClose:
		delete(p.timeouts, t.session)
		for _, path := range p.draft.Owned(t.session) {
			p.remove(path, t.zxid)
		}
	default:
	}
	p.audit.reach(t.zxid, t.digest)
}

// put adds or replaces a node.
func (p *replay) put(r *znode.Record) {
	if old, found := p.draft.Get(r.Path); found {
		p.audit.count(&old, -1)
	}
	p.draft.Put(r)
	p.audit.count(r, 1)
}

func (p *replay) change(c *change, zxid int64) {
	switch c.kind {
	case zkwire.OpCreate:
		p.create(c, zxid)
	case zkwire.OpDelete:
		p.remove(c.node.Path, zxid)
	default:
		n, found := p.draft.Get(c.node.Path)
		if !found {
			return // it was deleted later
		}
		if to := &c.node; c.kind == zkwire.OpSet {
			n.Data, n.Null, n.Version, n.Mzxid, n.Mtime = to.Data, to.Null, to.Version, to.Mzxid, to.Mtime
		} else {
			n.ACL, n.Aversion = to.ACL, to.Aversion
		}
		p.put(&n)
	}
}

func (p *replay) parentOf(path string) (znode.Record, bool) {
	return p.draft.Get(path[:max(strings.LastIndexByte(path, '/'), 0)])
}

func (p *replay) create(c *change, zxid int64) {
	parent, found := p.parentOf(c.node.Path)
	if !found {
		return // it was deleted later, and so was the node
	}
	if c.creates == -1 { // as in ZooKeeper, where that stands for the next number
		c.creates = parent.Creates + 1
	}
	if c.creates > parent.Creates {
		parent.Creates, parent.Pzxid = c.creates, zxid
		p.put(&parent)
	}
	p.put(&c.node)
}

func (p *replay) remove(path string, zxid int64) {
	if parent, found := p.parentOf(path); found && zxid > parent.Pzxid {
		parent.Pzxid = zxid
		p.put(&parent)
	}
	if old, found := p.draft.Get(path); found {
		p.audit.count(&old, -1)
		p.draft.Remove(path)
	}
}
