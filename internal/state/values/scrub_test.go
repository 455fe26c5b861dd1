package values

import (
	"bytes"
	"strconv"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// alone runs the Repairer of a cluster's only member until a time, and applies what it proposes.
func (m *member) alone(repairer replica.Repairer, from, to raft.Duration) (snapshots int) {
	status := raft.Status{Self: 1, Config: raft.Configuration{Members: []raft.Member{{ID: 1}}, Voters: []raft.NodeID{1}}}
	var log []raft.Message // it has no entries
	for now := raft.Time(from); now < raft.Time(to); {
		out := repairer.Mend(replica.MendInput{Now: now, Status: &status, Received: log, View: func(f func()) { f() }})
		log = make([]raft.Message, len(out.Send))
		for _, command := range out.Commands {
			m.ok(m.store.Apply(command).Err)
			m.Applied()
		}
		if out.Snapshot {
			snapshots++
		}
		if now = max(out.Wake, now+1); len(out.Commands) > 0 {
			now = min(now, raft.Time(to)-1)
		}
	}
	return snapshots
}

// Goal: a scrub finds damage that nothing reads, in old versions too, and ignores garbage. Method: damage the
// first value of each kind, and count what is lost after the first scrub.
func TestScrub_FindsWhatNothingReads(t *testing.T) {
	m := newMember(t)
	m.put("garbage", "garbage")
	m.compact()
	m.put("past", "past", "present")
	var ids []store.ValueID
	_ = m.engine.IDs(func(id store.ValueID) error { ids = append(ids, id); return nil })
	for _, id := range []store.ValueID{ids[0], ids[2], ids[4]} {
		m.engine.Damage(id, bytes.Equal(id, ids[4]))
	}
	repairer := m.NewRepairer()
	if m.alone(repairer, 1, scrubFirst); m.Health().Scrubbed != 0 {
		t.Fatal("it scrubs at once after the start")
	}
	snapshots := m.alone(repairer, scrubFirst, 2*scrubFirst)
	if lost := m.store.Lost(); lost.Len() != 2 || !lost.Has(ids[2]) || !lost.Has(ids[4]) || snapshots == 0 || m.stopped != nil {
		t.Errorf("lost: %v; %d snapshots are verified; it stops with %v", lost.IDs(), snapshots, m.stopped)
	}
}

// Goal: a scrub without findings is slow, and is repeated. Method: its progress in virtual time.
func TestScrub_KeepsItsPace(t *testing.T) {
	const count = 2000
	m := newMember(t)
	for k := range count {
		m.put("k" + strconv.Itoa(k))
	}
	repairer := m.NewRepairer()
	m.alone(repairer, 1, scrubFirst+10*raft.Second)
	if h := m.Health(); !h.Scrubbing || h.ScrubDone < 250*1000 || h.ScrubDone > 650*1000 || h.ScrubTotal != count*1000 {
		t.Errorf("after 10 s: %+v", h)
	}
	m.alone(repairer, scrubFirst+10*raft.Second, ScrubEvery+2*scrubFirst)
	if h := m.Health(); h.Scrubbing || h.Scrubs != 2 || h.Scrubbed != 2*count*1000 {
		t.Errorf("after one period: %+v", h)
	}
}

// Goal: a damaged value delays no transfer, and the receiver knows that it lacks it.
func TestTransfer_PassesADamagedValueAsSuch(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	peer.put("a", "b")
	file, id := peer.checkpoint(), peer.anID()
	peer.engine.Damage(id, false)
	b := m.lacking(file)
	data, err := peer.Lend().Read(b.Request(0, uint32(b.Size())), int(b.Size()))
	m.ok(err)
	m.ok(b.Write(data))
	m.ok(b.Finish())
	m.restore(file)
	if value, err := m.Get(id); err == nil || m.Health().Damaged != 1 || peer.Health().Damaged != 1 || m.engine.Len() != 2 {
		t.Errorf("it reads %d bytes, %v; %+v", len(value), err, m.Health())
	}
}

// cachedFiles is an Engine with three files of 50 MiB.
type cachedFiles struct {
	*Memory
	dropped string
}

func (*cachedFiles) Files() []string { return []string{"a", "b", "c"} }

func (c *cachedFiles) Uncache(name string) int64 {
	c.dropped += name
	return 50 << 20
}

// Goal: a scrub drops each file from the cache, at its pace, before it reads a value.
func TestScrub_UncachesFirst(t *testing.T) {
	m := newMember(t)
	files := &cachedFiles{Memory: m.engine}
	m.Disk.engine = files
	m.put("k")
	repairer := m.NewRepairer()
	if m.alone(repairer, 1, scrubFirst+15*raft.Second); files.dropped != "ab" || m.Health().Scrubbed != 0 {
		t.Errorf("after 15 s, %q are dropped: %+v", files.dropped, m.Health())
	}
	if m.alone(repairer, scrubFirst+15*raft.Second, 2*scrubFirst); files.dropped != "abc" || m.Health().Scrubs != 1 {
		t.Errorf("in the end, %q are dropped: %+v", files.dropped, m.Health())
	}
}
