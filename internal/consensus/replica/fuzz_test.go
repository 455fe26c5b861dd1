package replica

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: whatever numbers a member sends, in valid messages of every kind, their receiver
// does not halt, is not locked out, and does not grow. Method: the bytes choose messages in
// the name of a member that is down, to the leader or to a follower, while clients write.
// Then the two others elect a leader and write, the receiver restarts, and the third member
// comes back and writes.
func FuzzMember(f *testing.F) {
	for seed := range testenv.Size(uint64(128)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		b := make([]byte, 200<<(seed%5))
		for k := range b {
			b[k] = byte(rng.Uint32())
		}
		f.Add(b)
	}
	if raft.DecodeMessage(raft.AppendMessage(nil, &raft.Message{Kind: raft.MessageKind(len(bodies))}), &raft.Message{}) == nil {
		f.Fatal("there is a kind of message that no lie has")
	}
	f.Fuzz(lieTo)
}

// lieTo runs FuzzMember once.
func lieTo(t *testing.T, b []byte) {
	w := newWorld(t, 3, func(c *GroupConfig) { c.SnapshotBytes, c.ChunkBytes, c.Raft.TrailBytes = 2000, 16, 1000 })
	x := &liar{w: w, b: b, heard: map[string]uint64{}}
	x.to = w.elect()
	if x.byte()%2 == 0 {
		x.to = w.follower()
	}
	x.as = w.nodes[x.to.id%3]
	other := w.nodes[x.as.id%3]
	for _, n := range w.nodes {
		w.end(w.propose(n, fmt.Sprint("before ", n.id)))
	}
	w.run(raft.Second, nil) // everything that members report of themselves is recorded
	w.crash(x.as)
	w.drop = x.hear
	var tries []try
	for len(x.b) > 0 {
		switch v := x.byte(); {
		case v < 16:
			n := []*node{x.to, other}[v%2]
			command := fmt.Sprint("meanwhile ", len(tries))
			tries = append(tries, try{command, w.propose(n, command), n, n.boot})
		case v < 64:
			w.run(raft.Duration(v)*raft.Duration(v)/8*raft.Millisecond, nil)
		case v < 67:
			x.flood()
		default:
			x.lie()
		}
	}
	w.elect()
	write := func(n *node, command string) {
		t.Helper()
		r := w.end(w.propose(n, command))
		if r.Err == ErrOvertaken || r.Err == ErrUnknown { // its number may have been forged; the next one was not
			command += ", again"
			r = w.end(w.propose(n, command))
		}
		if r.Err != nil {
			t.Fatalf("member %d: %q: %v", n.id, command, r.Err)
		}
		w.once(command)
	}
	write(x.to, "behind it")
	write(other, "behind it, by the other")
	if mine, theirs := weight(x.to.group), weight(other.group); mine > theirs+growthMax {
		t.Errorf("the member that was lied to holds %d bytes, the other one %d", mine, theirs)
	}
	w.crash(x.to)
	w.boot(x.to)
	write(x.to, "after a restart")
	w.boot(x.as)
	write(x.as, "back again")
	w.reckon(tries)
	for _, e := range w.events {
		switch e.Kind {
		case raft.EventFault, raft.EventOutvoted, raft.EventRemoved, raft.EventRefusedDisk:
			t.Errorf("member %d was made to stop: %+v", e.Node, e)
		}
	}
}

// floodMessages are more than any table of one member may have rows, and growthMax is less
// than they would need.
const (
	floodMessages = 3000
	growthMax     = 8 << 10
)

// liar sends messages in the name of a member that is down.
type liar struct {
	w      *world
	b      []byte // decides what is sent
	as, to *node
	heard  map[string]uint64 // the latest numbers that were sent to that member, by the names of their fields
}

func (x *liar) byte() byte {
	if len(x.b) == 0 {
		return 0
	}
	v := x.b[0]
	x.b = x.b[1:]
	return v
}

// hear records the numbers in a message to the member, so that answers can match them. It
// returns false for messages to members that do not exist, which are dropped.
func (x *liar) hear(m *raft.Message) bool {
	if m.To == x.as.id && m.From == x.to.id {
		x.note(reflect.ValueOf(m).Elem())
	}
	return m.To > raft.NodeID(len(x.w.nodes))
}

