package raft

import "slices"

// leaderContact is a message that a server has received from a leader.
type leaderContact struct {
	ever bool // there was one, and this server has not been a leader since
	from NodeID
	boot Boot // of the process that sent it
	term Term
	at   Time
}

// electionTimer determines when a follower or candidate starts an election (§5.2).
type electionTimer struct {
	timeout   Duration // chosen at random
	deadline  Time     // when it elapses
	postponed bool     // deadline was already postponed once; see electionTimeout
	seekAt    Time     // see seekMembers; 0 if the timer ends soon enough
}

// campaign is the latest pre-vote or election of a server.
type campaign struct {
	id      uint64 // identifies its requests for votes
	reason  Reason
	ballots []ballot
}

// ballot is a member's answer in the current campaign.
type ballot struct {
	id          NodeID
	granted     bool
	damaged     bool   // the member's disk is damaged: the vote counts only if every member grants
	newerConfig bool   // the member's log has a later configuration than this server's
	reason      Reason // of a refusal; for Status only
}

// resetTimer restarts the election timer with a new random timeout (§5.2).
func (c *Core) resetTimer() {
	var timeout Duration
	if c.cfg.Draw != nil {
		timeout = c.cfg.Draw(c.electionMin(), c.electionMax())
	} else {
		timeout = c.rng.between(c.electionMin(), c.electionMax())
	}
	c.timer = electionTimer{timeout: timeout, deadline: c.now + Time(timeout)}
	if c.delays.timeout != 0 {
		c.timer.seekAt = c.now + Time(c.cfg.ElectionMax)
	}
}

// electionTimeout starts an election, beginning with a pre-vote, unless this server is
// not allowed to be a candidate (§5.2).
//
// The timeout is measured from the moment at which the vote that this server gave, to
// itself or to another, is durable. A disk may need longer for that than the longest
// timeout; no election would ever finish if the next one began meanwhile.
func (c *Core) electionTimeout() {
	if c.hard.Vote != 0 && !c.ownVoteIsDurable() {
		c.timer.deadline = c.now + Time(c.cfg.Heartbeat)
		return
	}
	if c.keepsPromise() { // it is from a longer timeout; the timer's random part follows it
		c.timer.deadline = c.promised.until + Time(max(0, c.timer.timeout-c.electionMin()))
		c.timer.seekAt = c.now
		return
	}
	if late := c.now - c.timer.deadline; late > Time(c.cfg.Heartbeat)/2 && !c.timer.postponed {
		// This process, and perhaps the whole machine, was suspended when the timeout
		// elapsed. The leader's messages may be unread, or arrive in a moment.
		c.timer.deadline, c.timer.postponed = c.now+Time(c.cfg.Heartbeat), true
		return
	}
	why := ReasonTimeout
	switch {
	case c.fastPhase():
		why = ReasonConnClosed
	case c.role == Candidate:
		why = ReasonSplit
	}
	c.resetTimer()
	if !c.mayCampaign() || c.awaitsBase() || c.damagedAlone() {
		c.setLeader(0) // it has not sent anything for an election timeout
		return
	}
	if c.abstains() {
		c.setLeader(0)
		return
	}
	c.startPreVote(why)
}

// mayCampaign reports whether this server may be a candidate. It must be a voter whose
// disk still holds its promises. If voters' disks are damaged, so that all members are
// asked for their votes, every member may be one: a learner may have the most complete
// log that is left.
func (c *Core) mayCampaign() bool {
	return (c.hard.Standing == Admitted || c.hard.Standing == Damaged) && c.hard.Term < termMax &&
		(c.mayBeVoter() || c.askAll && c.config().has(c.cfg.Self))
}

// damagedAlone reports whether this server's log is damaged and names no other member. The lost
// entries may have added members that still serve, and no vote would show it.
func (c *Core) damagedAlone() bool {
	return c.hard.Standing == Damaged && len(c.config().Members) == 1
}

