package election

// Freshness decides whether a view of a queue or key is current. A view is current if it contains
// every change that the cluster had committed one TTL ago.
//
// A watch cannot show that, since it is as silent without a majority as it is without changes. The
// evidence is a linearizable read: either of the view itself, or a probe of the cluster's revision
// that the watch then reaches. It counts from the sending of the request, so a late answer proves
// little. A request that fails or is refused is not recorded.
//
// A Freshness with only its TTL set is that of a view that has not been read.
type Freshness struct {
	TTL Time

	revision int64 // up to which the view has all changes; 0 until it is read
	until    Time  // when the view ceases to be current
	awaited  probe // the oldest probe that the view has not reached; zero if there is none
}

// probe is the cluster's revision at some time after sent.
type probe struct {
	sent     Time
	revision int64
}

// Remedy is what a view needs after a probe.
type Remedy uint8

const (
	// NoRemedy means that the view has reached the probe, or is still being read.
	NoRemedy Remedy = iota
	// AskProgress means that the watch must be asked which revision it has reached.
	AskProgress
	// ReadAgain means that the watch has not even reached the previous probe, and must be replaced.
	ReadAgain
)

// ProbeEvery returns the time between probes. The rest of the TTL is left for an election in Raft.
func ProbeEvery(ttl Time) Time { return ttl / 4 }

// Read records that the view was replaced by the answer to a linearizable read.
func (f *Freshness) Read(sent Time, revision int64) {
	f.revision, f.awaited = revision, probe{}
	f.confirm(sent)
}

// Reached records that the watch has delivered all changes up to a revision.
func (f *Freshness) Reached(revision int64) {
	f.revision = max(f.revision, revision)
	if f.awaited.revision != 0 && f.awaited.revision <= f.revision {
		f.confirm(f.awaited.sent)
		f.awaited = probe{}
	}
}

// Probed records the revision in the answer to a linearizable read of any key.
func (f *Freshness) Probed(sent Time, revision int64) Remedy {
	switch {
	case f.revision == 0:
		return NoRemedy
	case revision <= f.revision:
		f.confirm(sent)
		return NoRemedy
	case f.awaited.revision != 0:
		return ReadAgain
	}
	f.awaited = probe{sent, revision}
	return AskProgress
}

func (f *Freshness) confirm(sent Time) { f.until = max(f.until, sent+f.TTL) }

// Current reports whether the view may be shown as current.
func (f *Freshness) Current(now Time) bool { return f.revision != 0 && now < f.until }

// Until returns when a current view ceases to be so, unless there is further evidence.
func (f *Freshness) Until() Time { return f.until }
