package raft

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// sample is one message of each kind, with its encoding. The encodings must not change,
// since the members of a running cluster use them.
type sample struct {
	name  string
	m     Message
	bytes string
}

func samples() []sample {
	kind := func(k MessageKind) Message {
		return Message{Group: 1, Kind: k, From: 2, To: 300, Boot: 7, Term: 129, Cluster: ClusterID{0xc1, 15: 0xc2}}
	}
	var list []sample
	add := func(name string, k MessageKind, fill func(m *Message), bytes string) {
		m := kind(k)
		fill(&m)
		list = append(list, sample{name, m, bytes})
	}
	add("request vote", KindRequestVote, func(m *Message) {
		m.RequestVote = RequestVote{Campaign: 5, LastIndex: 1000, LastTerm: 128, Pre: true, Member: 11}
	}, "03010102ac02078101c10000000000000000000000000000c205e80780010100000b")
	add("vote reply", KindVoteReply, func(m *Message) {
		m.VoteReply = VoteReply{Campaign: 5, Pre: true, Reason: ReasonLeaderAlive}
	}, "03020102ac02078101c10000000000000000000000000000c2050100040000")
	add("append", KindAppend, func(m *Message) {
		m.Append = Append{
			Session: 3, Round: 9, Sent: -2, PrevIndex: 1000, PrevTerm: 128, Commit: 999, Cut: 4,
			Entries: []Entry{
				{Index: 1001, Term: 129, Kind: EntryNoop},
				{Index: 1002, Term: 129, Kind: EntryCommand, Data: []byte("veche")},
				{Index: 1003, Term: 1 << 63, Kind: EntryConfig, Data: []byte{0}},
			},
		}
	}, "03030102ac02078101c10000000000000000000000000000c2030903e8078001e7070403810000000000000002000000000000008100000000000000010500000000000000000000000000800301000000000000766563686500")
	add("append reply", KindAppendReply, func(m *Message) {
		m.AppendReply = AppendReply{
			Session: 3, Round: 9, Sent: 64, Rejected: true, Reason: ReasonConflict,
			PrevIndex: 1000, HintIndex: 990, HintTerm: 127, Match: 1, Promise: 150, Uncounted: true,
		}
	}, "03040102ac02078101c10000000000000000000000000000c2030980010107e807de077f01960101")
	add("heartbeat", KindHeartbeat, func(m *Message) {
		m.Heartbeat = Heartbeat{Session: 3, Round: 10, Sent: Never, Commit: 1003, Cut: 4, ElectionMin: 20}
	}, "03050102ac02078101c10000000000000000000000000000c2030afeffffffffffffffff01eb070414")
	add("heartbeat with heir", KindHeartbeat, func(m *Message) {
		m.Heartbeat = Heartbeat{Session: 3, Round: 10, Sent: Never, Commit: 1003, Cut: 4, ElectionMin: 20, Heir: 130}
	}, "04050102ac02078101c10000000000000000000000000000c2030afeffffffffffffffff01eb0704148201")
	add("heartbeat reply", KindHeartbeatReply, func(m *Message) {
		m.HeartbeatReply = HeartbeatReply{Session: 3, Round: 10, Sent: 1, Received: 1003, Promise: 150, Uncounted: true}
	}, "03060102ac02078101c10000000000000000000000000000c2030a02eb07960101")
	add("timeout now", KindTimeoutNow, func(*Message) {}, "03070102ac02078101c10000000000000000000000000000c2")
	add("read index", KindReadIndex, func(m *Message) { m.ReadIndex.ID = 77 }, "03080102ac02078101c10000000000000000000000000000c24d")
	add("read index reply", KindReadIndexReply, func(m *Message) {
		m.ReadIndexReply = ReadIndexReply{ID: 77, Index: 1003, Reason: ReasonNoLeader}
	}, "03090102ac02078101c10000000000000000000000000000c24deb0709")
	add("propose", KindPropose, func(m *Message) {
		m.Propose = Propose{Batch: 6, First: true, Entries: []Entry{
			{Kind: EntryCommand, Data: []byte("put")},
			{Kind: EntryCommand, Data: []byte("del")},
		}}
	}, "030a0102ac02078101c10000000000000000000000000000c2060102000000000000000001030000000000000000000000000000010300000000000070757464656c")
	add("propose reply", KindProposeReply, func(m *Message) {
		m.ProposeReply = ProposeReply{Batch: 6, Reason: ReasonOverloaded, Leader: 3}
	}, "030b0102ac02078101c10000000000000000000000000000c2060a03")
	add("greet", KindGreet, func(m *Message) {
		m.Greet = Greet{Question: 6, Incarnation: math.MaxUint64, Standing: Damaged, Token: 99, PeerAddr: "p:1", ClientAddr: "h:1", Level: 2,
			ElectionMin: 150, ElectionMax: 300, Heartbeat: 50, Member: 11}
	}, "030c0102ac02078101c10000000000000000000000000000c206ffffffffffffffffff0102630003703a3103683a31029601ac02320b")
	add("greet reply", KindGreetReply, func(m *Message) {
		m.GreetReply = GreetReply{Question: 6, For: 10, Incarnation: 11, Standing: Admitted, Admitted: true, Recorded: 12,
			Removed: true, Barrier: 1003, ForBoot: 7, Members: &Configuration{Members: []Member{{ID: 2}}, Voters: []NodeID{2}}}
	}, "030d0102ac02078101c10000000000000000000000000000c2060a0b010101030001020000000000000001020000000c010000eb0707")
	add("install snapshot", KindInstallSnapshot, func(m *Message) {
		m.Install = InstallSnapshot{Session: 3, Round: 10, Sent: 1, Index: 1003, LastTerm: 128}
	}, "030e0102ac02078101c10000000000000000000000000000c2030a02eb078001")
	add("snapshot fetch", KindSnapshotFetch, func(m *Message) {
		m.Fetch = &SnapshotFetch{Index: 1003, Term: 128, Offset: 4096, Length: 1 << 18}
	}, "030f0102ac02078101c10000000000000000000000000000c2eb0780018020808010")
	add("snapshot fetch with an annex", KindSnapshotFetch, func(m *Message) {
		m.Fetch = &SnapshotFetch{Index: 1003, Term: 128, Offset: 4096, Length: 1 << 18}
		m.Annex = &SnapshotAnnex{Total: 1 << 30, Request: []byte("veche")}
	}, "040f0102ac02078101c10000000000000000000000000000c2eb07800180208080108080808004057665636865")
	add("snapshot chunk", KindSnapshotChunk, func(m *Message) {
		m.Chunk = &SnapshotChunk{Index: 1003, Term: 128, Offset: 4096, Total: 1 << 30, Gone: true, Sum: 0xcafe, Data: []byte("veche")}
	}, "03100102ac02078101c10000000000000000000000000000c2eb0780018020808080800401fe9503057665636865")
	add("digest", KindDigest, func(m *Message) {
		m.Digest = &Digest{Index: 1003, Log: 128, State: 77, Differences: []Difference{{Member: 3, Boot: 4, From: 1, Index: 1002, Log: true}}}
	}, "03110102ac02078101c10000000000000000000000000000c2eb0780014d01030401ea0701")
	add("digest with a capacity", KindDigest, func(m *Message) {
		m.Digest = &Digest{Index: 1003, Log: 128, State: 77, Capacity: 130}
	}, "04110102ac02078101c10000000000000000000000000000c2eb0780014d008201")
	add("read_with_a_note", KindReadIndex, func(m *Message) { m.ReadIndex = ReadIndex{ID: 7, Note: "note"} },
		"04080102ac02078101c10000000000000000000000000000c207046e6f7465")
	add("read_with_an_answer", KindReadIndexReply, func(m *Message) { m.ReadIndexReply = ReadIndexReply{ID: 7, Index: 9, Answer: "a"} },
		"04090102ac02078101c10000000000000000000000000000c20709000161")
	add("value", KindValue, func(m *Message) {
		m.Value = &Value{ID: []byte("id"), Reply: true, Data: []byte("data"), Stuck: 1004}
	}, "03130102ac02078101c10000000000000000000000000000c201ec070269640464617461")
	add("probe", KindProbe, func(m *Message) { m.Value = &Value{Data: []byte{0, 0}} },
		"03150102ac02078101c10000000000000000000000000000c2000000020000")
	add("progress", KindProgress, func(m *Message) {
		m.Progress = &Progress{Cause: 2, Waited: 3, Longest: 4, Paused: true, Last: 6, Commit: 5, Blocked: true, Ask: 7, Passed: 8, WantsProbes: true, Probed: []NodeID{9, 3}, Calm: 10}
	}, "03140102ac02078101c10000000000000000000000000000c2020304010605010708010209030a")
	add("room", KindRoom, func(m *Message) {
		m.Room = &Room{Quota: 1, Memory: 130, MemoryNow: 3, Disk: 4, DiskNow: 5, MajorityDisk: 9, Size: 6, Resident: 7, Refused: 8, Paused: 1003, Damaged: true, Snapshot: 5}
	}, "03120102ac02078101c10000000000000000000000000000c201820103040509060708eb070105")
	return list
}

