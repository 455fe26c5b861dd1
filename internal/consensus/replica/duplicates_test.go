package replica

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"veche/raft"
)

// naiveSessions is the model of sessions: it remembers everything forever.
type naiveSessions struct {
	seen []stamp              // all that were applied
	past []raft.Configuration // all that were applied
}

// speaks reports whether commands of that server are applied: those of all servers before
// the first configuration, then those of the members of the latest two.
func (n *naiveSessions) speaks(id raft.NodeID) bool {
	if len(n.past) == 0 {
		return true
	}
	return slices.ContainsFunc(n.past[max(0, len(n.past)-2):], func(c raft.Configuration) bool {
		_, member := c.Member(id)
		return member
	}) || len(n.past) == 1 && slices.ContainsFunc(n.seen, func(o stamp) bool { return o.member == id }) // before the first one
}

func (n *naiveSessions) record(s stamp) bool {
	if !n.speaks(s.member) || slices.ContainsFunc(n.seen, func(o stamp) bool {
		return o.member == s.member && (o.boot > s.boot || o.boot == s.boot && o.seq >= s.seq)
	}) {
		return false
	}
	n.seen = append(n.seen, s)
	return true
}

// drawStamp draws stamps close to each other, so that many are equal.
func drawStamp(t *rapid.T, from, to raft.NodeID) stamp {
	return stamp{
		member: raft.NodeID(rapid.Uint64Range(uint64(from), uint64(to)).Draw(t, "member")),
		boot:   raft.Boot(rapid.IntRange(1, 3).Draw(t, "boot")),
		seq:    rapid.Uint64Range(1, 30).Draw(t, "seq"),
	}
}

// configurationOf returns a configuration with the members first to last.
func configurationOf(first, last raft.NodeID) (c raft.Configuration) {
	for id := first; id <= last; id++ {
		c.Members = append(c.Members, raft.Member{ID: id})
		c.Voters = append(c.Voters, id)
	}
	return c
}

// Goal: the table decides like one that remembers everything. Method: random stamps and
// configurations for both, while the table is encoded and decoded now and then. Members
// leave in the order of their ids, and new ones follow.
func TestSessions_DecideAsTheNaiveTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var naive naiveSessions
		var table sessions
		first, last := raft.NodeID(1), raft.NodeID(3)
		for range rapid.IntRange(1, 200).Draw(t, "n") {
			if rapid.IntRange(0, 19).Draw(t, "change") == 0 {
				first += raft.NodeID(rapid.IntRange(0, 2).Draw(t, "leave"))
				last = max(first, last+raft.NodeID(rapid.IntRange(0, 2).Draw(t, "join")))
				c := configurationOf(first, last)
				naive.past = append(naive.past, c)
				table.follow(&c)
			}
			s := drawStamp(t, max(first, 5)-4, last+raft.NodeID(min(len(naive.past), 1))) // the next one will be a member later
			want, got := naive.record(s), table.record(s)
			if want != got {
				t.Fatalf("%+v: admitted %v, the twin says %v", s, got, want)
			}
			if rapid.IntRange(0, 9).Draw(t, "save") > 0 {
				continue
			}
			r := bytes.NewReader(append(table.append(nil), 'x'))
			in := scanner{in: bufio.NewReader(r)}
			restored, err := readSessions(&in)
			if err != nil || r.Len()+in.in.Buffered() != 1 {
				t.Fatalf("the table does not survive its bytes: %v, %d left", err, r.Len()+in.in.Buffered())
			}
			table = restored
		}
	})
}

