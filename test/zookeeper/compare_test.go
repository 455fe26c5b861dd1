//go:build zookeeper

package zookeeper

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

var compared = flag.Int("compared", 5000, "how many random requests go to both Veche and ZooKeeper")

// Goal: Veche answers as ZooKeeper 3.8 does, and sends the same events, apart from ids, zxids and times.
// Method: three sessions send the same random requests to both, also invalid ones, and at times close or resume.
// Most requests are in flight with many others, and each event must have the same place among their replies.
func TestCompare_WithZooKeeper(t *testing.T) {
	t.Parallel()
	reference := serve(originals(t, 1, 1)...)[0]
	bed := processes(t, 1, testbed.Options{Flags: []string{"--zookeeper-super-digest", superDigest, "--zookeeper-container-delay=24h"}})
	n1 := bed.Members[0]
	sides := []*side{newSide(t, reference), newSide(t, n1.ZooKeeperAddr())}
	g := &generator{Rand: rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	seen, history := map[string]int{}, []string{}
	for len(history) < *compared {
		who, burst := g.IntN(sessions), g.burst()
		if i, ttls := len(history), []int64{znode.TTLMax + 1, 0, znode.TTLMax}; i < len(ttls) { // a short run may not draw them
			burst = []zkwire.Request{{Op: zkwire.OpCreateTTL, Path: "/a", ACL: zktest.Open, Number: zkwire.WithTTL, TTL: ttls[i]}}
		}
		wanted, got := sides[0].play(who, burst), sides[1].play(who, burst)
		for k, q := range burst {
			i, want := len(history), wanted[k]
			if history = append(history, fmt.Sprintf("session %d, %d of %d: %s\n\t%s", who, k+1, len(burst), describe(q), want)); got[k] != want {
				t.Fatalf("request %d differs, after\n%s\nVeche says\n\t%s", i, strings.Join(history[max(0, i-k-12):], "\n"), got[k])
			}
			code, _, _ := strings.Cut(want, ":")
			seen[code]++
			if seen[fmt.Sprint("operation ", q.Op, " ", code)]++; strings.Contains(want, "event") {
				seen["event"]++
			}
			if 0 < k && k+1 < len(burst) && burst[k-1].Op.Writes() && !q.Op.Writes() && burst[k+1].Op.Writes() {
				seen["between"]++
			}
		}
	}
	if seen["between"] == 0 {
		t.Error("no read was in flight between two writes")
	}
	for _, code := range []int{0, -8, -101, -102, -103, -108, -110, -111, -114, -121} {
		if seen[fmt.Sprint("code ", code)] == 0 {
			t.Errorf("no reply had the code %d", code)
		}
	}
	for _, code := range []zkwire.Code{zkwire.OK, zkwire.BadArguments} {
		if seen[fmt.Sprint("operation ", zkwire.OpCreateTTL, " code ", code)] == 0 {
			t.Errorf("no create with a TTL had the code %d", code)
		}
	}
	t.Logf("%d requests, of which %d succeeded, %d came with events, and %d were reads between two writes", len(history), seen["code 0"], seen["event"], seen["between"])
}

const sessions = 3

// Requests that stand for what a client does with its connection.
const opResume zkwire.Op = 1000

// side is a server and its clients.
type side struct {
	t       *testing.T
	address string
	clients [sessions]client
	ids     map[int64]int   // the sessions, numbered in their order
	zxids   map[int64]int   // likewise
	marks   [sessions]int64 // a zxid that each client has seen some time ago
}

func newSide(t *testing.T, address string) *side {
	s := &side{t: t, address: address, ids: map[int64]int{0: 0}, zxids: map[int64]int{0: 0}}
	for who := range sessions {
		s.connect(who, zkwire.Hello{Timeout: int32(patient.Milliseconds())})
	}
	return s
}

func (s *side) connect(who int, hello zkwire.Hello) {
	s.clients[who] = must(connect(s.t, s.address, hello))
	s.clients[who].KeepAlive(50 * time.Millisecond) // ZooKeeper 3.8.0 may hold a reply until the next request
	number(s.ids, s.clients[who].Hello.Session)
	if login := []string{"", "ann:1", "super:test"}[who]; login != "" {
		s.clients[who].expect(zkwire.OK, zkwire.Request{Op: zkwire.OpAuth, Path: "digest", Data: []byte(login)})
	}
}

// number numbers values in the order of their first appearance, so that equal ones stay equal.
func number(numbers map[int64]int, v int64) int {
	if _, known := numbers[v]; !known {
		numbers[v] = len(numbers)
	}
	return numbers[v]
}

// play sends requests at once, and describes each reply with the events before it. The last has those of all sessions.
func (s *side) play(who int, burst []zkwire.Request) (texts []string) {
	c, q := s.clients[who], burst[len(burst)-1]
	if q.Op == opResume {
		_ = c.Close()
		s.connect(who, c.Hello)
		known := *q.Known
		known.Zxid, s.marks[who] = s.marks[who], c.Hello.Zxid
		c, burst = s.clients[who], []zkwire.Request{{Op: zkwire.OpSetWatches2, Known: &known}}
	}
	last, err := c.Send(burst...)
	testenv.Check(s.t, err)
	for k := range burst {
		texts = append(texts, s.reply(c, burst[k].Op, last-int32(len(burst)-1-k)))
	}
	if q.Op == zkwire.OpClose {
		_ = c.Close()
		s.connect(who, zkwire.Hello{Timeout: c.Hello.Timeout})
	}
	for i, c := range s.clients {
		c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpWhoAmI}) // its events precede the reply
		events := slices.Clone(c.Events)
		if c.Events = nil; q.Op == zkwire.OpClose { // its nodes go in any order
			slices.SortFunc(events, func(a, b zktest.Event) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		}
		for _, e := range events {
			texts[len(texts)-1] += fmt.Sprintf(" event %d %q for %d", e.Kind, asUTF8(e.Path), i)
		}
	}
	return texts
}

