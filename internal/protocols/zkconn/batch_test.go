package zkconn

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A stream is a member that keeps the output of its client, and has a second session.
type stream struct {
	*member
	out zkwire.Writer
}

var stranger = znode.Owner{Session: 2, Attachment: 1}

func newStream() *stream {
	s := &stream{member: newMember()}
	s.client.Outlet = s
	s.tree.Attach(&znode.Command{Owner: stranger})
	s.tree.TakeOutcome()
	return s
}

func (s *stream) Notify(c *znode.Change, _ bool) { s.out.Event(c.Zxid, c.Event, c.Path) }
func (s *stream) queue(reply []byte)             { s.out.Raw(string(reply)) }

func (s *stream) apply(c *znode.Command) {
	s.Applying(s.tree, store.EncodeTree(nil, c))
	s.tree.Write(c, true)
	s.Applied(s.tree.TakeOutcome())
}

func writeOf(h znode.Owner, requests ...zkwire.Request) *znode.Command {
	return &znode.Command{Verb: znode.Write, Owner: h, Requests: requests}
}

var (
	someWrites = []zkwire.Op{zkwire.OpCreate, zkwire.OpSet, zkwire.OpDelete}
	someReads  = []zkwire.Op{zkwire.OpGet, zkwire.OpExists, zkwire.OpChildren2, zkwire.OpSync, zkwire.OpAddWatch, zkwire.OpRemoveWatches, zkwire.OpRemoveWatches}
)

func draw(r *rand.Rand, ops []zkwire.Op) zkwire.Request {
	q := zkwire.Request{Xid: r.Int32(), Op: ops[r.IntN(len(ops))], Path: []string{"/a", "/a/b", "/c"}[r.IntN(3)], ACL: znode.ACL("").List()}
	q.Number = map[zkwire.Op]int32{zkwire.OpSet: -1, zkwire.OpDelete: -1, zkwire.OpAddWatch: r.Int32N(3) - 1, zkwire.OpRemoveWatches: 3}[q.Op]
	q.Watch = slices.Contains(someReads[:3], q.Op) && r.IntN(2) == 0
	return q
}

// Goal: a client gets the same bytes as if its requests were handled one at a time. Method: a twin does that. Another
// session writes before the command and while it is answered, and the store refuses the command at first.
func TestBatch_AnswersAsOneAtATime(t *testing.T) {
	for seed := range uint64(200) {
		r, s, twin := rand.New(rand.NewPCG(seed, 0)), newStream(), newStream()
		disturb := func() {
			c := writeOf(stranger, draw(r, someWrites))
			s.apply(c)
			twin.apply(c)
		}
		for range 5 {
			var requests []zkwire.Request
			for range r.IntN(12) {
				requests = append(requests, draw(r, slices.Concat(someWrites, someWrites, someReads)))
			}
			requests = append(requests, draw(r, someWrites))
			if differs := s.compareBatch(twin, requests, disturb); differs != "" {
				t.Fatalf("with the seed %d, %s after %+v", seed, differs, requests)
			}
		}
	}
}

// Goal: each read and event has its place among the replies of a batch. Method: the same twin, for fixed requests.
// Another session keeps writing the node that they write, or another one.
func TestBatch_PlacesReadsAndEvents(t *testing.T) {
	set := func(path string) zkwire.Request { return zkwire.Request{Op: zkwire.OpSet, Path: path, Number: -1} }
	watch := func(path string) zkwire.Request { return zkwire.Request{Op: zkwire.OpGet, Path: path, Watch: true} }
	write, read := set("/a"), zkwire.Request{Op: zkwire.OpGet, Path: "/a"}
	lasting := zkwire.Request{Op: zkwire.OpAddWatch, Path: "/a"}
	for name, requests := range map[string][]zkwire.Request{
		"a read between writes":        {write, read, write},
		"a watch that a write fires":   {write, watch("/a"), set("/c"), write, write},
		"a watch that only others end": {write, watch("/c"), write},
		"two watches of one node":      {write, lasting, watch("/a"), write, watch("/a"), write},
	} {
		for _, disturbed := range []string{"/a", "/c"} {
			s, twin := newStream(), newStream()
			both := func(q zkwire.Request) {
				s.apply(writeOf(stranger, q))
				twin.apply(writeOf(stranger, q))
			}
			for _, path := range []string{"/a", "/c"} {
				both(zkwire.Request{Op: zkwire.OpCreate, Path: path, ACL: znode.ACL("").List()})
			}
			if differs := s.compareBatch(twin, requests, func() { both(set(disturbed)) }); differs != "" {
				t.Errorf("%s, beside writes of %s: %s", name, disturbed, differs)
			}
		}
	}
}