func sampleConfiguration() Configuration {
	return Configuration{
		Members: []Member{
			{ID: 1, Incarnation: 500, Name: "n1", PeerAddr: "a:1", ClientAddr: "a:2"},
			{ID: 2, Name: "n2"},
			{ID: 300, PeerAddr: "c:1", Priority: 7, Level: 2, Promote: true},
		},
		Voters:    []NodeID{1, 300},
		Outgoing:  []NodeID{1, 2},
		Learners:  []NodeID{2},
		AutoLeave: true,
		Removed:   []NodeID{9, 5},
	}
}

const sampleConfigurationBytes = "03010301f403026e3103613a3103613a320000000200026e320000000000ac02000003633a31000702010201ac020201020102020905"

func sampleWrite() Write {
	return Write{
		Seq:         200,
		Commit:      950,
		HardChanged: true,
		Hard:        HardState{Term: 129, Vote: 2, Standing: Admitted, Cluster: ClusterID{0xc1}},
		Entries: []Entry{
			{Index: 1001, Term: 129, Kind: EntryNoop},
			{Index: 1002, Term: 129, Kind: EntryCommand, Data: []byte("veche")},
		},
		Snapshot: &Base{Index: 900, Term: 128, Config: sampleConfiguration()},
		Cut:      &Base{Index: 800, Term: 127},
	}
}

