package rejoin

const (
	// restartMax is how long a voter that stops waits for another one that has stopped just before it.
	// A deploy may have started that one's next process, which has not opened its port yet.
	restartMax Millis = 2000
	// justBefore is the longest silence of such a voter.
	justBefore Millis = 10_000
	// ReturnMax is how long it waits for one that is on its way back.
	ReturnMax Millis = 15_000
)

// An Other is another voter, as one that stops sees it.
type Other struct {
	Present   bool   // it answers as that voter
	Returning bool   // it is not Present, but a server of its name answers or catches up
	Mute      bool   // its port neither answers nor refuses, as while a process there loads its log
	Silence   Millis // as the leader tells
}

// A Leaver is a voter that is about to stop.
type Leaver struct {
	limit Millis
}

// Waits reports whether the voter is to go on for now. Without it and an absent voter, the others would have no
// majority. If both then came back without their directories, no majority could take either in.
func (l *Leaver) Waits(waited Millis, others []Other) bool {
	present, majority := 0, (len(others)+1)/2+1
	for _, o := range others {
		switch {
		case o.Present:
			present++
		case o.Returning:
			l.limit = ReturnMax
		case o.Silence > justBefore:
		case o.Mute: // that process closes its port once more, when it finds its directory outdated
			l.limit = max(l.limit, min(waited+restartMax, justBefore))
		default:
			l.limit = max(l.limit, restartMax)
		}
	}
	return present == majority-1 && present < len(others) && waited < l.limit
}
