package election

// The steward of a command takes part in one election, and sees no other. Such stewards spread over
// machines by means of a board, which is a group whose members are tickets. A ticket names a machine and an election.
//
// The oldest ticket for an election is its holder's, and counts as load. A later one is a claim. Only the oldest
// claim on the board may ask to preempt, so the stewards of a machine that returns do not all take a term at once.

// Ticket returns the value of a ticket.
func Ticket(machine, election string) string {
	line := AppendLine(nil, machine, election)
	return string(line[:len(line)-1])
}

// tickets is what a board says.
type tickets struct {
	load    map[string]int       // by machine
	holders map[string]Candidate // by election, with the machine as the value
	turn    int64                // the lease of the oldest claim
}

func readBoard(board []Candidate) tickets {
	t := tickets{load: map[string]int{}, holders: map[string]Candidate{}}
	for _, c := range board {
		words, err := Words([]byte(c.Value))
		if err != nil || len(words) < 2 {
			continue
		}
		if _, held := t.holders[words[1]]; !held {
			c.Value = words[0]
			t.holders[words[1]] = c
			t.load[c.Value]++
		} else if t.turn == 0 {
			t.turn = c.Lease
		}
	}
	return t
}

// needsTicket asks to preempt if it is this steward's turn, and reports whether it must be on the board.
func (s *Steward) needsTicket(now Time, e *entry) bool {
	t := readBoard(s.board.queue)
	holder, held := t.holders[e.name]
	if e.leads() || (holder.Lease == s.lease.id && e.key.place == 1 && e.waits() && e.queue[0].Token == s.claim.from) {
		return true // it is the master, or the master has given way and its command is ending
	}
	if s.pursueClaim(now) {
		return true
	}
	uneven := held && e.key.ground == byLoad && t.load[holder.Value] >= t.load[s.cfg.Machine]+2
	if !uneven && e.waits() && e.key.ground == byLoad {
		e.key.pause, e.key.next = 0, 0
	}
	if !s.lasting(now, uneven) || !e.waits() || !s.due(now, e.key.next) {
		return false
	}
	if t.turn == s.lease.id {
		s.beginClaim(now, e)
		s.pursueClaim(now)
	}
	return true
}

// stepBoard puts the ticket on the board, or takes it off.
func (s *Steward) stepBoard(now Time, away Reason) {
	s.board.role = absent
	if e := s.byName[s.boardFor]; away == "" && e != nil && e.role == candidate && s.needsTicket(now, e) {
		s.board.role = ticket
	}
}