const sampleWriteBytes = "0207c801b60781010201c100000000000000000000000000000001840780010103010301f403026e3103613a31" +
	"03613a320000000200026e320000000000ac02000003633a31000702010201ac02020102010202090501a0067f" +
	"00e9070281000000000000000200000000000000810000000000000001050000000000007665636865"

func TestMessage_BytesStayTheSame(t *testing.T) {
	// Goal: a change of the encoding of messages is detected. Method: compare each
	// sample with its bytes, which may change only together with messageVersion.
	seen := map[MessageKind]bool{}
	for _, s := range samples() {
		seen[s.m.Kind] = true
		if got := hex.EncodeToString(AppendMessage(nil, &s.m)); got != s.bytes {
			t.Errorf("%s:\n got %s\nwant %s", s.name, got, s.bytes)
		}
	}
	if len(seen) != int(messageKindsBound)-1 {
		t.Errorf("%d kinds of message have a sample; want %d", len(seen), messageKindsBound-1)
	}
}

func TestWrite_BytesStayTheSame(t *testing.T) {
	// Goal: a change of the encoding on disk is detected. Method: as above.
	w := sampleWrite()
	if got := hex.EncodeToString(AppendWrite(nil, &w)); got != sampleWriteBytes {
		t.Errorf("\n got %s\nwant %s", got, sampleWriteBytes)
	}
}

func TestConfiguration_BytesStayTheSame(t *testing.T) {
	// Goal: a change of the encoding of EntryConfig is detected. Method: as above.
	x := sampleConfiguration()
	if got := hex.EncodeToString(AppendConfiguration(nil, &x)); got != sampleConfigurationBytes {
		t.Errorf("\n got %s\nwant %s", got, sampleConfigurationBytes)
	}
}

// allBytes returns the encodings of all samples, each with its decoder.
func allBytes() map[string]struct {
	b      []byte
	decode func([]byte) error
} {
	type coded = struct {
		b      []byte
		decode func([]byte) error
	}
	all := map[string]coded{}
	for _, s := range samples() {
		all[s.name] = coded{AppendMessage(nil, &s.m), func(b []byte) error {
			m := Message{Term: 5}
			err := DecodeMessage(b, &m)
			return zeroOnError(err, m)
		}}
	}
	w, x := sampleWrite(), sampleConfiguration()
	all["write"] = coded{AppendWrite(nil, &w), func(b []byte) error {
		w := Write{Seq: 5}
		err := DecodeWrite(b, &w)
		return zeroOnError(err, w)
	}}
	all["configuration"] = coded{AppendConfiguration(nil, &x), func(b []byte) error {
		x := Configuration{AutoLeave: true}
		err := DecodeConfiguration(b, &x)
		return zeroOnError(err, x)
	}}
	return all
}

// zeroOnError returns another error if decoding has failed and the result is not zero.
func zeroOnError(err error, v any) error {
	if err != nil && !reflect.ValueOf(v).IsZero() {
		return errors.New("an error left something behind")
	}
	return err
}

func TestDecode_TruncatedAnywhereIsRefused(t *testing.T) {
	// Goal: a part of an encoding is not valid, nor is one with an extra byte. Method:
	// cut every sample at every byte, and append one.
	for name, c := range allBytes() {
		if err := c.decode(c.b); err != nil {
			t.Errorf("%s: whole: %v", name, err)
		}
		for i := range c.b {
			if err := c.decode(c.b[:i:i]); !errors.Is(err, ErrMalformed) {
				t.Errorf("%s: cut to %d of %d bytes: %v", name, i, len(c.b), err)
			}
		}
		if err := c.decode(append(c.b, 0)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: one byte too many: %v", name, err)
		}
	}
}

func TestDecode_AnyByteChangedNeverPanics(t *testing.T) {
	// Goal: a changed byte leads to an error or to another valid value, but never to a
	// panic. Method: try all values of every byte of every sample.
	for name, c := range allBytes() {
		for i := range c.b {
			was := c.b[i]
			for x := range 256 {
				c.b[i] = byte(x)
				if err := c.decode(c.b); err != nil && !errors.Is(err, ErrMalformed) {
					t.Fatalf("%s: byte %d set to %d: %v", name, i, x, err)
				}
			}
			c.b[i] = was
		}
	}
}

