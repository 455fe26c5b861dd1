package engine

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/state/store"
)

var powerCuts = flag.Int("power-cuts", 60, "the number of power cuts; a third of it with -short")

// A phase is what a member is doing. Several may apply at once.
type phase string

const (
	anyPhase     phase = "any"
	inFirstSpill phase = "first spill"
	inMigration  phase = "migration"
	inFlush      phase = "flush"
	inCheckpoint phase = "checkpoint"
	inCollection phase = "collection"
	inRewrite    phase = "rewrite"
	inRecovery   phase = "recovery"
	inFetch      phase = "fetch"
)

// lengths are the numbers of file operations within which a phase is cut.
var lengths = map[phase]int{
	anyPhase: 200, inFirstSpill: 100, inMigration: 150, inFlush: 20, inCheckpoint: 40, inCollection: 60, inRewrite: 6, inRecovery: 50, inFetch: 60,
}

// Goal: a power cut loses nothing acknowledged, whatever a member is doing. Method: a voter and a learner with
// the real host, machine and Engine. Each life ends at a random file operation of a chosen phase, and keeps a random
// part of what was not synced. The next compares all values and their history with a store in memory.
func TestPowerCuts_LoseNothingAcknowledged(t *testing.T) {
	random, hits := rand.New(rand.NewPCG(testenv.Seed(t), 0)), map[phase]int{}
	cuts := *powerCuts
	if testing.Short() {
		cuts /= 3
	}
	later := []phase{inFlush, inCheckpoint, inCollection, inRecovery, inRewrite, inFetch, inFetch}
	synctest.Test(t, func(t *testing.T) {
		for round := 0; hits[anyPhase] < cuts; round++ {
			h := &history{t: t, site: newSite(t, random.Uint64()), random: random, model: store.New()}
			first := []phase{inFirstSpill, inFirstSpill, anyPhase}
			if round%2 == 1 {
				first = []phase{anyPhase, inMigration, inMigration}
			}
			random.Shuffle(len(later), func(i, j int) { later[i], later[j] = later[j], later[i] })
			for life, aim := range append(first, later...) {
				// The first rounds cut early, so that even a short phase is certain to be hit.
				for _, p := range h.live(aim, random.IntN(1+min(round/2, 4)*lengths[aim]/4), life == 0, life == 0 && round%2 == 1) {
					hits[p]++
				}
			}
			h.start(false)
			h.site.stop()
		}
	})
	t.Logf("cuts: %v", hits)
	for _, p := range append(later, inFirstSpill, inMigration) {
		if hits[p] == 0 {
			t.Errorf("no cut fell into the phase %q", p)
		}
	}
}

// A history is a client's view of a site through its power cuts.
type history struct {
	t       *testing.T
	site    *site
	random  *rand.Rand
	model   *store.Store // has all acknowledged commands
	unknown []byte       // the command that was under way at the last cut
	learner bool         // it was running at the last cut
}

// live runs the site until the power is cut after some operations of a phase, or until that phase is
// unlikely to come. It returns the phases at the cut. A plain life has no Engine, like an earlier release.
func (h *history) live(aim phase, operations int, founding, plain bool) []phase {
	s := h.site
	s.snapshotBytes = []int{4 << 10, 48 << 10}[h.random.IntN(2)]
	if founding {
		s.found(plain)
		for plain && (h.model.LargeSize() < 10*budget || s.members[0].host.Status().Snapshot < 30) {
			h.write(h.put())
		}
		s.aim(aim, operations)
	} else {
		s.aim(aim, operations)
		h.start(plain)
	}
	s.members[1].stop()
	if !plain {
		h.write(store.EncodeTxn(nil, &store.Txn{Large: true})) // allows checkpoints
	}
	commands := 1000
	if aim == inRecovery || aim == inMigration || aim == inFirstSpill || aim == inFetch {
		commands = 50 // these phases do not come again
	}
	h.learner = false
	for n := 0; n < commands && !s.isCut(); n++ {
		if h.write(h.command()); n == 35 && aim == inFetch {
			h.learner = true
			s.start(s.members[1], false)
		}
		if n%10 == 9 {
			<-time.After(time.Second) // for the collector
		}
	}
	return s.cutAndStop()
}