// mayBeVoter reports whether this server is a voter in a configuration that may be in
// force on some server: in the latest one that it knows to be committed, or in a later
// one of its log.
//
// A server must campaign even if the latest configuration in its log removes it.
// Perhaps no other log has that entry. Then the others may need this server's vote to
// elect a leader, which it refuses because their logs are shorter; so it must become
// leader itself and complete the change (thesis §4.2.2). The configurations in between
// count, too, because after a restart a server may know a lower commit index than
// before.
func (c *Core) mayBeVoter() bool {
	for k := len(c.configs) - 1; k >= 0; k-- {
		if c.configs[k].Config.votes(c.cfg.Self) {
			return true
		}
		if c.configs[k].Index <= c.commit {
			break
		}
	}
	return false
}

// startPreVote asks the voters whether they would vote for this server in the next term
// (thesis §9.6). It changes no term and no vote, so a server that cannot win does not
// disrupt the cluster.
func (c *Core) startPreVote(why Reason) {
	c.setLeader(0)
	c.role = PreCandidate
	c.campaign.reason = why
	c.event(EventBecamePreCandidate, 0, 0, why)
	c.requestVotes(true, false)
	c.countVotes()
}

// startElection increments the current term, votes for itself and asks for votes
// (§5.2).
func (c *Core) startElection(why Reason) {
	c.setVote(c.hard.Term+1, c.cfg.Self)
	c.setLeader(0)
	c.role = Candidate
	c.elections++
	c.campaign.reason = why
	c.resetTimer()
	c.noteVoteOpen()
	if c.fastPhase() && c.heir != c.cfg.Self {
		// All servers that saw the leader's connections close start elections within
		// milliseconds, so a split vote is repeated as quickly. The pause doubles each
		// time, in case messages take longer than that.
		c.timer.deadline = c.now + Time(c.rng.between(2*FastSpread, 4*FastSpread))<<c.fastTries
		c.fastTries = min(c.fastTries+1, fastTriesMax)
	}
	c.event(EventBecameCandidate, 0, 0, why)
	c.requestVotes(false, why == ReasonTransferAsked)
	c.countVotes()
}

// noteVoteOpen records that the candidate that was just given a vote may still win: for
// the minimum election timeout, or until the next attempt if elections follow each
// other quickly because the leader's process ended. Until then this server refuses pre-votes,
// or it would help the next candidate to depose the one that it has just elected.
func (c *Core) noteVoteOpen() {
	c.voteOpenUntil = c.now + Time(c.waitMin())
	if c.fastPhase() {
		c.voteOpenUntil = c.now + Time(2*FastSpread)
	}
}

// requestVotes sends RequestVote to all other voters, and to learners, too, if the disk
// of a voter is known to be damaged.
func (c *Core) requestVotes(pre, byTransfer bool) {
	c.campaign.id++
	c.delays.asked[c.campaign.id%askedMax] = c.eager
	c.campaign.ballots = c.campaign.ballots[:0]
	c.askAll = c.askAll || c.hard.Standing == Damaged
	for k := range c.config().Members {
		id := c.config().Members[k].ID
		if id == c.cfg.Self || !c.config().votes(id) && !c.askAll {
			continue
		}
		c.send(Message{Kind: KindRequestVote, To: id, RequestVote: RequestVote{
			Campaign: c.campaign.id, LastIndex: c.log.last(), LastTerm: c.log.lastTerm(),
			Pre: pre, Transfer: byTransfer, All: c.askAll, Member: c.memberIndex()}})
	}
}

// checkCandidateTerm handles the term of a RequestVote, and reports whether the vote is
// to be decided. If a leader is alive, the request is refused and does not change the
// current term (thesis §4.2.3): a server that was partitioned cannot depose a leader
// that the others still hear from.
func (c *Core) checkCandidateTerm(m *Message) bool {
	if m.Term > c.hard.Term {
		if c.wasRemoved(m.From, m.RequestVote.Member) {
			c.refuseVote(m, ReasonRemoved)
			return false
		}
		if !m.RequestVote.Transfer && c.leaderAlive() {
			c.refuseVote(m, ReasonLeaderAlive)
			return false
		}
		c.becomeFollower(m.Term, 0, ReasonHigherTerm)
	}
	return true
}