func TestDecodeMessage_RefusesWhatNoEncoderMakes(t *testing.T) {
	// Goal: each rule of the encoding has an error of its own. Method: write invalid
	// bytes after a valid envelope.
	env := func(k MessageKind, body ...byte) []byte {
		return slices.Concat([]byte{messageVersion, byte(k), 1, 2, 3, 4, 5}, make([]byte, 16), body)
	}
	prev := func(body ...byte) []byte { // an Append up to its number of entries
		return append(env(KindAppend, 1, 1, 0, 9, 1, 0, 0), body...)
	}
	head := func(size uint64, kind byte) []byte {
		h := make([]byte, entryHead)
		h[0], h[8] = 1, kind
		for i := range 7 {
			h[9+i] = byte(size >> (8 * i))
		}
		return h
	}
	full := bytes.Repeat([]byte{0xff}, 9) // with a 1 after it, the largest number
	cases := []struct {
		name string
		b    []byte
		want string
	}{
		{"nothing", nil, "the version ends too early"},
		{"another version", append([]byte{messageVersion + 2}, env(KindTimeoutNow)[1:]...), "the version is unknown to this program"},
		{"an heir in another kind", append([]byte{messageVersion + 1}, env(KindTimeoutNow)[1:]...), "the kind is unknown to this program"},
		{"no heir", append([]byte{messageVersion + 1}, env(KindHeartbeat, 1, 1, 0, 0, 0, 0, 0)[1:]...), "the heir is out of range"},
		{"kind 0", env(0), "the kind is unknown to this program"},
		{"kind beyond the last", env(messageKindsBound), "the kind is unknown to this program"},
		{"bytes left over", env(KindTimeoutNow, 0), "the end is followed by more bytes"},
		{"long zero", env(KindReadIndex, 0x80, 0), "the read id is not a number"},
		{"65 bits", env(KindReadIndex, append(full, 2)...), "the read id is not a number"},
		{"eleven bytes", env(KindReadIndex, append(full, 0xff, 1)...), "the read id is not a number"},
		{"bool 2", env(KindVoteReply, 1, 2, 0, 0), "the pre-vote flag is out of range"},
		{"reason beyond the last", env(KindVoteReply, 1, 0, 0, byte(reasonsBound)), "the reason is out of range"},
		{"standing beyond the last", env(KindGreet, 1, 1, byte(standingsBound), 0, 0), "the standing is out of range"},
		{"address too long", env(KindGreet, append([]byte{1, 1, 0, 0, 0, 0x81, 8}, make([]byte, 1025)...)...), "the peer address is larger than its limit"},
		{"address cut off", env(KindGreet, 1, 1, 0, 0, 0, 0, 9, 'a'), "the client address ends too early"},
		{"count without heads", prev(1), "the entry count is larger than the bytes that follow"},
		{"huge count", prev(append(full, 1)...), "the entry count is larger than the bytes that follow"},
		{"entry kind 0", prev(append([]byte{1}, head(0, 0)...)...), "the kind of an entry is unknown to this program"},
		{"entry kind 4", prev(append([]byte{1}, head(0, 4)...)...), "the kind of an entry is unknown to this program"},
		{"data missing", prev(append([]byte{1}, head(1, 1)...)...), "the length of an entry is larger"},
		{"huge data", prev(append([]byte{1}, head(1<<56-1, 1)...)...), "the length of an entry is larger"},
		{"sum of lengths too large", prev(append(append([]byte{2}, head(2, 1)...), append(head(1<<56-1, 1), 7, 7)...)...), "the length of an entry is larger"},
		{"index wraps", append(append(env(KindAppend, 1, 1, 0), append(full, 1, 1, 0, 0, 1)...), head(0, 1)...), "the previous index is out of range"},
	}
	for _, c := range cases {
		var m Message
		err := DecodeMessage(c.b, &m)
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "malformed message: "+c.want) {
			t.Errorf("%s: got %v; want %s", c.name, err, c.want)
		}
	}
}

func TestDecodeWrite_RefusesWhatNoEncoderMakes(t *testing.T) {
	// Goal and method as for messages.
	cases := []struct {
		name string
		b    []byte
		want string
	}{
		{"another version", []byte{0, 0, 1, 0, 0}, "the version is unknown to this program"},
		{"unknown part", []byte{writeVersion, 8, 1, 0, 0, 0}, "the list of parts is out of range"},
		{"index of no entry", []byte{writeVersion, 0, 1, 0, 5, 0}, "the first index is set although there are no entries"},
		{"index 0 of an entry", append([]byte{writeVersion, 0, 1, 0, 0, 1}, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0), "the first index is out of range"},
		{"standing beyond the last", []byte{writeVersion, 1, 1, 0, 1, 1, byte(standingsBound), 0, 0}, "the standing is out of range"},
		{"another version of a base", []byte{writeVersion, 4, 1, 0, 2, 1, 1, 0, 0, 0}, "the version is unknown to this program"},
	}
	for _, c := range cases {
		var w Write
		err := DecodeWrite(c.b, &w)
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "malformed write: "+c.want) {
			t.Errorf("%s: got %v; want %s", c.name, err, c.want)
		}
	}
}