// start starts the members that were running, and compares their stores with the model.
func (h *history) start(plain bool) {
	voter, learner := h.site.members[0], h.site.members[1]
	h.site.start(voter, plain)
	got := h.stateOf(voter)
	if !bytes.Equal(got, h.model.Snapshot()) && h.unknown != nil {
		h.model.Apply(h.unknown)
	}
	if h.unknown = nil; !bytes.Equal(got, h.model.Snapshot()) {
		h.site.fatalf("the voter's store differs from the acknowledged commands")
	}
	if h.learner {
		if h.site.start(learner, plain); !bytes.Equal(h.stateOf(learner), got) {
			h.site.fatalf("the learner's store differs from the acknowledged commands")
		}
	}
}

// stateOf returns a member's store with all values, once it is up to date.
func (h *history) stateOf(m *member) []byte {
	var write func(io.Writer) error
	err := h.site.insist(func() error {
		return m.host.Read(h.t.Context(), func(sm host.StateMachine) { write = sm.Snapshot() })
	})
	var state bytes.Buffer
	if err == nil {
		err = write(&state)
	}
	if err != nil {
		h.site.fatalf("member %d cannot be read: %v", m.id, err)
	}
	return state.Bytes()
}

// write proposes a command, unless the power is cut. An answer after the cut does not count.
func (h *history) write(command []byte) {
	if h.site.isCut() {
		return
	}
	if _, err := h.site.members[0].host.Propose(h.t.Context(), command); err != nil {
		h.site.fatalf("a command fails: %v", err)
	}
	if h.site.isCut() {
		h.unknown = command
	} else {
		h.model.Apply(command)
	}
}

func (h *history) key() []byte { return fmt.Appendf(nil, "key%d", h.random.IntN(30)) }

func (h *history) put() []byte {
	value := bytes.Repeat(fmt.Appendf(nil, "%016x", h.random.Uint64()), 1+h.random.IntN(80))
	return store.EncodePut(nil, &store.Put{Key: h.key(), Value: value})
}

func (h *history) command() []byte {
	switch n := h.random.IntN(20); {
	case n == 0:
		return store.EncodeCompact(nil, &store.Compact{Revision: max(h.model.Revision()-store.Revision(h.random.IntN(10)), 1)})
	case n < 3:
		return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: h.key()})
	}
	return h.put()
}

// Goal: space returns while a member is down, and that member catches up later. Method: the voter offers it a
// snapshot, and then compacts all values of that.
func TestSite_FreesSpaceWhileAMemberIsDown(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		h, voter := &history{t: t, site: s, random: random, model: store.New()}, s.members[0]
		s.snapshotBytes = 4 << 10
		s.found(false)
		h.write(store.EncodeTxn(nil, &store.Txn{Large: true}))
		s.members[1].stop()
		for voter.host.Status().Snapshot < 30 {
			h.write(h.put())
		}
		voter.stop() // a new leader finds that the learner needs a snapshot
		s.start(voter, false)
		for len(voter.host.Status().Peers) == 0 || voter.host.Status().Peers[0].Snapshot == 0 {
			h.write(h.put())
			<-time.After(100 * time.Millisecond)
		}
		h.write(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte("k"), End: []byte("l")}))
		h.write(h.put())
		h.write(store.EncodeCompact(nil, &store.Compact{Revision: h.model.Revision()}))
		<-time.After(time.Minute)
		left := 0
		check(voter.engine.IDs(func(store.ValueID) error { left++; return nil }))
		if s.start(s.members[1], false); left > 1 || !bytes.Equal(h.stateOf(s.members[1]), h.model.Snapshot()) {
			t.Errorf("%d values are left, or the learner differs", left)
		}
		s.stop()
	})
}
