package voterlist

// ContactEvery is how often a member has its leader confirm a read, at least.
const ContactEvery Millis = 2000

// A Contact tells a member who has removed it, which the log does not record. These rules remove only learners that
// have long been silent. So if the leader has heard the member all along, an operator has done it.
type Contact struct {
	first, last Millis // of the reads that have followed each other closely
	voted       bool
}

// Confirmed records a read that has begun at a time, and after which the member was still in the configuration.
func (c *Contact) Confirmed(began Millis, votes bool) {
	if c.last == 0 || began-c.last >= SilentAfter {
		c.first = began
	}
	c.last, c.voted = began, votes
}

// ByOperator reports whether a removal that the member learns of now is an operator's.
//
// A member that an operator has removed must stay out, and one that the others have dropped for its silence must
// rejoin. For example, a voter whose read was confirmed a second ago was not silent, so an operator has removed it.
// A learner that has returned 2 s ago from a long absence cannot tell, since its drop may have been under way. It
// rejoins, unless it has been in contact for as long as a drop takes.
func (c *Contact) ByOperator(now Millis) bool {
	inContact := c.last != 0 && now-c.last < SilentAfter
	cannotBeDropped := c.voted || c.last-c.first >= DropAfter
	return inContact && cannotBeDropped
}