func TestDecodeConfiguration_RefusesWhatNoGroupCouldUse(t *testing.T) {
	// Goal: majorities can be determined with every configuration that was decoded.
	// Method: make one mistake in valid ones, and encode and decode them.
	many := func(n int) (c Configuration) {
		for i := range n {
			c.Members = append(c.Members, Member{ID: NodeID(i + 1)})
		}
		c.Voters = []NodeID{1}
		return c
	}
	cases := []struct {
		name  string
		spoil func(c *Configuration)
		want  string
	}{
		{"member 0", func(c *Configuration) { c.Members[0].ID = 0 }, "the members' ids are not in increasing order"},
		{"member twice", func(c *Configuration) { c.Members[1].ID = 1 }, "the members' ids are not in increasing order"},
		{"members fall", func(c *Configuration) { c.Members[2].ID = 1 }, "the members' ids are not in increasing order"},
		{"no voters", func(c *Configuration) { c.Voters = nil }, "the list of voters is empty"},
		{"nothing at all", func(c *Configuration) { *c = Configuration{} }, "the list of voters is empty"},
		{"voter 0", func(c *Configuration) { c.Voters[0] = 0 }, "the voters are not in increasing order"},
		{"voter twice", func(c *Configuration) { c.Voters = []NodeID{1, 1} }, "the voters are not in increasing order"},
		{"strange voter", func(c *Configuration) { c.Voters = []NodeID{1, 4} }, "a voter or learner is not among the members"},
		{"outgoing fall", func(c *Configuration) { c.Outgoing = []NodeID{2, 1} }, "the outgoing voters are not in increasing order"},
		{"strange outgoing", func(c *Configuration) { c.Outgoing = []NodeID{301} }, "a voter or learner is not among the members"},
		{"learners fall", func(c *Configuration) { c.Learners = []NodeID{300, 2} }, "the learners are not in increasing order"},
		{"strange learner", func(c *Configuration) { c.Learners = []NodeID{3} }, "a voter or learner is not among the members"},
		{"learner votes", func(c *Configuration) { c.Learners = []NodeID{2, 300} }, "a learner is also a voter"},
		{"65 members", func(c *Configuration) { *c = many(65) }, "the number of members is larger than its limit"},
		{"long name", func(c *Configuration) { c.Members[1].Name = strings.Repeat("n", 1025) }, "a member's name is larger than its limit"},
	}
	for _, c := range cases {
		x := sampleConfiguration()
		c.spoil(&x)
		err := DecodeConfiguration(AppendConfiguration(nil, &x), &x)
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "malformed configuration: "+c.want) {
			t.Errorf("%s: got %v; want %s", c.name, err, c.want)
		}
	}
	full := many(64)
	full.Members[0].Name = strings.Repeat("n", 1024)
	if err := DecodeConfiguration(AppendConfiguration(nil, &full), new(Configuration)); err != nil {
		t.Errorf("at the limits: %v", err)
	}
}

func TestDecodeMessage_KeepsNothingOfItsInput(t *testing.T) {
	// Goal: the transport may reuse its buffer after decoding. Method: overwrite it,
	// and append to the data of entries.
	m := appendOf16()
	b := AppendMessage(nil, &m)
	var got Message
	if err := DecodeMessage(b, &got); err != nil {
		t.Fatal(err)
	}
	clear(b)
	_ = append(got.Append.Entries[0].Data, "spill"...)
	if !reflect.DeepEqual(got, m) {
		t.Error("the message changed with the buffer it was decoded from")
	}
}

func TestDecodeWrite_EntriesAreSeparate(t *testing.T) {
	// Goal: data that are parts of the input do not overlap. Method: append to one, and
	// check its neighbour.
	w := Write{Seq: 1, Entries: []Entry{
		{Index: 1, Term: 1, Kind: EntryCommand, Data: []byte("one")},
		{Index: 2, Term: 1, Kind: EntryCommand, Data: []byte("two")},
	}}
	var got Write
	if err := DecodeWrite(AppendWrite(nil, &w), &got); err != nil {
		t.Fatal(err)
	}
	_ = append(got.Entries[0].Data, "spill"...)
	if !reflect.DeepEqual(got, w) {
		t.Error("appending to one entry's data changed the next")
	}
}

func TestAppend_OnlyKindsBodyTravels(t *testing.T) {
	// Goal: only the body that Kind determines is encoded. Method: encode a message
	// with a second body.
	m := Message{Kind: KindTimeoutNow, Term: 3}
	m.Greet.ClientAddr = "elsewhere"
	var got Message
	if err := DecodeMessage(AppendMessage([]byte("frame"), &m)[5:], &got); err != nil {
		t.Fatal(err)
	}
	if want := (Message{Kind: KindTimeoutNow, Term: 3}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v; want %+v", got, want)
	}
}

func TestEntries_EmptyDataComeBackAsNil(t *testing.T) {
	// Goal: empty data are decoded as nil, as the comments say.
	w := Write{Seq: 1, Entries: []Entry{{Index: 1, Term: 1, Kind: EntryCommand, Data: []byte{}}}}
	var got Write
	if err := DecodeWrite(AppendWrite(nil, &w), &got); err != nil || got.Entries[0].Data != nil {
		t.Errorf("got %+v, %v; want nil data", got, err)
	}
}

func TestBase_WithoutConfigurationComesBack(t *testing.T) {
	// Goal: a base without a configuration remains one, and the zero base can be
	// encoded, too. Method: encode and decode both.
	for _, x := range []Base{{}, {Index: 5, Term: 2}} {
		w := Write{Seq: 1, Snapshot: &x}
		var got Write
		if err := DecodeWrite(AppendWrite(nil, &w), &got); err != nil || !reflect.DeepEqual(got, w) {
			t.Errorf("got %+v, %v; want %+v", got, err, w)
		}
	}
}

