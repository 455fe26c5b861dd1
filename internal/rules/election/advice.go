package election

// Advice explains why a job had to end, to a user whose process is killed since it did not.
type Advice struct {
	Cause  string // follows "after"; it is so short that the history can quote it
	Remedy string
}

const endWhenTold = "end the job when it is told to"

var advice = map[Reason]Advice{
	Lapsed: {
		"its lease could not be renewed",
		endWhenTold + ", and begin a longer step only if it fits into the time that remains of the term; " +
			"or raise the grace and the TTL",
	},
	Silent:  {"it or its steward was paused", "raise the TTL above twice the longest pause; in a debugger, use local mode"},
	Yielded: {"its yield grace had run out", endWhenTold + ", or raise the yield grace"},
	Unfit:   {"its health check had failed", endWhenTold + ", unless it hangs"},
	Deleted: {"its key was deleted", endWhenTold},
	Closed:  {"its steward was closed", "give the closing enough time for the job, or exit when it gives up"},
	Gone:    {"its steward had ended", endWhenTold + ", and find out why the steward has ended"},
}

// Gone is the reason for which a package ends the terms of a steward that has ended. No line has it.
const Gone Reason = "gone"

// Advice returns the advice for a term that has ended for this reason.
func (why Reason) Advice() Advice {
	if a, known := advice[why]; known {
		return a
	}
	return Advice{"it was told to end", endWhenTold + "; in a debugger, use local mode"}
}