// wasRemoved reports whether a committed configuration has removed a server. Such a
// server cannot win, so its requests are refused, and the reply says why. A
// configuration that was only received when this server joined does not count: it is in
// no log.
//
// Removed lists only the latest removals. Earlier ones follow from member, the index of
// a committed configuration that had the server: if that is older than this server's
// and the server is not a member now, it was removed, because ids are never reused.
func (c *Core) wasRemoved(id NodeID, member Index) bool {
	at := c.committedConfig()
	return at.Index > 0 && (slices.Contains(at.Config.Removed, id) ||
		member > 0 && member < at.Index && !at.Config.has(id))
}

// memberIndex returns the index of the latest committed configuration if this server is
// a member in it, and 0 otherwise.
func (c *Core) memberIndex() Index {
	if at := c.committedConfig(); at.Config.has(c.cfg.Self) {
		return at.Index
	}
	return 0
}

// leaderAlive reports whether this server has reason to believe that there is a working
// leader: it received a message from one within the minimum election timeout, and the
// leader's process has not closed its connections; or it has promised to act so; or it is
// the leader, and a majority has answered within that time or its lease lasts.
func (c *Core) leaderAlive() bool {
	if c.role == Leader {
		return c.eager-c.answeredSince() < Time(c.waitMin())+c.pairPatience() || c.eager < c.leaseEnd()
	}
	return c.keepsPromise() || c.heard.ever && !c.leaderGone && c.now-c.heard.at < Time(c.electionMin())
}

// onRequestVote handles RequestVote (§5.2, §5.4.1).
func (c *Core) onRequestVote(m *Message) {
	if r := &m.RequestVote; c.hard.Standing == Damaged && !c.wasRemoved(m.From, r.Member) {
		own := c.log.lastTerm()
		c.outrun = c.outrun || r.LastTerm > own || r.LastTerm == own && r.LastIndex > c.log.last()
	}
	if m.RequestVote.Pre {
		c.onRequestPreVote(m)
		return
	}
	if why := c.voteRefusal(m); why != ReasonNone {
		c.refuseVote(m, why)
		return
	}
	if c.role == PreCandidate {
		// Otherwise it could soon depose the candidate that it votes for.
		c.becomeFollower(c.hard.Term, 0, ReasonVoted)
	}
	c.setVote(c.hard.Term, m.From)
	c.resetTimer()
	c.noteVoteOpen()
	c.event(EventVoteGranted, m.From, 0, ReasonNone)
	c.holdForTerm(c.voteGranted(m))
}

// onRequestPreVote handles a pre-vote: whether this server would vote for the sender in
// the next term (thesis §9.6). The reply promises nothing, and no state changes, unless
// the sender is the heir.
func (c *Core) onRequestPreVote(m *Message) {
	why := c.preVoteRefusal(m)
	switch {
	case m.From != c.heir:
	case why == ReasonLeaderAlive:
		request := *m
		c.heirAsks = heirRequest{m: &request, until: c.now + Time(FastRetry)}
		return
	case !c.fastPhase():
	case why == ReasonNone:
		c.becomeFollower(c.hard.Term, 0, ReasonVoted) // otherwise the two could split the votes
		c.resetTimer()
	case why == ReasonStaleLog:
		c.timer.deadline -= Time(FastRetry) // there is no need to wait for the heir
	}
	if why != ReasonNone {
		c.refuseVote(m, why)
		return
	}
	c.event(EventPreVoteGranted, m.From, 0, ReasonNone)
	c.send(c.voteGranted(m))
}

// voteGranted returns the reply that grants a vote or a pre-vote.
func (c *Core) voteGranted(m *Message) Message {
	return Message{Kind: KindVoteReply, To: m.From, VoteReply: VoteReply{
		Campaign: m.RequestVote.Campaign, Pre: m.RequestVote.Pre, Granted: true,
		Damaged: c.hard.Standing == Damaged, Config: c.lastConfigIndex()}}
}

// lastConfigIndex returns the index of the latest configuration in the log, or 0 if the
// log was cut after it. Any log that is as complete holds that configuration, too.
func (c *Core) lastConfigIndex() Index {
	if at := c.configs[len(c.configs)-1].Index; at > c.log.base {
		return at
	}
	return 0
}