// Goal: after many replacements of all members the table has few rows, and can be decoded.
// Method: 5,000 members join, have a command applied, and leave; then all their commands
// are repeated.
func TestSessions_ForgetWhoHasLeft(t *testing.T) {
	var table sessions
	stampOf := func(id raft.NodeID) stamp { return stamp{member: id, boot: 1, seq: 1} }
	for id := raft.NodeID(1); id <= 5000; id++ {
		c := configurationOf(id, id+2)
		table.follow(&c)
		if !table.record(stampOf(id)) {
			t.Fatalf("the command of member %d is not applied", id)
		}
	}
	if len(table.rows) > 4 {
		t.Errorf("%d rows for three members", len(table.rows))
	}
	restored, err := readSessions(&scanner{in: bufio.NewReader(bytes.NewReader(table.append(nil)))})
	if err != nil {
		t.Fatal(err)
	}
	for id := raft.NodeID(1); id <= 5000; id++ {
		if restored.record(stampOf(id)) {
			t.Fatalf("the command of member %d is applied twice", id)
		}
	}
}

// Goal: the largest possible table can be decoded. Method: as many senders as the table
// takes without a configuration, then the largest configurations, whose members are all
// replaced at once.
func TestSessions_TheFullestTableCanBeRead(t *testing.T) {
	var table sessions
	for id := raft.NodeID(1); id <= 1000; id++ {
		if got := table.record(stamp{member: id, boot: 1, seq: 1}); got != (id <= sessionsMax) {
			t.Fatalf("sender %d without a configuration: admitted %v", id, got)
		}
	}
	for k := range raft.NodeID(3) {
		c := configurationOf(1000*k+1001, 1000*k+1000+sessionsMax)
		table.follow(&c)
		if _, err := readSessions(&scanner{in: bufio.NewReader(bytes.NewReader(table.append(nil)))}); err != nil || len(table.rows) != 2*sessionsMax {
			t.Fatalf("%d rows: %v", len(table.rows), err)
		}
	}
}

// Goal: a stamp is decoded as it was encoded. Method: random stamps before random commands.
func TestStamp_SurvivesItsBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := stamp{
			member: raft.NodeID(rapid.Uint64Range(1, 1<<63).Draw(t, "member")),
			boot:   raft.Boot(rapid.Uint64Range(1, 1<<63).Draw(t, "boot")),
			seq:    rapid.Uint64Range(1, 1<<63).Draw(t, "seq"),
		}
		command := rapid.SliceOf(rapid.Byte()).Draw(t, "command")
		head := want.append(nil)
		if len(head) > stampBytesMax {
			t.Fatalf("a stamp of %d bytes", len(head))
		}
		got, rest, err := splitStamp(append(head, command...))
		if err != nil || got != want || !bytes.Equal(rest, command) {
			t.Fatalf("%+v came back as %+v, %x, %v", want, got, rest, err)
		}
	})
}