// reply describes the next reply, and the events before it unless it ends the session.
func (s *side) reply(c client, op zkwire.Op, xid int32) string {
	r, err := c.Await(xid)
	testenv.Check(s.t, err)
	text := fmt.Sprint("code ", r.Code, ": ")
	if r.Code == zkwire.OK {
		text += s.body(op, &r.Reader)
	}
	if r.Bad || len(r.Rest) > 0 {
		text += fmt.Sprintf(" and malformed %x", r.Rest)
	}
	for ; len(c.Events) > 0 && op != zkwire.OpClose; c.Events = c.Events[1:] {
		text += fmt.Sprintf(" after the event %d %q", c.Events[0].Kind, asUTF8(c.Events[0].Path))
	}
	return text
}

// asUTF8 repairs an invalid path that a server returns. ZooKeeper encodes this character as two surrogates.
func asUTF8(path string) string { return strings.ReplaceAll(path, "\xed\xa0\xbd\xed\xb8\x80", "😀") }

// body describes the body of a reply.
func (s *side) body(op zkwire.Op, r *zkwire.Reader) string {
	stat := func() string {
		st := r.Stat()
		return fmt.Sprint(" stat ", number(s.zxids, st.Czxid), number(s.zxids, st.Mzxid), number(s.zxids, st.Pzxid), st.Ctime > 0, st.Mtime >= st.Ctime,
			st.Version, st.Cversion, st.Aversion, number(s.ids, st.Owner), st.Length, st.Children)
	}
	names := func() string { return fmt.Sprintf("%q", slices.Sorted(slices.Values(r.Texts()))) }
	switch op {
	case zkwire.OpCreate, zkwire.OpSync:
		return asUTF8(r.Text())
	case zkwire.OpCreate2, zkwire.OpCreateContainer, zkwire.OpCreateTTL:
		return r.Text() + stat()
	case zkwire.OpExists, zkwire.OpSet, zkwire.OpSetACL:
		return stat()
	case zkwire.OpGet:
		return fmt.Sprintf("%#v", r.Buffer()) + stat()
	case zkwire.OpGetACL:
		return fmt.Sprint(r.ACLs()) + stat()
	case zkwire.OpChildren, zkwire.OpEphemerals:
		return names()
	case zkwire.OpChildren2:
		return names() + stat()
	case zkwire.OpDescendants, zkwire.OpAddWatch, zkwire.OpFailed:
		return fmt.Sprint(r.Int())
	case zkwire.OpWhoAmI:
		return fmt.Sprint(slices.SortedFunc(slices.Values(slices.DeleteFunc(r.Identities(), func(id zkwire.Identity) bool { return id.Scheme == "super" })),
			func(a, b zkwire.Identity) int { return strings.Compare(a.Scheme, b.Scheme) }))
	case zkwire.OpMulti, zkwire.OpMultiRead:
		text := ""
		for !r.Bad {
			part, done, code := zkwire.Op(r.Int()), r.Bool(), r.Int()
			if done {
				break
			}
			text += fmt.Sprintf("(%d %d %s)", part, code, s.body(part, r))
		}
		return text
	default:
		return ""
	}
}