func (x *liar) note(v reflect.Value) {
	for k := range v.NumField() {
		switch f := v.Field(k); {
		case f.Kind() == reflect.Struct:
			x.note(f)
		case f.CanUint() && f.Uint() != 0:
			x.heard[v.Type().Field(k).Name] = f.Uint()
		case f.CanInt() && f.Int() != 0:
			x.heard[v.Type().Field(k).Name] = uint64(f.Int())
		}
	}
}

// bodies are the names of the fields of Message, by kind.
var bodies = []string{"", "RequestVote", "VoteReply", "Append", "AppendReply", "Heartbeat", "HeartbeatReply", "", "ReadIndex", "ReadIndexReply",
	"Propose", "ProposeReply", "Greet", "GreetReply", "Install", "Fetch", "Chunk", "Digest", "Room", "Value", "Progress", "Value"}

// lie sends a message, as a receiver decodes it.
func (x *liar) lie() {
	kind := raft.MessageKind(x.byte())%raft.MessageKind(len(bodies)-1) + 1
	m := raft.Message{Group: 1, Cluster: x.to.group.cluster, From: x.as.id, To: x.to.id, Kind: kind,
		Boot: raft.Boot(x.number("Boot")), Term: raft.Term(x.number("Term"))}
	if body := bodies[kind]; body != "" {
		x.fill(reflect.ValueOf(&m).Elem().FieldByName(body), body)
	}
	if kind == raft.KindSnapshotFetch && x.byte()%2 == 1 {
		x.fill(reflect.ValueOf(&m.Annex).Elem(), "Annex")
	}
	x.spare(&m)
	var back raft.Message
	if raft.DecodeMessage(raft.AppendMessage(nil, &m), &back) != nil || x.forges(&back) {
		return
	}
	x.to.loop.Receive([]raft.Message{back})
	x.w.turn(x.to)
}

// flood sends many messages of one kind at once.
func (x *liar) flood() {
	kind, rng, rest := x.byte(), rand.New(rand.NewPCG(uint64(x.byte()), 2)), x.b
	for range floodMessages {
		x.b = []byte{kind}
		for range 100 {
			x.b = append(x.b, byte(rng.Uint32()))
		}
		x.lie()
	}
	x.b = rest
}

// fill fills a value with random contents.
func (x *liar) fill(v reflect.Value, name string) {
	switch {
	case v.Type() == reflect.TypeFor[raft.Reason]():
		v.SetUint(uint64(x.byte() % 51))
	case v.Kind() == reflect.Uint8:
		v.SetUint(uint64(x.byte() % 5))
	case v.CanUint():
		v.SetUint(x.number(name))
	case v.CanInt():
		v.SetInt(int64(x.number(name)))
	case v.Kind() == reflect.Bool:
		v.SetBool(x.byte()%2 == 0)
	case v.Kind() == reflect.String:
		v.SetString(string(rune('a' + x.byte()%26)))
	case v.Type() == reflect.TypeFor[raft.Configuration]():
		v.Set(reflect.ValueOf(x.configuration()))
	case v.Type() == reflect.TypeFor[raft.Entry]():
		v.Set(reflect.ValueOf(x.entry()))
	case v.Kind() == reflect.Struct:
		for k := range v.NumField() {
			x.fill(v.Field(k), v.Type().Field(k).Name)
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		x.fill(v.Elem(), name)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), int(x.byte()%4), 4))
		for k := range v.Len() {
			x.fill(v.Index(k), name)
		}
	}
}

// number returns a number for a field: often the latest that the receiver has sent or has
// in a field of that name, or one near it; otherwise a limit of something, or any number.
func (x *liar) number(name string) uint64 {
	near := x.heard[name]
	switch s := x.to.group.core.Status(); name {
	case "Term", "LastTerm", "PrevTerm", "HintTerm":
		near = uint64(s.Term)
	case "PrevIndex", "LastIndex", "HintIndex", "Match", "Received", "Index", "Commit", "Cut":
		near = uint64(s.LastIndex)
	case "For":
		near = 100 + uint64(x.to.id)
	case "ForBoot":
		near = uint64(x.to.boot)
	}
	switch v := x.byte(); {
	case v < 96:
		return near
	case v < 112:
		return near + uint64(v%16) - 8
	case v < 120:
		return uint64(v % 8)
	case v < 184:
		return 1<<(v-120) + uint64(x.byte()%3) - 1
	case v < 192:
		return math.MaxUint64 - uint64(v%8)
	}
	n := uint64(0)
	for range 8 {
		n = n<<8 | uint64(x.byte())
	}
	return n
}

