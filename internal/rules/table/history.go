package table

// A Header comes with each answer of the database.
//
// An era is the writes that one place has taken. It is named by its first revision, and records what it has inherited.
// The present revision cannot show a loss, since the next write lifts it to the date.
type Header struct {
	Place string // the server and the table's file; it changes with a restart, a fail-over, a restore and TRUNCATE
	Date  Micros

	Revision  int64 // of the latest write; these four are 0 in an empty table
	Era       int64 // of that write
	Parent    int64 // the era before
	Inherited int64 // the last revision of that one
}

// RevisionMargin covers the last revisions of a lost server, which nobody may have seen.
const RevisionMargin = 1_000_000

// A Loss says why a client takes commits for lost. It is empty if there is no such reason.
type Loss string

// The reasons.
const (
	WentBack   Loss = "its revision has gone back"
	LacksWrite Loss = "a new server or table lacks a write that this candidate has seen"
	MissedEra  Loss = "the server or table has changed twice between two answers"
)

// A History notices when the table lacks commits that the client has seen. The client must then give up its lease,
// since a lost removal brings back a key that nobody deletes. It must also wait out a master whose key is lost.
type History struct {
	ttl     Time
	last    Header
	heard   Time
	highest int64
	leased  bool
}

// NewHistory returns the history of a steward. revision is the highest that an earlier steward of its application has
// seen, or 0.
func NewHistory(ttl Time, revision int64) *History {
	return &History{ttl: ttl, last: Header{Revision: revision}, highest: revision, leased: revision != 0}
}

// Leased records that the client has got a lease. Until then, it counts as a new process after a long silence.
func (h *History) Leased() { h.leased = true }

// Highest returns the revision that the client's next write must exceed, so that tokens rise even if the date does not.
func (h *History) Highest() int64 { return h.highest }

// Saw records an answer. The answers must come in the order of their transactions.
func (h *History) Saw(now Time, next Header) Loss {
	loss := h.judge(now, next)
	if loss != "" {
		h.highest += RevisionMargin
	}
	h.last, h.heard, h.highest = next, now, max(h.highest, next.Revision)
	return loss
}

func (h *History) judge(now Time, next Header) Loss {
	last, recent := h.last, now < h.heard+2*h.ttl
	switch {
	case !recent && !h.leased:
	case next.Revision < last.Revision:
		return WentBack
	case next.Era == last.Era, last.Era == 0 && next.Era <= last.Revision:
	case next.Inherited < last.Revision:
		return LacksWrite
	case next.Parent != last.Era && last.Era != 0 && recent: // after a long silence, the lease has lapsed anyway
		return MissedEra
	}
	return ""
}
