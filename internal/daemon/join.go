package daemon

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
	"veche/raft"
	"veche/wal"
)

// errRefused means that members have answered, and do not accept this server's user or certificate.
var errRefused = errors.New("the cluster refuses this server")

// join makes this server a learner of the cluster, unless it was added already,
// and keeps in the data directory who it is. It can be interrupted anywhere and
// run again.
func (c *Setup) join(ctx context.Context, log *slog.Logger) (*Origin, error) {
	if c.Mode().Added() {
		if err := c.seedFromPeers(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	for told, refusedAt := "", (time.Time{}); ; {
		o, err := c.tryJoin(ctx, log)
		if err == nil {
			return o, nil
		}
		if _, final := errors.AsType[*cli.Error](err); final {
			return nil, err
		}
		switch {
		case !errors.Is(err, errRefused):
		case refusedAt.IsZero():
			refusedAt = time.Now()
		case time.Since(refusedAt) > joinRefusedMax:
			return nil, cli.Failf("%v%s", err, joinRemedy(err))
		}
		if what := err.Error(); what != told {
			log.Warn("the cluster does not take this server yet; trying again", "err", what)
			told = what
		}
		t := time.NewTimer(joinPause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return nil, cli.Failf("the cluster at %s did not take this server within %v: %s", strings.Join(c.Seeds, ", "), joinMax, told)
		}
	}
}

// tryJoin asks all seeds how they stand, and then those that answered, one after the
// other, to take this server. An Error is for a person to solve.
func (c *Setup) tryJoin(ctx context.Context, log *slog.Logger) (*Origin, error) {
	answers := c.askSeeds(ctx)
	if err := view.OneCluster(answers); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(answers, func(a view.Answer) bool { return !a.Refused }) {
		return nil, fmt.Errorf("%w: %s: %s", errRefused, answers[0].Endpoint, answers[0].Err)
	}
	// Who knows most decides: one that lags behind does not know who was added a moment ago.
	slices.SortStableFunc(answers, func(a, b view.Answer) int { return cmp.Compare(b.Committed(), a.Committed()) })
	c.clusterDiscards = noneKeepsHistory(answers)
	var last error
	for _, a := range answers {
		if a.Report == nil {
			last = cmp.Or(last, fmt.Errorf("%s: %s", a.Endpoint, a.Err))
			continue
		}
		q, mine, err := c.joinRequest(answers[0].Report)
		if err != nil {
			return nil, err
		}
		report, err := askToTake(ctx, &a, q)
		if err != nil {
			last = fmt.Errorf("%s: %s", a.Endpoint, view.ChangeText(err))
			if deniesRights(err) {
				last = fmt.Errorf("%w: %w", errRefused, last)
				continue
			}
			if c := status.Code(err); c == codes.FailedPrecondition && !errors.Is(err, rpctypes.ErrGRPCPeerURLExist) && !errors.Is(err, rpctypes.ErrGRPCMemberExist) {
				return nil, cli.Failf("%v", last)
			}
			continue
		}
		return c.Joined(report, mine, log)
	}
	return nil, last
}

// askToTake asks a member that has answered for the change by which this server joins. The client port
// requires root's rights for that. The peer port also takes a server that was added, so it is asked next.
func askToTake(ctx context.Context, a *view.Answer, q server.MemberChange) (*server.ChangeReport, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTakeMax)
	defer cancel()
	request := &server.ChangeRequest{Changes: []server.MemberChange{q}, Cluster: a.Report.Cluster}
	report, err := server.Change(ctx, a.Endpoint, request)
	k := slices.IndexFunc(a.Report.Members, func(m server.MemberReport) bool { return m.ID == a.Report.ID })
	if !deniesRights(err) || q.Kind != "update" || k < 0 {
		return report, err
	}
	peer := a.Report.Members[k].Peer
	report, failed := server.Change(ctx, api.AtPeerPort(peer), request)
	if failed != nil {
		return nil, failureAtBothPorts(err, failed, peer)
	}
	return report, nil
}

// failureAtBothPorts returns the error of a join that the client port has refused, and that has then failed at a peer
// port. It is a refusal only if that port has answered, so a server goes on trying while the member is busy.
func failureAtBothPorts(refusal, failed error, peer string) error {
	passing := []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.ResourceExhausted, codes.Unknown}
	if secure.IsRefusal(failed) || !slices.Contains(passing, status.Code(failed)) {
		return refusal
	}
	return fmt.Errorf("%s; at its peer port %s, which needs no user: %s", view.ChangeText(refusal), peer, view.ChangeText(failed))
}