// entry returns a noop, a command of the member, or a configuration.
func (x *liar) entry() raft.Entry {
	e := raft.Entry{Term: raft.Term(x.number("Term")), Kind: raft.EntryKind(x.byte()%3 + 1)}
	switch e.Kind {
	case raft.EntryCommand:
		s := stamp{member: x.as.id, boot: raft.Boot(x.number("Boot")), seq: x.number("seq")}
		e.Data = append(s.append(nil), "lie"...)
	case raft.EntryConfig:
		c := x.configuration()
		e.Data = raft.AppendConfiguration(nil, &c)
	}
	return e
}

// configuration returns the configuration in force with another entry for the liar, with a
// learner that does not exist, and with one that was removed.
func (x *liar) configuration() raft.Configuration {
	s := x.to.group.core.Status()
	c := s.Config.Clone()
	if at := slices.IndexFunc(c.Members, func(m raft.Member) bool { return m.ID == x.as.id }); at >= 0 {
		m := &c.Members[at]
		m.Priority, m.Level, m.Promote, m.ClientAddr = x.byte(), raft.Level(x.byte()), x.byte()%2 == 0, "liar"
	}
	if id := raft.NodeID(x.number("")); id > c.Members[len(c.Members)-1].ID {
		c.Members, c.Learners = append(c.Members, raft.Member{ID: id}), append(c.Learners, id)
	}
	c.Removed = append(c.Removed, raft.NodeID(x.number("")))
	return c
}

// spare removes claims that a member has to believe, since only a disk that it has lost
// could disprove them.
func (x *liar) spare(m *raft.Message) {
	m.GreetReply.Removed, m.GreetReply.Forgot = false, false
	if m.VoteReply.Reason == raft.ReasonRemoved {
		m.VoteReply.Reason = raft.ReasonVoted
	}
	if m.Digest != nil {
		m.Digest.Differences = slices.DeleteFunc(m.Digest.Differences, func(d raft.Difference) bool {
			return d.Member <= raft.NodeID(len(x.w.nodes)) && d.Member != x.as.id
		})
	}
}

// forges reports whether a message claims a term that another member may have won, or
// replaces entries. Raft does not protect against that: a member trusts the leader.
func (x *liar) forges(m *raft.Message) bool {
	s := x.to.group.core.Status()
	switch m.Kind {
	case raft.KindAppend, raft.KindHeartbeat, raft.KindInstallSnapshot:
		if m.Term == s.Term && s.Leader == 0 {
			return true
		}
	}
	base, _, log := x.to.group.core.Log()
	return slices.ContainsFunc(m.Append.Entries, func(e raft.Entry) bool {
		if e.Index > base && e.Index <= s.LastIndex {
			return log[e.Index-base-1].Term != e.Term
		}
		return e.Index <= base || e.Term < s.Term || e.Term == s.Term && s.Leader != x.as.id
	})
}

// weight returns the bytes of everything that can be reached from a value, except the
// contents of state machines.
func weight(v any) int {
	seen := map[any]bool{}
	var of func(v reflect.Value) int
	of = func(v reflect.Value) (n int) {
		switch v.Kind() {
		case reflect.Pointer:
			at := [2]any{v.Pointer(), v.Type()}
			if v.IsNil() || seen[at] || v.Type() == reflect.TypeFor[*tally]() {
				return 0
			}
			seen[at] = true
			return int(v.Type().Elem().Size()) + of(v.Elem())
		case reflect.Interface:
			return of(v.Elem())
		case reflect.String:
			return v.Len()
		case reflect.Slice:
			n = v.Cap() * int(v.Type().Elem().Size())
			fallthrough
		case reflect.Array:
			switch v.Type().Elem().Kind() {
			case reflect.Uint8, reflect.Uint64, reflect.Bool:
				return n
			}
			for k := range v.Len() {
				n += of(v.Index(k))
			}
		case reflect.Struct:
			for k := range v.NumField() {
				n += of(v.Field(k))
			}
		case reflect.Map:
			n = v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size())
		}
		return n
	}
	return of(reflect.ValueOf(v))
}
