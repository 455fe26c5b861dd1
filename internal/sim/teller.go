package sim

import (
	"strings"

	"veche/raft"
	"veche/raft/explain"
)

// teller turns records of a trace into lines for a reader: which server did what, when and
// why. If several servers do the same at about the same time, they share one line.
type teller struct {
	world *World
	emit  func(Told)
	lines []told
	mute  bool                   // nothing is printed for now
	deaf  bool                   // no fault is printed, since the command is
	said  map[string]nodeSet     // the servers of each line since the last command, to print it once
	asked func(id uint64) string // returns the text for the result of a client's request
}

// told is a line to which more servers may be added.
type told struct {
	at   raft.Time
	who  nodeSet
	text string // the whole line if who is empty
}

const (
	// togetherMax is how long a line stays open for others that do the same.
	togetherMax = 40 * raft.Millisecond
	// openMax is how many lines stay open.
	openMax = 8
)

// see receives each record of the world.
func (t *teller) see(r *Record) {
	if !weather || t.mute { // the page has its own texts
		return
	}
	switch r.Kind {
	case RecordEvent:
		t.event(int(r.Node)-1, r.Event)
	case RecordFault, RecordNote:
		if !t.deaf || r.Kind == RecordNote {
			t.fault(r.Note)
		}
	case RecordAnswer:
		if t.asked != nil {
			t.say(t.world.now, t.asked(r.B))
		}
	case RecordLost:
		if strings.HasPrefix(r.Note, "the story") {
			t.add(int(r.Node)-1, "sends "+messageName(r.Message)+", but "+r.Note)
		}
	}
}

// event prints an event of a core, unless it is of no interest to a reader.
func (t *teller) event(i int, e raft.Event) {
	switch {
	case e.Kind == raft.EventConfigAppended:
		t.config(i)
	case silent[e.Kind]:
	case e.Kind == raft.EventBecameFollower && t.world.witness.leads[i] == 0:
		// Its new leader, or its vote, has a line of its own.
	case e.Kind == raft.EventRefusedDisk:
		e.Peer = 0 // one line for all servers that refuse it
		t.add(i, "is REFUSED: "+e.Reason.String())
	default:
		t.add(i, explain.Event(&e, Server))
	}
}

// config prints a new configuration if its members differ from those of the last.
func (t *teller) config(i int) {
	before := describeConfig(t.world.witness.mem[i].config().config)
	for _, c := range t.world.witness.coming {
		if now := describeConfig(c); now != before {
			t.add(i, "goes by the voters "+now)
			before = now
		}
	}
}

// silent events are covered by another line, or of no interest to a reader.
var silent = map[raft.EventKind]bool{
	raft.EventVoteReceived: true, raft.EventConfigAppended: true, raft.EventConfigCommitted: true,
	raft.EventMessageIgnored: true, raft.EventPeerLost: true, raft.EventPeerBack: true,
	raft.EventSnapshotRecorded: true, raft.EventStarted: true, raft.EventPreVoteReceived: true,
}

// fault splits "S1 is killed", so that equal faults share a line.
func (t *teller) fault(note string) {
	who, what, found := strings.Cut(note, " ")
	for i := range t.world.nodes {
		if found && who == name(i) {
			t.add(i, what)
			return
		}
	}
	t.say(t.world.now, note)
}

// add adds a server to a line.
func (t *teller) add(i int, text string) {
	now := t.world.now
	if t.said[text].has(i) {
		return
	}
	if t.said == nil {
		t.said = map[string]nodeSet{}
	}
	t.said[text] |= 1 << i
	for k := len(t.lines) - 1; k >= 0; k-- {
		l := &t.lines[k]
		if l.text == text && l.who != 0 && now-l.at <= raft.Time(togetherMax) {
			l.who |= 1 << i
			return
		}
	}
	t.push(told{now, 1 << i, text})
}

// say adds a line without a server.
func (t *teller) say(at raft.Time, text string) { t.push(told{at, 0, text}) }

// raw adds a line without a time.
func (t *teller) raw(at raft.Time, text string) {
	t.flush()
	t.emit(Told{At: at, Text: text})
}

func (t *teller) push(l told) {
	if !weather {
		return
	}
	t.lines = append(t.lines, l)
	for len(t.lines) > openMax || len(t.lines) > 0 && t.world.now-t.lines[0].at > raft.Time(togetherMax) {
		t.first()
	}
}

// flush prints all open lines at the end of a command.
func (t *teller) flush() {
	if !weather {
		return
	}
	clear(t.said)
	for len(t.lines) > 0 {
		t.first()
	}
}

func (t *teller) first() {
	l := t.lines[0]
	t.lines = append(t.lines[:0], t.lines[1:]...)
	text := pad(Millis(l.at), 11) + "  "
	if l.who != 0 {
		text += t.world.names(l.who) + "  "
	}
	if l.who&(l.who-1) != 0 {
		l.text = plural(l.text)
	}
	t.emit(Told{At: l.at, Text: text + l.text})
}

// plural turns "votes for its friend" into "vote for their friend".
func plural(s string) string {
	verb, rest, _ := strings.Cut(s, " ")
	if many, ok := plurals[verb]; ok {
		verb = many
	}
	return strings.TrimSpace(theirs.Replace(verb + " " + rest))
}

// theirs turns the words about one server into those about several.
var theirs = strings.NewReplacer(" its ", " their ", "closed its ", "closed its ", " for it:", " for them:", ": it heard ", ": they heard ",
	": it saw ", ": they saw ", " as itself", " as themselves", " a follower ", " followers ")

var plurals = map[string]string{
	"appends": "append", "asks": "ask", "cannot": "cannot", "commits": "commit", "deletes": "delete", "ends": "end", "follows": "follow",
	"gets": "get", "goes": "go", "has": "have", "hears": "hear", "is": "are", "knows": "know", "loads": "load", "loses": "lose",
	"offers": "offer", "records": "record", "refuses": "refuse", "removes": "remove", "sees": "see", "sends": "send", "stands": "stand",
	"starts": "start", "stops": "stop", "tells": "tell", "uses": "use", "votes": "vote",
}