func TestEncodedSize_IsWhatAnEntryAdds(t *testing.T) {
	// Goal: EncodedSize is the size of an encoded entry. Method: compare the lengths of
	// two encodings, with and without one more entry.
	rapid.Check(t, func(t *rapid.T) {
		w := Write{Entries: append([]Entry{{Index: 1, Kind: EntryNoop}}, genEntries(t, 2)...)}
		all := len(AppendWrite(nil, &w))
		last := w.Entries[len(w.Entries)-1]
		w.Entries = w.Entries[:len(w.Entries)-1]
		less := len(AppendWrite(nil, &w))
		if got := EncodedSize(&last); got != all-less {
			t.Fatalf("EncodedSize is %d, but the entry adds %d bytes", got, all-less)
		}
	})
}

func TestMessage_RoundTrip(t *testing.T) {
	// Goal: every message is decoded to what was encoded. Method: encode random
	// messages, decode and compare them, and encode them again to the same bytes.
	rapid.Check(t, func(t *rapid.T) {
		for kind := MessageKind(1); kind < messageKindsBound; kind++ {
			m := genMessage(t, kind)
			b := AppendMessage(nil, &m)
			got := Message{Append: Append{Entries: []Entry{{}}}} // must be reset
			if err := DecodeMessage(b, &got); err != nil {
				t.Fatalf("%+v: %v", m, err)
			}
			if !reflect.DeepEqual(got, m) {
				t.Fatalf("got %+v\nwant %+v", got, m)
			}
			if !bytes.Equal(AppendMessage(nil, &got), b) {
				t.Fatal("encoded again, it has other bytes")
			}
		}
	})
}

func TestWrite_RoundTrip(t *testing.T) {
	// Goal and method as for messages.
	rapid.Check(t, func(t *rapid.T) {
		w := genWrite(t)
		b := AppendWrite(nil, &w)
		got := Write{Cut: &Base{}} // must be reset
		if err := DecodeWrite(b, &got); err != nil {
			t.Fatalf("%+v: %v", w, err)
		}
		if !reflect.DeepEqual(got, w) {
			t.Fatalf("got %+v\nwant %+v", got, w)
		}
		if !bytes.Equal(AppendWrite(nil, &got), b) {
			t.Fatal("encoded again, it has other bytes")
		}
	})
}

func TestConfiguration_RoundTrip(t *testing.T) {
	// Goal and method as for messages.
	rapid.Check(t, func(t *rapid.T) {
		x := genConfiguration(t)
		b := AppendConfiguration(nil, &x)
		var got Configuration
		if err := DecodeConfiguration(b, &got); err != nil {
			t.Fatalf("%+v: %v", x, err)
		}
		if !reflect.DeepEqual(got, x) {
			t.Fatalf("got %+v\nwant %+v", got, x)
		}
		if !bytes.Equal(AppendConfiguration(nil, &got), b) {
			t.Fatal("encoded again, it has other bytes")
		}
	})
}

func TestConfiguration_WhatCheckAcceptsIsDecoded(t *testing.T) {
	// Goal: every configuration that Check accepts can be decoded, so no leader appends
	// one that its followers refuse. Method: random small ones, most of which are not
	// valid.
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.Uint64Range(0, 4)
		ids := func(label string) (list []NodeID) {
			for _, x := range rapid.SliceOfN(id, 0, 3).Draw(t, label) {
				list = append(list, NodeID(x))
			}
			return list
		}
		x := Configuration{Voters: ids("voters"), Outgoing: ids("outgoing"), Learners: ids("learners")}
		for _, id := range ids("members") {
			x.Members = append(x.Members, Member{ID: id})
		}
		if rapid.Bool().Draw(t, "all are members") {
			x.Members = []Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}
		}
		checked, decoded := x.Check(), DecodeConfiguration(AppendConfiguration(nil, &x), new(Configuration))
		if checked == nil && decoded != nil {
			t.Fatalf("%+v passes Check, but: %v", x, decoded)
		}
	})
}

// genID returns a random number of random size, so that varints of every length occur.
func genID(t *rapid.T, label string) uint64 {
	return rapid.Uint64().Draw(t, label) >> rapid.IntRange(0, 63).Draw(t, "shift")
}

func genCluster(t *rapid.T) (id ClusterID) {
	id[0], id[15] = rapid.Byte().Draw(t, "cluster"), rapid.Byte().Draw(t, "cluster")
	return id
}

