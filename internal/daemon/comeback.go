package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/comeback"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/raft"
	"veche/server"
	"veche/wal"
)

// A listed voter whose directory is empty or outdated takes its seat again by the rules of package comeback.
// Raft cannot always tell it so, since the members that its directory names may all have been replaced.
// So a voter without a leader asks the others of its list.

// admitted is the standing of a member whose disk counts, as its status has it.
const admitted = "admitted"

// comesBack reports whether this server may take its seat again by itself.
func (c *setup) comesBack() bool { return c.mode().ListedVoter() && len(c.Peers) > 1 }

// A search is the attempt of one directory to find its place in the cluster.
type search struct {
	m     *member
	rules comeback.Voter
	began time.Time

	seeds  []string // the peer ports of the other listed voters
	listed int      // how many of those are from the list; one more may follow
	addr   string   // its own
	leader string   // the seed that has answered as the leader
	logged bool     // that it waits for its seat
	warned time.Time
}

func newSearch(m *member) *search {
	c := *m.cfg
	c.AdvertisePeer = c.peerAddr("")
	s := &search{m: m, began: time.Now(), addr: c.AdvertisePeer}
	for _, p := range c.Peers {
		if !c.isOwn(p.Addr) {
			s.seeds = append(s.seeds, api.AtPeerPort(p.Addr))
		}
	}
	s.listed = len(s.seeds)
	s.rules = comeback.Voter{Name: c.Name, TTL: millis(c.VoterTTL), ID: m.self}
	return s
}

func millis(d time.Duration) comeback.Millis { return comeback.Millis(d.Milliseconds()) }

// isLocal reports whether an address is one of this machine.
func (c *setup) isLocal(ctx context.Context, addr string) bool {
	urls, _ := endpoint.Parse(addr)       // checked
	own, _ := c.Platform.InterfaceAddrs() // without them, the voter waits for a TTL
	return slices.ContainsFunc(urls, func(u endpoint.URL) bool {
		host, _ := u.HostPort()
		ips := []net.IP{net.ParseIP(host)}
		if ips[0] == nil && c.Platform.Network == nil {
			ips, _ = net.DefaultResolver.LookupIP(ctx, "ip", host) // likewise
		}
		return cli.Loopback(host) || slices.ContainsFunc(ips, net.IP.IsLoopback) ||
			slices.ContainsFunc(own, func(a net.Addr) bool {
				prefix, ok := a.(*net.IPNet)
				return ok && slices.ContainsFunc(ips, prefix.IP.Equal)
			})
	})
}

// ask asks the other voters, and returns what to do. outdated reports whether one of them has a cluster that
// lacks this directory.
func (s *search) ask(ctx context.Context) (step comeback.Step, outdated bool) {
	ctx, cancel := s.m.askingUntil(ctx)
	defer cancel()
	own := service.State{Status: s.m.host.Status()}
	if s.rules.Cluster, s.rules.Pledged = "", own.Standing == raft.Pledged; !s.rules.Pledged {
		s.rules.Cluster = own.ClusterHex()
	}
	step.Action = comeback.Wait
	for _, a := range view.AskAll(ctx, s.seeds, comebackAskMax) {
		r := a.Report
		if r == nil || r.Cluster == "" || r.Standing != admitted {
			continue
		}
		s.follow(r)
		known := slices.ContainsFunc(r.Members, func(x api.MemberReport) bool { return raft.NodeID(x.ID) == s.m.self })
		later := raft.Index(r.Commit) > own.Commit
		outdated = outdated || !known && later || r.Cluster != s.rules.Cluster && !s.rules.Pledged
		if r.Role == view.RoleLeader && r.Confirmed && !r.Pending {
			s.leader, step = a.Endpoint, s.rules.Next(1+millis(time.Since(s.began)), s.reportOf(r))
		}
	}
	outdated = outdated && step.Action != comeback.Stay
	s.m.outdated.Store(outdated)
	return step, outdated
}