// deniesRights reports whether a member has refused a change because of who has asked for it.
func deniesRights(err error) bool {
	c := status.Code(err)
	return c == codes.PermissionDenied || c == codes.Unauthenticated || errors.Is(err, rpctypes.ErrGRPCUserNotFound) || errors.Is(err, rpctypes.ErrGRPCUserEmpty)
}

// joinRemedy returns what to add to the text of a refusal. That of a peer port has its own remedy.
func joinRemedy(refusal error) string {
	if strings.Contains(refusal.Error(), api.AtPeerPort("")) {
		return ""
	}
	return ". Name a user with the role root in VECHE_USER and VECHE_PASSWORD. Or add this server first (veche member add, or etcdctl member add), " +
		"and give --join the peer address of a member"
}

// askSeeds asks the seeds how they stand. If none of --join answers, they may be peer addresses, at
// which a server needs no password.
func (c *Setup) askSeeds(ctx context.Context) []view.Answer {
	answered := func(a view.Answer) bool { return a.Report != nil || a.Refused }
	answers := view.AskAll(ctx, c.Seeds, joinAskMax)
	if c.Join == "" || slices.ContainsFunc(answers, answered) {
		return answers
	}
	var peers []string
	for _, seed := range c.Seeds {
		peers = append(peers, api.AtPeerPort(seed))
	}
	if atPeers := view.AskAll(ctx, peers, joinAskMax); slices.ContainsFunc(atPeers, answered) {
		return atPeers
	}
	return answers
}

// joinRequest says what to ask for: to be added, or if that was done before, to
// be called by name. Whoever adds a member sees to its promotion; mine is false
// when another one did. Two members have this server's address if it is to replace
// the one that had its disk: the new one has not started yet.
func (c *Setup) joinRequest(r *server.StatusReport) (q server.MemberChange, mine bool, err error) {
	var old, added *server.MemberReport
	for k := range r.Members {
		switch m := &r.Members[k]; {
		case !c.isOwn(m.Peer) && m.Name == c.Name:
			return q, false, cli.Usagef("the cluster has a member named %s already, at %s; choose another name, or remove that member first: veche member remove %s. "+
				"If this server takes its place, give it that address with --listen-peer or --advertise-peer", m.Name, m.Peer, m.Name)
		case !c.isOwn(m.Peer):
		case m.Started:
			old = m
		default:
			added = m
		}
	}
	switch {
	case added != nil && added.Name != "" && added.Name != c.Name:
		return q, false, cli.Usagef("the member at %s was added as %s; start it with --name %s", added.Peer, added.Name, added.Name)
	case added != nil:
		q = server.MemberChange{Kind: "update", ID: added.ID, Name: c.Name, Client: c.AdvertiseClient, Priority: c.Priority.Pointer()}
		if old != nil {
			q.Replaces = old.ID
		}
		return q, old != nil || added.Client == c.AdvertiseClient, nil
	case c.Mode().Added():
		return q, false, c.notAdded(r, old)
	case old != nil:
		return q, false, cli.Failf("the member %s at %s has started before, with another data directory than %s: start it with that one. If it is lost, replace the member, and start this command again:\n  %s",
			view.NameOrID(old.Name, old.ID), old.Peer, c.DataDir, c.replaceCommand(view.NameOrID(old.Name, old.ID), c.Join))
	}
	return server.MemberChange{Kind: "add-learner", Name: c.Name, Peer: c.AdvertisePeer, Client: c.AdvertiseClient, Priority: c.Priority.Pointer(), Promote: !c.Learner}, true, nil
}

// replaceCommand is the command that lets a server with an empty disk take its old place.
func (c *Setup) replaceCommand(name, endpoints string) string {
	text := fmt.Sprintf("veche member replace %s --detach --endpoints %s", name, endpoints)
	if c.TLS != "" {
		text += " " + cli.FlagText("tls", c.TLS) // a member may do what an operator may
	} else if c.Secret.File != "" {
		text += " " + cli.FlagText("secret-file", c.Secret.File)
	}
	return text
}