// voteRefusal returns the reason not to vote for a candidate of the current term, or
// ReasonNone (§5.2).
func (c *Core) voteRefusal(m *Message) Reason {
	vote := c.hard.Vote
	if why := c.eligibilityRefusal(m); why != ReasonNone {
		return why
	}
	switch {
	case m.Term < c.hard.Term:
		return ReasonStaleTerm
	case vote != 0 && vote != m.From:
		return ReasonVoted
	case vote == 0 && !m.RequestVote.Transfer && c.keepsPromise():
		return ReasonLeaderAlive // it may have just answered the leader of an earlier term
	case vote == 0 && c.leader != 0:
		return ReasonLeaderAlive // the term has a leader already
	}
	return c.logRefusal(m)
}

// preVoteRefusal returns the reason why this server would not vote for the sender in
// the term after m's, or ReasonNone.
func (c *Core) preVoteRefusal(m *Message) Reason {
	vote, term := c.hard.Vote, m.Term+1
	if why := c.eligibilityRefusal(m); why != ReasonNone {
		return why
	}
	switch {
	case term < c.hard.Term:
		return ReasonStaleTerm
	case term == c.hard.Term && vote != m.From && (vote != 0 || c.leader != 0):
		return ReasonVoted
	case vote != 0 && vote != m.From && c.now < c.voteOpenUntil:
		return ReasonVoted // that candidate may be about to win and would be deposed
	case c.leaderAlive():
		return ReasonLeaderAlive
	}
	return c.logRefusal(m)
}

// eligibilityRefusal returns the reason why the sender must not be elected, or why this
// server must not vote; or ReasonNone.
func (c *Core) eligibilityRefusal(m *Message) Reason {
	switch {
	case c.wasRemoved(m.From, m.RequestVote.Member):
		return ReasonRemoved
	case c.hard.Standing == Damaged && !m.RequestVote.All:
		return ReasonDamaged
	case c.hard.Standing != Admitted && c.hard.Standing != Damaged:
		return ReasonFresh
	}
	return ReasonNone
}

// logRefusal is the election restriction: the candidate's log must be at least as
// up-to-date as this server's (§5.4.1).
func (c *Core) logRefusal(m *Message) Reason {
	if c.upToDate(m.RequestVote.LastIndex, m.RequestVote.LastTerm) {
		return ReasonNone
	}
	return ReasonStaleLog
}

// upToDate reports whether a log with this last entry is at least as up-to-date as this
// server's: the later last term wins, then the longer log (§5.4.1).
func (c *Core) upToDate(last Index, term Term) bool {
	own := c.log.lastTerm()
	return term > own || term == own && last >= c.log.last()
}

// refuseVote replies to m that the vote or pre-vote is not granted.
func (c *Core) refuseVote(m *Message, why Reason) {
	if why == ReasonStaleLog && m.RequestVote.All {
		c.askAll = true // perhaps only this server's log is complete enough to win
	}
	if why == ReasonStaleLog && m.RequestVote.Transfer && c.fastPhase() {
		// The leader's last choice may lose, and its term has ended this server's own campaign.
		c.timer.deadline = min(c.timer.deadline, c.now+Time(FastRetry+c.fastDelay()))
	}
	kind := EventVoteRefused
	if m.RequestVote.Pre {
		kind = EventPreVoteRefused
	}
	c.event(kind, m.From, 0, why)
	c.holdForTerm(Message{Kind: KindVoteReply, To: m.From, VoteReply: VoteReply{
		Campaign: m.RequestVote.Campaign, Pre: m.RequestVote.Pre, Reason: why}})
}

