package zkfile

import (
	"cmp"
	"fmt"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// Losses describe faults in spite of which ZooKeeper starts, although its tree may then be wrong.
// They are the error for a member that has no other fault, unless it has AcceptLoss.
type Losses []string

// lossesShown limits the faults in a refusal, since a million nodes may have lost their ACL.
const lossesShown = 20

func (l Losses) Error() string {
	if len(l) > lossesShown {
		return fmt.Sprintf("%s; and %d more faults", strings.Join(l[:lossesShown], "; "), len(l)-lossesShown)
	}
	return strings.Join(l, "; ")
}

func (l *Losses) addf(format string, args ...any) { *l = append(*l, fmt.Sprintf(format, args...)) }

func (m *Member) refusal(l Losses) error {
	if len(l) == 0 || m.AcceptLoss {
		return nil
	}
	return l
}

// logsMayBeWhole reports whether the first log may begin with the first transaction. An election without a write uses up
// an epoch, so that can be in any epoch. A directory without the file of its epoch may be a purged dataLogDir, though.
func (m *Member) logsMayBeWhole() bool {
	if len(m.logs) == 0 {
		return false
	}
	first := m.logs[0].zxid
	for _, f := range m.snapshots {
		if f.zxid < first && uint32(f.zxid) != 0 { // its name shows an earlier write
			return false
		}
	}
	return uint32(first) == 1 && epochOf(first) <= max(m.epoch, 1)
}

// explains reports whether the earlier transactions have made all that a change builds on. With a snapshot, they need not have.
func (p *replay) explains(c *change, session int64) bool {
	if _, open := p.timeouts[session]; !open && session != 0 { // the server itself deletes containers
		return false
	}
	if c.kind == zkwire.OpCreate {
		parent, found := p.parentOf(c.node.Path)
		return found && c.creates <= parent.Creates+1
	}
	_, found := p.draft.Get(c.node.Path)
	return found
}

// closedACL grants nothing. An empty list would not do, since ZooKeeper lets everybody pass that after an export.
var closedACL = znode.ACLOf([]zkwire.ACL{{Identity: zkwire.Identity{Scheme: "world", ID: "anyone"}}})

// mend closes the nodes whose ACL is unknown, and removes those that a tree cannot have.
func (c *Contents) mend(d znode.Draft) {
	var unknown []znode.Record
	removed := map[string]bool{}
	parent, found := d.Get("")
	for r := range d.Records {
		above := r.Path[:max(strings.LastIndexByte(r.Path, '/'), 0)]
		if !found || parent.Path != above {
			parent, found = d.Get(above)
		}
		var fault string
		switch {
		case removed[above]:
			removed[r.Path] = true
		case r.Path != "" && !znode.ValidPath(r.Path): // ZooKeeper 3.4 allows a few more characters
			fault = "has an invalid path"
		case !found:
			fault = "has no parent"
		case parent.Owner != 0:
			fault = "has an ephemeral parent"
		case r.ACL == missingACL:
			unknown = append(unknown, r)
		}
		if fault != "" {
			removed[r.Path] = true
			c.Losses.addf("the node %.200q %s, so an import leaves it out with all below it", r.Path, fault)
		}
	}
	for path := range removed {
		d.Remove(path)
	}
	for _, r := range unknown {
		c.Losses.addf("the ACL of the node %.200q is in no file, so an import closes the node to all but a super user", cmp.Or(r.Path, "/"))
		r.ACL = closedACL
		d.Put(&r)
	}
}