// Joined takes what the cluster answered.
func (c *Setup) Joined(r *server.ChangeReport, mine bool, log *slog.Logger) (*Origin, error) {
	o := &Origin{id: wal.Identity{Name: c.Name, Token: c.ClusterToken}, authSeen: r.AuthRevision}
	learner := false
	for _, m := range r.Members {
		if c.isOwn(m.Peer) && !m.Started {
			o.id.Member, learner = raft.NodeID(m.ID), m.Learner
		}
	}
	b, err := hex.DecodeString(r.Cluster)
	if err != nil || copy(o.cluster[:], b) != len(o.cluster) {
		return nil, errors.New("the answer names no cluster; run the same release on all members")
	}
	if err := raft.DecodeConfiguration(r.Configuration, &o.initial); err != nil {
		return nil, fmt.Errorf("the answer has no configuration: %w", err)
	}
	if _, ok := o.initial.Member(o.id.Member); !ok {
		return nil, errors.New("the cluster has forgotten this server again")
	}
	if learner && !mine && !c.Learner {
		log.Info("somebody else has added this server as a learner and should promote it; if that does not happen, run: veche member promote "+c.Name, "node", c.Name)
	}
	log.Info("joined the cluster", "node", c.Name, "id", server.ID(o.id.Member).String(), "cluster", r.Cluster, "members", len(r.Members))
	return o, nil
}

// settle has the configuration record this member's name and priority, and this member in the
// place of the one that it replaces. It ends when that is done, or with ctx.
func (m *Member) settle(ctx context.Context, cfg *Setup, o *Origin) {
	told := ""
	if cfg.Embedded && cfg.Join != "" && o.known {
		_ = m.Host.Read(ctx, func(host.StateMachine) {}) // it may have lost its vote meanwhile
	}
	for pause := time.Duration(0); ; pause = settlePause {
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return
		}
		q, more := unsettled(new(m.Host.Status()), cfg, o)
		if !more {
			return
		}
		if q == nil {
			continue
		}
		_, err := m.Server.Change(ctx, &server.ChangeRequest{Changes: q, Again: true})
		if err == nil {
			told = ""
			continue
		}
		if what := view.ChangeText(err); what != told && ctx.Err() == nil {
			m.Log.Info("the cluster has not accepted the change to this member yet", "change", q[0].Kind, "err", what)
			told = what
		}
	}
}

// unsettled returns the next changes to ask for, nil when one has to wait first;
// more is false when nothing is left to do.
func unsettled(s *host.Status, cfg *Setup, o *Origin) (q []server.MemberChange, more bool) {
	self, known := s.Config.Member(o.id.Member)
	if !known || s.Leader == 0 {
		return nil, true // its log has not come so far, or no majority could decide
	}
	if self.Name == "" && cfg.SRV.Domain != "" {
		return []server.MemberChange{{Kind: "update", ID: server.ID(self.ID), Name: cfg.Name}}, true
	}
	if p := cfg.Priority.Pointer(); p != nil && self.Priority != *p {
		return []server.MemberChange{{Kind: "update", ID: server.ID(self.ID), Priority: p}}, true
	}
	for _, old := range s.Config.Members {
		// A name or an address is given twice only to a member that replaces another one.
		replaces := old.Name == self.Name && old.Name != ""
		if cfg.isListed() { // it gets no vote that the list has taken from the old one meanwhile
			replaces = (replaces || old.PeerAddr == self.PeerAddr) && slices.Contains(s.Config.Voters, old.ID)
		}
		if old.ID != self.ID && replaces && slices.Contains(s.Config.Learners, self.ID) && !cfg.Learner {
			if s.Receiving != nil || s.Loading != nil {
				return nil, true // the leader would refuse, and log each refusal
			}
			return []server.MemberChange{{Kind: "promote", ID: server.ID(self.ID)}, {Kind: "remove", ID: server.ID(old.ID)}}, true
		}
	}
	if cfg.Embedded && cfg.Join != "" && o.known && slices.Contains(s.Config.Learners, self.ID) && !self.Promote {
		// The listed voters have not known that it is one without a list, since it has been down since their upgrade.
		return []server.MemberChange{{Kind: "promote", ID: server.ID(self.ID)}}, true
	}
	return nil, false
}