// onVoteReply handles a reply to RequestVote.
func (c *Core) onVoteReply(m *Message) {
	r := &m.VoteReply
	c.notePreVoteReply(m)
	if r.Campaign != c.campaign.id || r.Pre != (c.role == PreCandidate) ||
		c.role != PreCandidate && c.role != Candidate {
		return // it belongs to an earlier campaign
	}
	if r.Granted && !r.Pre && m.Term != c.hard.Term {
		return // a vote counts in its own term only
	}
	if !c.config().has(m.From) || !c.askAll && !c.config().votes(m.From) {
		return // it is not a voter
	}
	for k := range c.campaign.ballots {
		if c.campaign.ballots[k].id == m.From {
			return // it has answered already
		}
	}
	c.campaign.ballots = append(c.campaign.ballots, ballot{id: m.From, granted: r.Granted, damaged: r.Damaged,
		newerConfig: r.Config > c.configs[len(c.configs)-1].Index, reason: r.Reason})
	c.askAll = c.askAll || r.Reason == ReasonDamaged // in the next campaign
	kind := EventVoteReceived
	if r.Pre {
		kind = EventPreVoteReceived
	}
	c.event(kind, m.From, 0, r.Reason)
	if r.Reason == ReasonRemoved {
		c.noteRemoved(m.From)
		c.becomeFollower(c.hard.Term, 0, ReasonRemoved)
		return
	}
	if !r.Granted && r.Pre && c.fastPhase() {
		// The voter may not have noticed the closed connections yet.
		c.timer.deadline = min(c.timer.deadline, c.now+Time(FastRetry))
	}
	c.countVotes()
}

// fastPhase reports whether the leader's process ended less than an election timeout
// ago.
func (c *Core) fastPhase() bool {
	return c.leaderGone && c.now-c.goneAt < Time(c.AnswerTimeout())
}

// ownVoteIsDurable reports whether the vote of this server in the current term is on
// its disk.
func (c *Core) ownVoteIsDurable() bool {
	return c.disk.hardSeq <= c.disk.durable && !c.disk.hardChanged
}

// countVotes ends the current campaign if it is won or lost. The vote that a candidate
// gives itself counts once it is durable.
//
// A candidate waits for that even if all others have voted for it. Otherwise it could lead a
// term, forget the term in a power cut, win it again, and append another entry with the same
// index and term, which would break Log Matching.
func (c *Core) countVotes() {
	ownIsDurable := c.ownVoteIsDurable()
	won, lost := c.config().decided(func(id NodeID) (yes, no bool) {
		if id == c.cfg.Self {
			damaged := c.hard.Standing == Damaged
			return !damaged && (c.role == PreCandidate || ownIsDurable), damaged
		}
		if b := c.ballotOf(id); b != nil {
			return b.granted && !b.damaged, !b.granted || b.damaged
		}
		return false, false
	})
	won = (won || c.seceding) && c.mayBeVoter()
	all, refused := c.allMembersGrant()
	switch {
	case (won || all) && c.role == PreCandidate:
		c.startElection(c.campaign.reason)
	case (won || all) && ownIsDurable:
		// Without a durable term and vote, this server could lead the same term again
		// after a restart, with another log.
		if !won {
			c.event(EventElectedByAll, 0, c.log.last(), ReasonDamaged)
		}
		if c.hard.Standing == Damaged { // no other member's log is more complete
			c.setStanding(Admitted)
			c.repaired = true
			c.event(EventRepaired, 0, c.log.last(), ReasonMajority)
		}
		if c.becomeLeader(); c.seceding {
			c.leadAlone()
		}
	case lost && refused:
		c.loseElection()
	}
}

// ballotOf returns the answer of a member in the current campaign, or nil.
func (c *Core) ballotOf(id NodeID) *ballot {
	for k := range c.campaign.ballots {
		if c.campaign.ballots[k].id == id {
			return &c.campaign.ballots[k]
		}
	}
	return nil
}

// allMembersGrant reports whether all members, including learners, have granted the
// current request, and whether one has refused it, or not all were asked. With the
// votes of all, a leader is elected although disks are damaged: its log is the most
// complete one that is left, and what it lacks is lost forever.
//
// A majority would not be enough, nor would answers to earlier requests: a member that
// did not answer might be the only one whose undamaged log holds a committed entry. A
// member that knows a later configuration counts as refusing, since there may be others
// to ask. So does a request for this server's vote by a more up-to-date log: its sender may
// be a member by an entry that this log has lost.
func (c *Core) allMembersGrant() (all, refused bool) {
	all, refused = c.askAll && !c.outrun, !c.askAll || c.outrun
	for k := range c.config().Members {
		id := c.config().Members[k].ID
		if id == c.cfg.Self {
			continue
		}
		b := c.ballotOf(id)
		all = all && b != nil && b.granted && !b.newerConfig
		refused = refused || b != nil && (!b.granted || b.newerConfig)
	}
	return all, refused
}