// compareBatch answers requests as one batch, and lets a twin answer them one at a time. It calls disturb between
// all steps, and returns what differs afterwards, or "".
func (s *stream) compareBatch(twin *stream, requests []zkwire.Request, disturb func()) (differs string) {
	command := writeOf(s.client.Owner)
	b := s.Expect(&s.client, command, requests)
	s.Applying(s.tree, store.EncodeTree(nil, command))
	disturb()
	s.apply(command)
	for _, q := range requests {
		twin.queue(twin.reply(q))
	}
	disturb()
	ok := b.Answer(s.queue, func(past *znode.Tree, q *zkwire.Request) bool {
		disturb()
		return s.Answer(past, &s.client, q, &s.out)
	})
	b.End()
	disturb()
	switch {
	case !ok:
		return "the batch is not answered"
	case !bytes.Equal(s.out.Bytes, twin.out.Bytes):
		return "the clients get other bytes"
	case s.tree.Digest() != twin.tree.Digest():
		return "the trees differ"
	case s.charged != twin.charged:
		return "the clients are charged differently"
	case len(s.coming) > 0:
		return "a watch is still expected"
	}
	return ""
}

// Goal: a batch whose command the store has refused is not answered with the outcome of the next command.
func TestBatch_IsNotAnsweredByAnotherCommand(t *testing.T) {
	s, set := newStream(), zkwire.Request{Op: zkwire.OpSet, Path: "/", Number: -1}
	command := writeOf(s.client.Owner)
	b := s.Expect(&s.client, command, []zkwire.Request{set})
	s.Applying(s.tree, store.EncodeTree(nil, command))
	s.apply(writeOf(stranger, set))
	if b.Answer(s.queue, nil) {
		t.Error("the client gets the reply of another session")
	}
}

func TestBatch_IsNotAnsweredAfterASnapshot(t *testing.T) {
	s := newStream()
	b := s.Expect(&s.client, writeOf(s.client.Owner), []zkwire.Request{{Op: zkwire.OpSync}, {Op: zkwire.OpSet, Path: "/"}})
	if s.Skipped(); b.Answer(nil, nil) || !s.detached {
		t.Error("the connection goes on")
	}
}

func TestBatch_PaysForItsCloneWhileItWaits(t *testing.T) {
	s, left := newStream(), int64(25_000)
	set := zkwire.Request{Op: zkwire.OpSet, Path: "/", Number: -1, Data: make([]byte, 10_000)}
	command := writeOf(s.client.Owner)
	b := s.Expect(&s.client, command, []zkwire.Request{{Op: zkwire.OpSync}, set})
	s.apply(command)
	b.Wait(func(bytes int64) bool { left -= bytes; return left >= 0 })
	for _, want := range []bool{false, false, true} {
		if s.apply(writeOf(stranger, set)); s.detached != want {
			t.Fatalf("with %d bytes left, detached is %v", left, s.detached)
		}
	}
}

func TestBatch_EndsWhereItMust(t *testing.T) {
	letters := map[rune]zkwire.Request{
		'w': {Op: zkwire.OpSet, Path: "/"}, 'W': {Op: zkwire.OpSet, Path: "/", Data: make([]byte, 600)}, 'n': {Op: zkwire.OpCreate},
		'r': {Op: zkwire.OpGet, Path: "/"}, 's': {Op: zkwire.OpSync}, 'p': {Op: zkwire.OpPing}, '.': {Op: zkwire.OpClose},
		'a': {Op: zkwire.OpAuth}, 'l': {Op: zkwire.OpSASL}, 'k': {Op: zkwire.OpSetWatches, Known: new(zkwire.KnownWatches)},
	}
	for text, want := range map[string]int{"rw": 0, "sr": 0, "srw": 3, "wrspnr": 5, "wraw": 1, "wlw": 1, "wkw": 1, "ww.": 2, ".w": 1, "wrwrw": 5, "Wrwrw": 3} {
		var requests []zkwire.Request
		for _, letter := range text {
			requests = append(requests, letters[letter])
		}
		n, mixed := Together(requests)
		if mixed {
			n, _ = Fit(znode.New(0), requests[:n], 1000)
		}
		if n != want {
			t.Errorf("the batch of %s has %d requests, want %d", text, n, want)
		}
	}
}