// follow adds the leader that a report names to the seeds. The list may lack it, or give its name to this voter.
func (s *search) follow(r *api.StatusReport) {
	for _, x := range r.Members {
		if seed := api.AtPeerPort(x.Peer); x.ID == r.Leader.ID && !slices.Contains(s.seeds, seed) {
			s.seeds = append(s.seeds[:s.listed], seed)
		}
	}
}

// askingUntil returns a context for requests to other members, which ends with another one.
func (m *member) askingUntil(until context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(m.asking)
	stop := context.AfterFunc(until, cancel)
	return ctx, func() { stop(); cancel() }
}

func (s *search) reportOf(r *api.StatusReport) *comeback.Report {
	report := &comeback.Report{Cluster: r.Cluster, Term: raft.Term(r.Term),
		Election: comeback.Millis(r.ElectionTimeoutMS[1])}
	for _, x := range r.Members {
		report.Members = append(report.Members, comeback.Member{
			ID: raft.NodeID(x.ID), Name: x.Name, Learner: x.Learner, Started: x.Started,
			Here: endpoint.Overlap(x.Peer, s.addr), Silence: silenceIn(r, x.ID),
		})
	}
	return report
}

// silenceIn returns for how long a leader has not heard a member. It is 0 for the leader itself.
func silenceIn(leader *api.StatusReport, id api.ID) comeback.Millis {
	for _, p := range leader.Peers {
		if p.ID == id {
			return comeback.Millis(p.LastContactMS)
		}
	}
	return 0
}

// watch returns true once the running member is to make way, and false when ctx ends.
// It tells what each look has shown.
func (s *search) watch(ctx context.Context, tell func(outdated bool)) bool {
	for pause := comebackPause; ; pause = min(2*pause, comebackPauseMax) {
		changed := s.m.host.Changed()
		if s.m.host.Brief().Leader != 0 {
			tell(false)
			select {
			case <-changed:
				pause = comebackPauseMax // an election needs no questions
			case <-ctx.Done():
				return false
			}
		} else if step, outdated := s.ask(ctx); ctx.Err() != nil {
			return false
		} else if (step.Old != 0 || step.Action == comeback.Removed) && s.m.host.Brief().Leader == 0 {
			tell(true)
			return true
		} else if tell(outdated); outdated {
			s.explain(step)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		}
	}
}

const outdatedAdvice = "this voter's directory is empty or outdated, and the other voters have no majority " +
	"to take it in. Start those that are down. If most voters have lost their directories, start them with those " +
	"they had last, or run veche recover on one that has its data. Only a lasting --data-dir prevents this"

// explain logs what the voter waits for.
func (s *search) explain(step comeback.Step) {
	switch dir := s.m.cfg.DataDir; {
	case step.Old != 0 && !s.logged:
		s.logged = true
		s.m.log.Info("this voter's directory is empty or outdated; it takes its seat again once the old member is silent",
			"dir", dir)
	case step.Old == 0 && time.Since(s.began) > comebackWarnAfter && time.Since(s.warned) > comebackWarnEvery:
		s.warned = time.Now()
		s.m.log.Error(outdatedAdvice, "dir", dir)
	}
}

// refuses reports whether an error of a host says that the cluster does not take its directory.
func refuses(err error) bool {
	return errors.Is(err, host.ErrRemoved) || errors.Is(err, host.ErrOtherDisk) || errors.Is(err, host.ErrNotMember)
}