func describe(q zkwire.Request) string {
	text := fmt.Sprintf("operation %d %q number %d TTL %d watch %v data %q acl %v", q.Op, q.Path, q.Number, q.TTL, q.Watch, q.Data, q.ACL)
	for _, part := range q.Parts {
		text += "\n  + " + describe(part)
	}
	if q.Known != nil {
		text += fmt.Sprint(" ", *q.Known)
	}
	return text
}

// generator draws requests. It leaves out where Veche follows ZooKeeper 3.9, which docs/zookeeper/clients.md mentions:
// all nodes may be read by exists and by watches, and a path has one kind of watch.
type generator struct {
	*rand.Rand
	alone []zkwire.Request // were drawn for the last burst, and follow it one at a time
}

// burst returns requests that are in flight together. A resume and a close are alone. So is a setACL, since ZooKeeper
// checks later writes against the old ACL for as long as a change of that node is in flight.
func (g *generator) burst() (all []zkwire.Request) {
	if len(g.alone) == 0 {
		for range pick(g, 1, 1, 1, 1, 1, 1, 1, 1, 10, 10, 100) {
			if q := g.request(); q.Op == opResume || q.Op == zkwire.OpClose || q.Op == zkwire.OpSetACL {
				g.alone = append(g.alone, q)
			} else {
				all = append(all, q)
			}
		}
	}
	if all == nil {
		all, g.alone = g.alone[:1], g.alone[1:]
	}
	return all
}

func pick[T any](g *generator, all ...T) T { return all[g.IntN(len(all))] }

// path returns a path. Only those below /secret get ACLs that forbid reading, and only /p and /r get lasting watches.
func (g *generator) path() string {
	if g.IntN(25) == 0 {
		return pick(g, "/", "/zookeeper", "a", "/a/", "//a", "/a//b", "/a/.", "/a/..", "/a/.b", "/a\x00", "/a\x01", "/a\u0080", "/я", "/\ufff0", "/😀", "/a b")
	}
	path := pick(g, "/a", "/a", "/b", "/secret", "/p", "/r")
	for range pick(g, 0, 1, 1, 1, 2) {
		path += pick(g, "/a", "/b", "/a0000000001")
	}
	return path
}

func lasting(path string) bool { return strings.HasPrefix(path, "/p") || strings.HasPrefix(path, "/r") }

func (g *generator) acl(path string) (list []zkwire.ACL) {
	if g.IntN(3) > 0 || path == "/" || path == "/zookeeper" {
		return zktest.Open
	}
	for range pick(g, 0, 1, 1, 2, 3) {
		scheme, id, _ := strings.Cut(pick(g, "world anyone", "world anyone", "auth ", "digest "+zkapi.Digest("ann:1"), "digest "+zkapi.Digest("bob:2"),
			"ip 127.0.0.1", "ip 127.9.0.0/8", "ip 10.0.0.0/8", pick(g, "world all", "digest ann", "digest ann:", "digest a:b:c", "ip 1.2.3", "ip 1.2.3.4/33", "nothing x")), " ")
		list = append(list, zkwire.ACL{Perms: zkwire.Perms(g.IntN(32)), Identity: zkwire.Identity{Scheme: scheme, ID: id}})
	}
	if len(list) > 0 && !strings.HasPrefix(path, "/secret") {
		list = append(list, zkwire.ACL{Perms: zkwire.PermRead, Identity: zktest.Open[0].Identity})
	}
	return list
}