func genMessage(t *rapid.T, kind MessageKind) Message {
	u := func() uint64 { return genID(t, "number") }
	yes := func() bool { return rapid.Bool().Draw(t, "bool") }
	sent := func() Time { return Time(rapid.Int64().Draw(t, "sent")) }
	reason := func() Reason { return Reason(rapid.Uint8Range(0, uint8(reasonsBound)-1).Draw(t, "reason")) }
	standing := func() Standing { return Standing(rapid.Uint8Range(0, uint8(Damaged)).Draw(t, "standing")) }
	dur := func() Duration { return Duration(rapid.Int64Range(0, int64(durationMax)).Draw(t, "duration")) }
	level := func() Level { return Level(rapid.Uint8Range(0, 254).Draw(t, "level")) }
	m := Message{
		Group: GroupID(u()),
		Kind:  kind,
		From:  NodeID(u()), To: NodeID(u()), Boot: Boot(u()), Term: Term(u()), Cluster: genCluster(t),
	}
	switch m.Kind {
	case KindRequestVote:
		m.RequestVote = RequestVote{u(), Index(u()), Term(u()), yes(), yes(), yes(), Index(u())}
	case KindVoteReply:
		m.VoteReply = VoteReply{u(), yes(), yes(), reason(), yes(), Index(u())}
	case KindAppend:
		prev := Index(u() >> 1) // leaves room for the entries' indexes
		m.Append = Append{u(), u(), sent(), prev, Term(u()), Index(u()), Index(u()), genEntries(t, prev+1)}
	case KindAppendReply:
		m.AppendReply = AppendReply{u(), u(), sent(), yes(), reason(), Index(u()), Index(u()), Term(u()), Index(u()), dur(), yes()}
	case KindHeartbeat:
		m.Heartbeat = Heartbeat{u(), u(), sent(), Index(u()), Index(u()), dur(), NodeID(u())}
	case KindHeartbeatReply:
		m.HeartbeatReply = HeartbeatReply{u(), u(), sent(), Index(u()), dur(), yes()}
	case KindReadIndex:
		m.ReadIndex = ReadIndex{ID: u()}
	case KindReadIndexReply:
		m.ReadIndexReply = ReadIndexReply{u(), Index(u()), reason(), ""}
	case KindPropose:
		m.Propose = Propose{u(), yes(), genEntries(t, 1)}
		for i := range m.Propose.Entries {
			m.Propose.Entries[i].Index = 0
		}
	case KindProposeReply:
		m.ProposeReply = ProposeReply{u(), reason(), NodeID(u())}
	case KindGreet:
		m.Greet = Greet{u(), Incarnation(u()), standing(), u(), Boot(u()), genName(t), genName(t), level(), dur(), dur(), dur(), Index(u())}
	case KindGreetReply:
		m.GreetReply = GreetReply{u(), Incarnation(u()), Incarnation(u()), standing(), yes(), nil, Incarnation(u()), yes(), yes(), yes(), Index(u()), Boot(u())}
		if yes() {
			members := genConfiguration(t)
			m.GreetReply.Members = &members
		}
	case KindInstallSnapshot:
		m.Install = InstallSnapshot{u(), u(), sent(), Index(u()), Term(u())}
	case KindSnapshotFetch:
		m.Fetch = &SnapshotFetch{Index(u()), Term(u()), u(), uint32(u())}
		if yes() {
			m.Annex = &SnapshotAnnex{u(), rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "request")}
		}
	case KindSnapshotChunk:
		m.Chunk = &SnapshotChunk{Index: Index(u()), Term: Term(u()), Offset: u(), Total: u(), Gone: yes(), Sum: uint32(u())}
		if data := rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "data"); len(data) > 0 {
			m.Chunk.Data = data
		}
	case KindProgress:
		m.Progress = &Progress{uint8(u()), Duration(u() >> 20), Duration(u() >> 20), yes(), Index(u()), Index(u()), yes(), u(), u(), yes(), []NodeID{NodeID(u())}, Term(u())}
	case KindValue, KindProbe:
		m.Value = &Value{ID: []byte{1}, Reply: u()%2 == 0, Data: []byte{2, 3}, Stuck: Index(u())}
	case KindRoom:
		size := func() int64 { return int64(u() >> 1) }
		m.Room = &Room{size(), size(), size(), size(), size(), size(), size(), size(), size(), Index(u()), u()%2 == 0, Index(u()), false}
	case KindDigest:
		m.Digest = &Digest{Index: Index(u()), Log: u(), State: u(), Capacity: int64(u() >> 1)}
		for range rapid.IntRange(0, 3).Draw(t, "differences") {
			m.Digest.Differences = append(m.Digest.Differences, Difference{NodeID(u()), Boot(u()), NodeID(u()), Index(u()), yes()})
		}
	}
	return m
}

// genEntries returns random entries from the index first on, or nil.
func genEntries(t *rapid.T, first Index) []Entry {
	var entries []Entry
	for i := range rapid.IntRange(0, 8).Draw(t, "entries") {
		x := Entry{
			Index: first + Index(i),
			Term:  Term(genID(t, "term")),
			Kind:  EntryKind(rapid.Uint8Range(1, 3).Draw(t, "kind")),
		}
		if data := rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "data"); len(data) > 0 {
			x.Data = data
		}
		entries = append(entries, x)
	}
	return entries
}

func genWrite(t *rapid.T) Write {
	w := Write{Seq: Seq(genID(t, "seq")), Commit: Index(genID(t, "commit"))}
	if rapid.Bool().Draw(t, "hard") {
		w.HardChanged = true
		w.Hard = HardState{Term(genID(t, "term")), NodeID(genID(t, "vote")), Standing(rapid.Uint8Range(0, uint8(standingsBound)-1).Draw(t, "standing")), genCluster(t)}
	}
	if rapid.Bool().Draw(t, "snapshot") {
		w.Snapshot = genBase(t)
	}
	if rapid.Bool().Draw(t, "cut") {
		w.Cut = genBase(t)
	}
	w.Entries = genEntries(t, 1+Index(genID(t, "first")>>1))
	return w
}