// takeSeat has a new member added in the place of the old one, after the member has stopped. It then empties the
// directory, and returns who the next member is. refusal is the error if the cluster has no seat, and may be nil.
func (s *search) takeSeat(ctx context.Context, refusal error) (*origin, error) {
	c, log := s.m.cfg, s.m.log
	resolving, cancel := context.WithTimeout(ctx, comebackAskMax)
	s.rules.Refused, s.rules.Local = true, c.isLocal(resolving, s.addr)
	cancel()
	for failed, pause := "", comebackPause; ; pause = min(2*pause, comebackPauseMax) {
		step, _ := s.ask(ctx)
		if step.Old != 0 { // a leader is about to take the voter
			pause = comebackPause
		}
		change := server.MemberChange{Name: c.Name, Client: c.AdvertiseClient, Replaces: api.ID(step.Old)}
		switch step.Action {
		case comeback.Removed:
			if refusal != nil {
				return nil, refusal
			}
			return nil, s.withoutSeat()
		case comeback.Taken:
			s.discardBlank()
			return nil, cli.Failf("another server is the voter %s, and answers the leader; this one has an empty or outdated "+
				"data directory %s. Give each machine a name of its own, or stop the other one", c.Name, c.DataDir)
		case comeback.Clear:
			change = server.MemberChange{Kind: "remove", ID: api.ID(step.Learner)}
		case comeback.Adopt:
			change.Kind, change.ID = "update", api.ID(step.Learner)
		case comeback.Add:
			change.Kind, change.Peer = "add-learner", s.addr
		default:
			s.explain(step)
		}
		if change.Kind != "" {
			o, err := s.request(ctx, change)
			if o != nil {
				return o, s.emptyDirectory(log)
			} else if err != nil && err.Error() != failed {
				failed = err.Error()
				log.Warn("the cluster does not take this voter yet; trying again", "err", view.ChangeText(err))
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// withoutSeat returns the error of a voter whose name the cluster does not have.
func (s *search) withoutSeat() error {
	c := s.m.cfg
	if s.m.host.Status().LastIndex != 0 {
		return removedError(c.Name, c.DataDir)
	}
	s.discardBlank()
	return cli.Failf("the cluster has no voter %s: it was removed, or never added. Join it:\n  %s",
		c.Name, c.joinCommand(strings.TrimPrefix(s.leader, api.AtPeerPort(""))))
}

// discardBlank removes the files of a member that this process has made, and that has stored nothing.
func (s *search) discardBlank() {
	if s.m.host.Status().LastIndex == 0 && datadir.Exists(s.m.cfg.DataDir, "identity") {
		s.m.discardNew()
	}
}

// request asks the leader for a change, and returns who this server is if that has given it a place.
func (s *search) request(ctx context.Context, change server.MemberChange) (*origin, error) {
	ctx, cancel := s.m.askingUntil(ctx)
	defer cancel()
	defer time.AfterFunc(joinTakeMax, cancel).Stop()
	report, err := server.Change(ctx, s.leader, &server.ChangeRequest{Changes: []server.MemberChange{change}})
	if err != nil || change.Kind == "remove" {
		return nil, err
	}
	c := *s.m.cfg
	c.AdvertisePeer = s.addr
	return c.joined(report, true, s.m.log)
}

// emptyDirectory moves the files of the stopped member out of the way, unless this process has made them.
func (s *search) emptyDirectory(log *slog.Logger) error {
	dir := s.m.cfg.DataDir
	s.discardBlank()
	if _, known, _ := wal.ReadIdentity(wal.OS(), dir); !known {
		log.Warn("this voter's directory was empty, so it takes its seat again as a new member; "+
			"if that happens at each deploy, give it a directory that lasts", "dir", dir)
		return nil
	}
	kept, err := datadir.SetAside(dir, os.Rename)
	if err != nil {
		return cli.DiskError(err, dir, "the outdated files cannot be set aside, and none was deleted")
	}
	log.Warn(fmt.Sprintf("this voter's directory was outdated, so it takes its seat again as a new member; "+
		"the old files are in %s, and may be removed", kept), "dir", dir)
	return nil
}

// forgetUnplaced empties the directory of a voter that has ended while it took its seat, before its log
// knew the cluster.
func (s *start) forgetUnplaced() error {
	_, listed := s.origin.initial.Member(s.self)
	blank := s.disk.Hard == raft.Restored{}.Hard && len(s.known.Members) == 0 && len(s.disk.Entries) == 0
	if !s.cfg.comesBack() || !s.origin.known || listed || !blank {
		return nil
	}
	s.open.closeAll()
	s.open = closers{}
	if _, err := s.setAside(); err != nil {
		return err
	}
	return errBegun
}