// Goal: bytes that are no valid stamp are refused. Method: a table of damaged ones.
func TestStamp_RefusesWhatNoMemberWrites(t *testing.T) {
	good := stamp{member: 2, boot: 3, seq: 9}
	for _, c := range []struct {
		name string
		data []byte
		want error
	}{
		{"empty", nil, errStamp},
		{"newer version", append([]byte{2}, good.append(nil)[1:]...), errStampVersion},
		{"cut short", good.append(nil)[:3], errStamp},
		{"of no member", stamp{member: 0, boot: 3, seq: 9}.append(nil), errStamp},
		{"no boot", stamp{member: 2, seq: 9}.append(nil), errStamp},
		{"no sequence number", stamp{member: 2, boot: 3}.append(nil), errStamp},
	} {
		if _, _, err := splitStamp(c.data); err != c.want {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

// Goal: no bytes make the decoder panic, and every stamp that it accepts can be encoded.
func FuzzStamp(f *testing.F) {
	f.Add([]byte{})
	f.Add(append(stamp{member: 1, boot: 2, seq: 3}.append(nil), "command"...))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, command, err := splitStamp(data)
		if err != nil {
			return
		}
		again, rest, err := splitStamp(append(s.append(nil), command...))
		if err != nil || again != s || !bytes.Equal(rest, command) {
			t.Fatalf("%+v came back as %+v, %v", s, again, err)
		}
	})
}

// Goal: no bytes make the decoder panic, and every table that it accepts can be encoded.
func FuzzSnapshot(f *testing.F) {
	a := Applier{machine: &tally{}, index: 7, term: 2}
	a.sessions.record(stamp{member: 1, boot: 2, seq: 3})
	a.sessions.record(stamp{member: 3, boot: 1, seq: 1})
	f.Add([]byte{})
	f.Add(a.head())
	f.Add(written(f, a.captureAt(raft.Base{Index: 7, Term: 2})))
	f.Fuzz(func(t *testing.T, data []byte) {
		in := bufio.NewReader(bytes.NewReader(data))
		head, err := readHead(in)
		if err != nil {
			return
		}
		state, _ := io.ReadAll(in)
		b := Applier{index: head.index, term: head.term, log: head.log, sessions: head.sessions}
		in = bufio.NewReader(bytes.NewReader(append(b.head(), state...)))
		again, err := readHead(in)
		s2, _ := io.ReadAll(in)
		if err != nil || again.index != head.index || again.term != head.term || again.log != head.log || !bytes.Equal(s2, state) ||
			len(again.sessions.rows) != len(head.sessions.rows) {
			t.Fatalf("the snapshot does not survive its bytes: %v", err)
		}
	})
}

// Goal: Restore returns errors of the stream, and refuses a snapshot that is cut short or
// belongs to another base. Method: cut a snapshot at each length, by its end and by an
// error; change the base and the version.
func TestApplier_RestoreTakesAWholeSnapshotOnly(t *testing.T) {
	a := Applier{machine: &tally{list: []string{"one", "two"}}, index: 7, term: 2}
	a.sessions.record(stamp{member: 1, boot: 2, seq: 300})
	base := raft.Base{Index: 7, Term: 2}
	good := written(t, a.captureAt(base))
	read := func(base raft.Base, r io.Reader) (*Applier, error) {
		b := &Applier{machine: &tally{}}
		return b, b.restore(&base, r)
	}
	if b, err := read(base, iotest.OneByteReader(bytes.NewReader(good))); err != nil || b.Hash() != a.Hash() || b.Index() != 7 {
		t.Fatalf("%v, or another state came back", err)
	}
	for n := range len(a.head()) {
		if _, err := read(base, bytes.NewReader(good[:n])); !errors.Is(err, errSnapshot) {
			t.Errorf("%d bytes of %d: %v", n, len(good), err)
		}
	}
	for n := range len(good) + 1 {
		if _, err := read(base, io.MultiReader(bytes.NewReader(good[:n]), iotest.ErrReader(io.ErrClosedPipe))); err != io.ErrClosedPipe {
			t.Errorf("an error after %d bytes of %d: %v", n, len(good), err)
		}
	}
	for version, want := range map[byte]error{snapshotVersion + 1: errSnapshotNewer, snapshotVersion - 1: errSnapshotOlder} {
		if _, err := read(base, bytes.NewReader(append([]byte{version}, good[1:]...))); err != want {
			t.Errorf("version %d: %v", version, err)
		}
	}
	for _, other := range []raft.Base{{Index: 8, Term: 2}, {Index: 7, Term: 3}} {
		if _, err := read(other, bytes.NewReader(good)); err != errSnapshotBase {
			t.Errorf("restored at %v: %v", other, err)
		}
	}
	if _, err := read(base, nil); err != errSnapshotMissing {
		t.Errorf("no snapshot: %v", err)
	}
}

// Goal: the commands of a member are applied once and in order, also across its restarts. Method: a list of stamps.
func TestSessions_RefuseWhatIsOvertaken(t *testing.T) {
	var table sessions
	for _, c := range []struct {
		name string
		boot raft.Boot
		seq  uint64
		want bool
	}{
		{"the first", 5, 2, true},
		{"the same again", 5, 2, false},
		{"an earlier one", 5, 1, false},
		{"after a restart", 6, 1, true},
		{"one that the earlier boot has left behind", 5, 3, false},
		{"the next", 6, 2, true},
	} {
		if got := table.record(stamp{member: 1, boot: c.boot, seq: c.seq}); got != c.want {
			t.Errorf("%s is applied: %v", c.name, got)
		}
	}
}