func genBase(t *rapid.T) *Base {
	x := &Base{Index: Index(genID(t, "index")), Term: Term(genID(t, "term"))}
	if rapid.Bool().Draw(t, "known") {
		x.Config = genConfiguration(t)
	}
	return x
}

func genName(t *rapid.T) string {
	return string(rapid.SliceOfN(rapid.Byte(), 0, 30).Draw(t, "name"))
}

// genConfiguration returns a random valid configuration.
func genConfiguration(t *rapid.T) Configuration {
	c := Configuration{AutoLeave: rapid.Bool().Draw(t, "auto leave")}
	n := rapid.IntRange(1, 9).Draw(t, "members")
	var id NodeID
	for i := range n {
		id += 1 + NodeID(genID(t, "gap")>>5) // nine of these do not overflow
		c.Members = append(c.Members, Member{id, Incarnation(genID(t, "incarnation")), genName(t), genName(t), genName(t),
			rapid.Uint8().Draw(t, "priority"), Level(rapid.Uint8().Draw(t, "level")), rapid.Bool().Draw(t, "promote")})
		role := rapid.IntRange(0, 3).Draw(t, "role")
		if i == 0 || role == 1 {
			c.Voters = append(c.Voters, id)
		} else if role == 2 {
			c.Learners = append(c.Learners, id)
		}
		if rapid.Bool().Draw(t, "outgoing") {
			c.Outgoing = append(c.Outgoing, id)
		}
	}
	return c
}

// appendOf16 returns a typical message under load: 16 entries of 256 bytes.
func appendOf16() Message {
	m := Message{Group: 1, Kind: KindAppend, From: 1, To: 2, Boot: 3, Term: 4}
	m.Append = Append{Session: 1, Round: 1e6, Sent: 1e15, PrevIndex: 1e6, PrevTerm: 4, Commit: 1e6}
	for i := range 16 {
		m.Append.Entries = append(m.Append.Entries, Entry{
			Index: 1e6 + 1 + Index(i), Term: 4, Kind: EntryCommand,
			Data: bytes.Repeat([]byte{byte(i + 1)}, 256),
		})
	}
	return m
}

func heartbeat() Message {
	m := Message{Group: 1, Kind: KindHeartbeat, From: 1, To: 2, Boot: 3, Term: 4}
	m.Heartbeat = Heartbeat{Session: 1, Round: 1e6, Sent: 1e15, Commit: 1e6, Cut: 1e5}
	return m
}

func TestMessage_AllocationBudget(t *testing.T) {
	// Goal: the number of allocations for a message does not grow. Method: count them
	// with reused buffers and messages.
	cases := []struct {
		name           string
		m              Message
		encode, decode float64
	}{
		{"heartbeat", heartbeat(), 0, 0},
		{"append 16×256", appendOf16(), 0, 17}, // the entries, and the data of each, which the state machine may keep
	}
	for _, c := range cases {
		b := AppendMessage(nil, &c.m)
		if n := testing.AllocsPerRun(100, func() { b = AppendMessage(b[:0], &c.m) }); n > c.encode {
			t.Errorf("%s: %v allocations to encode; want %v", c.name, n, c.encode)
		}
		var got Message
		if n := testing.AllocsPerRun(100, func() {
			if err := DecodeMessage(b, &got); err != nil {
				t.Error(err)
			}
		}); n > c.decode {
			t.Errorf("%s: %v allocations to decode; want %v", c.name, n, c.decode)
		}
	}
}

func BenchmarkAppendMessage(b *testing.B) {
	for _, c := range []struct {
		name string
		m    Message
	}{{"heartbeat", heartbeat()}, {"append16x256", appendOf16()}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			dst := AppendMessage(nil, &c.m)
			b.SetBytes(int64(len(dst)))
			for b.Loop() {
				dst = AppendMessage(dst[:0], &c.m)
			}
		})
	}
}

func BenchmarkDecodeMessage(b *testing.B) {
	for _, c := range []struct {
		name string
		m    Message
	}{{"heartbeat", heartbeat()}, {"append16x256", appendOf16()}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			src := AppendMessage(nil, &c.m)
			b.SetBytes(int64(len(src)))
			var m Message
			for b.Loop() {
				if err := DecodeMessage(src, &m); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkWrite(b *testing.B) {
	w := Write{Seq: 9, Entries: appendOf16().Append.Entries}
	src := AppendWrite(nil, &w)
	b.Run("append16x256", func(b *testing.B) {
		b.ReportAllocs()
		b.SetBytes(int64(len(src)))
		dst := bytes.Clone(src)
		for b.Loop() {
			dst = AppendWrite(dst[:0], &w)
		}
	})
	b.Run("decode16x256", func(b *testing.B) {
		b.ReportAllocs()
		b.SetBytes(int64(len(src)))
		var got Write
		for b.Loop() {
			if err := DecodeWrite(src, &got); err != nil {
				b.Fatal(err)
			}
		}
	})
}