// loseElection returns to follower state after a majority has refused. Another attempt
// follows after an election timeout, or soon if the leader's process has just ended.
func (c *Core) loseElection() {
	c.becomeFollower(c.hard.Term, 0, ReasonRefused)
	c.resetTimer()
	c.voteOpenUntil = 0 // this server's vote for itself is no longer of use
	if c.fastPhase() {
		c.timer.deadline = c.now + Time(FastRetry+c.rng.between(0, FastRetry))<<c.fastTries
	}
}

// becomeFollower converts to follower (§5.1), and moves to term if that is higher.
// leader is the leader of that term, or 0.
func (c *Core) becomeFollower(term Term, leader NodeID, why Reason) {
	was, moved := c.role, term > c.hard.Term
	if left := c.leaseEnd() - c.eager; left > 0 { // work that relies on the lease has time to end
		c.promised.until = c.now + min(left, Time(c.cfg.TransferRest))
	}
	if moved {
		c.setVote(term, 0)
	}
	c.role = Follower
	if was != Follower || moved {
		c.event(EventBecameFollower, leader, 0, why)
	}
	c.setLeader(leader)
	if was == Leader {
		c.stopLeading(why) // after setLeader, so that clients are referred to the new leader
	}
	if was == Leader || was == Candidate {
		c.resetTimer()
	}
}

// setLeader sets the leader of the current term; 0 means that it is unknown. Reads that
// were forwarded to another leader fail, and the host repeats them.
func (c *Core) setLeader(id NodeID) {
	if id == c.leader {
		return
	}
	c.leader = id
	c.failForwardedReads(ReasonNoLeader)
	if id != 0 && id != c.cfg.Self {
		c.event(EventLeaderKnown, id, 0, ReasonNone)
		c.nextGreetAt = c.now
	}
}

// acceptLeader handles what all messages from a leader have in common: candidates
// return to follower state, and the election timer restarts (§5.2). It returns false if
// m.From cannot be the leader of this term.
func (c *Core) acceptLeader(m *Message) bool {
	if c.leader != 0 && c.leader != m.From {
		c.event(EventMessageIgnored, m.From, 0, ReasonNotLeader)
		return false // Election Safety: a term has one leader
	}
	if c.leaderGone && c.heard.term == m.Term && c.now-c.goneAt < Time(2*FastSpread) {
		return true // it was on its way when the leader's process ended
	}
	if c.leader != m.From {
		c.becomeFollower(c.hard.Term, m.From, ReasonLeaderHeard)
	}
	c.role = Follower
	c.heard = leaderContact{ever: true, from: m.From, boot: m.Boot, term: m.Term, at: c.now}
	c.leaderGone, c.askAll, c.outrun, c.voteOpenUntil = false, false, false, 0
	c.resetTimer()
	return true
}

// peerDown is called when all connections to one process of a member have closed, or when
// that process is known to have died. If it was the leader's, there is no need to wait for
// the election timeout. But only a death ends a promise.
func (c *Core) peerDown(id NodeID, boot Boot, died bool) {
	if id == c.hard.Vote {
		c.voteOpenUntil = 0 // the candidate is gone
	}
	if p := c.peer(id); p != nil {
		if p.closed = true; p.quick && c.lead.widenAt != 0 {
			c.lead.widenAt = c.now
		}
	}
	if c.fastPhase() && c.role == Follower && id != c.heard.from && (id == c.heir || id == c.hard.Vote) {
		c.timer.deadline = min(c.timer.deadline, c.now+Time(c.fastDelay())) // this server gave way to it
	}
	if c.cfg.NoFastDetection || (c.cfg.LeaseReads || c.keepsPromise()) && !died || c.role == Leader || c.leaderGone ||
		!c.heard.ever || c.heard.from != id || c.heard.boot != boot {
		return
	}
	c.leaderGone, c.goneAt, c.fastTries, c.promised.until = true, c.now, 0, c.now
	c.event(EventLeaderGone, id, 0, ReasonConnClosed)
	if c.role != Candidate && (c.leader == id || c.leader == 0) {
		c.setLeader(0)
		c.timer.deadline = min(c.timer.deadline, c.now+Time(c.fastDelay()))
	}
	c.answerHeir()
}