func (g *generator) write(inMulti bool) zkwire.Request {
	q := zkwire.Request{Path: g.path(), Data: pick(g, nil, []byte{}, []byte("x"), []byte("yz")), Number: pick[int32](g, -1, -1, -1, 0, 1)}
	switch q.Op = pick(g, zkwire.OpCreate, zkwire.OpCreate2, zkwire.OpCreate, zkwire.OpDelete, zkwire.OpDelete, zkwire.OpSet, zkwire.OpSetACL); {
	case q.Op == zkwire.OpSetACL && inMulti:
		q.Op = zkwire.OpCheck
	case q.Op == zkwire.OpSetACL:
		q.ACL = g.acl(q.Path)
	case q.Op.Creates():
		if q.ACL, q.Number = g.acl(q.Path), pick[int32](g, 0, 0, 0, 0, 0, 0, 1, 1, 3, 4, 5); q.Number == zkwire.Container {
			q.Op = zkwire.OpCreateContainer
		} else if q.Number == zkwire.WithTTL {
			g.addTTL(&q, inMulti)
		} else if inMulti {
			q.Op = zkwire.OpCreate
		} else if g.IntN(50) == 0 {
			q.Number = pick[int32](g, 2, 5, 6, 7, -1)
		}
	}
	return q
}

// addTTL draws a TTL that outlasts the test, or an invalid one. It leaves out a negative TTL with other flags, which
// ZooKeeper logs and then cannot apply.
func (g *generator) addTTL(q *zkwire.Request, inMulti bool) {
	const day = 24 * 3600 * 1000
	q.Op, q.TTL = zkwire.OpCreateTTL, pick[int64](g, day, day, day, znode.TTLMax, pick[int64](g, 0, -1, znode.TTLMax+1, math.MinInt64))
	if g.IntN(8) == 0 {
		q.Number = zkwire.SequentialWithTTL
	} else if !inMulti && q.TTL >= 0 && g.IntN(8) == 0 {
		q.Number = pick[int32](g, 0, 1, 4, 7)
	}
}

func (g *generator) watchable() string {
	for {
		if path := g.path(); !strings.HasPrefix(path, "/secret") && !lasting(path) {
			return path
		}
	}
}

func (g *generator) request() zkwire.Request {
	q := zkwire.Request{Path: g.path()}
	switch kind := g.IntN(100); {
	case kind < 45:
		return g.write(false)
	case kind < 55:
		for range g.IntN(4) {
			q.Parts = append(q.Parts, g.write(true))
		}
		q.Op = zkwire.OpMulti
	case kind < 58:
		for range 1 + g.IntN(3) {
			q.Parts = append(q.Parts, zkwire.Request{Op: pick(g, zkwire.OpGet, zkwire.OpChildren), Path: g.path()})
		}
		q.Op = zkwire.OpMultiRead
	case kind < 75:
		q.Op, q.Path, q.Watch = pick(g, zkwire.OpExists, zkwire.OpGet, zkwire.OpChildren, zkwire.OpChildren2), g.watchable(), g.IntN(3) > 0
	case kind < 91:
		q.Op = pick(g, zkwire.OpGet, zkwire.OpChildren2, zkwire.OpGetACL, zkwire.OpGetACL, zkwire.OpSync, zkwire.OpDescendants, zkwire.OpEphemerals, zkwire.OpWhoAmI)
	case kind < 93:
		q.Op, q.Number = zkwire.OpAddWatch, g.Int32N(2)
		q.Path = []string{"/p", "/r"}[q.Number] + pick(g, "", "/a")
	case kind < 97:
		q.Op, q.Path, q.Number = zkwire.OpRemoveWatches, g.watchable(), 1+g.Int32N(3)
	case kind < 99:
		q.Op, q.Known = opResume, &zkwire.KnownWatches{Data: []string{g.watchable()}, Absent: []string{"/b/b"}, Children: []string{"/a", "/a/b"},
			Persistent: []string{"/p"}, Recursive: []string{"/r/b"}}
	default:
		q.Op = zkwire.OpClose
	}
	return q
}
