package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/internal/rules/founding/restored"
	"veche/raft"
	"veche/transport"
	"veche/wal"
)

// A member that was restored with a list of members has no cluster yet. Its first start opens only
// the peer port, where its restored.Report is the notice, and reads the notices of the others. Once it
// has begun a plan, the start begins anew, as it would after a crash.

var (
	// errBegun ends a start that has stored the plan of its cluster.
	errBegun = errors.New("the restored members have agreed on a cluster")
	// errLeftWaiting ends one that is stopped before, which is no failure of a server.
	errLeftWaiting = errors.New("stopped while it waited for the other restored members")
)

// settleRestore writes the log for a plan that this member has begun.
func (s *start) settleRestore() error {
	r, err := repair.ReadRestored(s.cfg.DataDir)
	if err != nil { // a log that is not settled takes no part in any cluster
		s.Log.Warn("the record of the restore is ignored; if this server has not served since, restore it again", "err", err)
	}
	if r == nil || !r.Begun || r.Settled {
		return nil
	}
	if err := s.cfg.predecessor(s.ctx, s.Log).await(func() error {
		return r.Settle(wal.OS(), s.cfg.DataDir)
	}); err != nil {
		return cli.DiskError(err, s.cfg.DataDir, "the restored cluster cannot be begun here; remove the cause, and start again")
	}
	source, _ := r.Plan.Source.Base.Config.Member(r.Plan.Source.ID)
	s.Log.Info("the restored cluster begins", "cluster", fmt.Sprintf("%x", r.Plan.Cluster[:]), "file_of", source.Name,
		"revision", int64(r.Plan.Source.File.Revision), "raised_by", r.Plan.Raise, "own_revision", int64(r.Offer.File.Revision))
	return nil
}

// regroup waits until a restored member has begun a plan, and then returns errBegun.
func (s *start) regroup() error {
	s.restored, _ = repair.ReadRestored(s.cfg.DataDir) // settleRestore has reported the error
	if s.restored == nil || !s.origin.known {
		s.restored = nil
		return nil
	}
	if s.restored.Begun {
		if text := s.unadoptedWarning(); text != "" {
			s.Log.Warn(text)
		}
		return nil
	}
	if err := s.checkRestored(); err != nil {
		return err
	}
	lock, err := wal.OS().Lock(filepath.Join(s.cfg.DataDir, "LOCK"))
	if err != nil {
		return cli.Usagef("the data directory %s is in use by another process: %v", s.cfg.DataDir, err)
	}
	defer lock.Close()
	for _, l := range []net.Listener{s.listeners.client, s.listeners.http, s.listeners.zooKeeper} {
		if l != nil {
			l.Close() // so that clients try another member
		}
	}
	s.Log.Info("this server was restored, and compares its file with those of the other members", "revision", int64(s.restored.Offer.File.Revision))
	if !s.cfg.Embedded {
		_ = notifyReady() // the others may be started only after this one; announce reports an error
	}
	return cmp.Or(s.agree(), errBegun)
}

// checkRestored returns the error of a server whose restored data cannot be read.
func (s *start) checkRestored() error {
	s.Log.Info("checking the restored data")
	err := s.restored.Check(wal.OS(), s.cfg.DataDir)
	if err == nil || errors.Is(err, wal.ErrLocked) { // regroup reports that
		return nil
	}
	if d, ok := errors.AsType[*wal.DamageError](err); ok { // its advice is for a member of a cluster
		err = fmt.Errorf("%s is damaged at offset %d", d.File, d.Offset)
	}
	return cli.Failf("the restored data cannot be read: %v. This server has joined no cluster. Check the disk, restore %s here again, and start it. "+
		"Stop the other members meanwhile if their files are older, or they begin without this one", err, s.restored.Path)
}

// A hearing is the answer of a listed member, or why there is none.
type hearing struct {
	from   raft.NodeID
	report *restored.Report
	err    error
}

// agree runs the rules of package restored until this member has begun a plan.
func (s *start) agree() error {
	r := s.restored
	var notice atomic.Pointer[[]byte]
	publish := func() { notice.Store(new(encodeReport(&restored.Report{Seat: r.Offer.Seat, State: &r.State}))) }
	publish()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	tasks.Go(func() {
		transport.ServeNotice(ctx, s.listeners.peer, s.cfg.peerKeys, func() []byte { return *notice.Load() })
	})
	s.cfg.watchKeys(ctx, &tasks)
	hearings := make(chan hearing)
	for _, other := range r.Offer.Base.Config.Members {
		if other.ID != r.Offer.ID {
			tasks.Go(func() { s.keepAsking(ctx, other, hearings) })
		}
	}
	m, began, latest := restored.Member{State: r.State}, time.Now(), map[raft.NodeID]hearing{}
	tick := time.NewTicker(regroupPause)
	defer tick.Stop()
	for told, toldAt := "", began; !r.Begun; {
		select {
		case h := <-hearings:
			latest[h.from] = h
			m.Hear(h.from, h.report)
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errLeftWaiting, ctx.Err())
		}
		var fresh raft.ClusterID
		rand.Read(fresh[:]) // never fails
		if m.Step(raft.Time(time.Since(began)), datadir.DateOf(time.Now()), fresh) {
			r.State = m.State
			if err := r.Save(s.cfg.DataDir); err != nil {
				return cli.DiskError(err, s.cfg.DataDir, "the agreement of the restored members cannot be recorded")
			}
			publish()
		} else if since := time.Since(toldAt); since > regroupTellMin {
			if text := obstacleText(&m, latest); text != "" && (text != told || since > regroupTellMax) {
				s.Log.Warn(text)
				told, toldAt = text, time.Now()
			}
		}
	}
	return nil
}

// keepAsking reads the report of another member again and again, until ctx ends.
func (s *start) keepAsking(ctx context.Context, other raft.Member, hearings chan<- hearing) {
	addrs := []string{other.PeerAddr}
	for _, p := range s.cfg.Peers {
		if p.Name == other.Name && p.Addr != other.PeerAddr {
			addrs = append(addrs, p.Addr)
		}
	}
	for k := 0; ; {
		h := hearing{from: other.ID}
		if h.report, h.err = s.ask(ctx, addrs[k], other); h.err != nil {
			k = (k + 1) % len(addrs)
		}
		select {
		case hearings <- h:
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(regroupPause):
		case <-ctx.Done():
			return
		}
	}
}

// ask returns the report of a member. An earlier release refuses the question. It counts as serving,
// since its restore made one member the only voter.
func (m *Member) ask(ctx context.Context, addr string, other raft.Member) (*restored.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, regroupAskMax)
	defer cancel()
	notice, err := transport.ReadNotice(ctx, m.cfg.peerKeys, m.Self, addr, other.Name)
	if refused, ok := errors.AsType[*transport.RefusedError](err); ok && refused.Refusal == transport.RefusedReceiver {
		return &restored.Report{Seat: restored.Seat{ID: other.ID}, Led: true}, nil
	}
	if err != nil {
		return nil, err
	}
	r := new(restored.Report)
	if err := json.Unmarshal(notice, r); err != nil {
		return nil, fmt.Errorf("its answer cannot be read: %w", err)
	}
	return r, r.Check()
}

func encodeReport(r *restored.Report) []byte {
	b, _ := json.Marshal(r) // it has only numbers and strings
	return b
}

// notice returns the report of a running member.
func (m *Member) notice(h *host.Host) []byte {
	s := h.Status()
	r := restored.Report{Seat: restored.Seat{ID: m.Self, Disk: m.wal.Incarnation()}, Cluster: s.Cluster,
		Led: s.Leader != 0}
	if m.restored != nil {
		r.State = &m.restored.State
	}
	for _, x := range s.Config.Members {
		r.Seats = append(r.Seats, restored.Seat{ID: x.ID, Disk: x.Incarnation})
	}
	return encodeReport(&r)
}

// awaitsRestored reports whether the store still lacks the data that a restored cluster has begun with.
func (m *Member) awaitsRestored() bool {
	if m.restored == nil || m.hasRestored.Load() {
		return false
	}
	if m.Host.Status().Applied > m.restored.Plan.Source.Base.Index {
		m.hasRestored.Store(true)
	}
	return !m.hasRestored.Load()
}

// obstacleText returns what keeps a restored member waiting, and what to do; or "" if nothing does.
func obstacleText(m *restored.Member, latest map[raft.NodeID]hearing) string {
	config := &m.Offer.Base.Config
	name := func(id raft.NodeID) string { x, _ := config.Member(id); return x.Name }
	var list []string
	switch o := m.Obstacle(); {
	case o.Serving != nil && o.Serving.Cluster == raft.ClusterID{}:
		return fmt.Sprintf("%s runs an earlier release, and may serve, so this restored server does not start a cluster. "+
			"If the restore is to replace that server's cluster, stop it, and restore it with this release", name(o.Serving.ID))
	case o.Serving != nil:
		return fmt.Sprintf("%s serves in the cluster %x, which does not expect this restored server, so this server does not start a second cluster. If the restore is to replace that cluster, "+
			"stop its members, and restore them too. In any case keep this data directory, which may have the only copy of the restored data. "+
			"Only if that cluster has all that you need, let this server join it with another --data-dir, as after a lost disk",
			name(o.Serving.ID), o.Serving.Cluster[:])
	case o.Unrelated != nil:
		for _, x := range o.Unrelated {
			list = append(list, fmt.Sprintf("%s has %s of cluster %016x", name(x.ID), reachOf(x), x.File.Origin))
		}
		return "the restored members refuse to serve, since none of their files is known to have all that the others have: " + strings.Join(list, ", ") +
			". Choose one file. Stop each server that has another, restore the chosen file there, and start it again"
	case o.Repeated != nil:
		for _, x := range o.Repeated {
			if x.MyID == restored.UnknownID {
				list = append(list, name(x.ID)+" has no myid")
			} else if x.MyID != "" {
				list = append(list, fmt.Sprintf("%s has myid %s", name(x.ID), cli.Printable(x.MyID)))
			}
		}
		return fmt.Sprintf("this server waits for the data of %d different members of ZooKeeper, since fewer may lack writes that were acknowledged: %s. "+
			"Start the other voters, if they have imported other members. Otherwise stop the servers, and run veche restore again on each: "+
			"with its own member's directory, or with the other members as --zookeeper-other", len(config.Voters)/2+1, strings.Join(list, ", "))
	case o.Absent != nil:
		for _, id := range o.Absent {
			x, _ := config.Member(id)
			list = append(list, fmt.Sprintf("%s (%s) %s", x.Name, x.PeerAddr, absenceText(latest[id])))
		}
		slices.Sort(list)
		return fmt.Sprintf("this server waits until %d of the %d voters are restored and started: %s", len(config.Voters)/2+1, len(config.Voters), strings.Join(list, "; "))
	}
	return ""
}

// absenceText returns why a member does not count for the agreement.
func absenceText(h hearing) string {
	switch r := h.report; {
	case h.err != nil:
		return "does not answer: " + cli.Printable(cli.PlainPathError(h.err).Error())
	case r == nil:
		return "has not answered yet"
	case r.ID != h.from:
		return "is not the server that the list names"
	case r.State == nil:
		return "runs with a data directory that was not restored with this list"
	case r.State.Begun:
		return "has begun a cluster that has no leader: start its other members. If they are lost, run veche recover there, since it may have taken writes"
	}
	return "was restored with other members: give all the same --initial-cluster"
}

// unadoptedWarning returns what to do about restored data that the cluster lacks, or "".
func (m *Member) unadoptedWarning() string {
	r := m.restored
	if r == nil || !datadir.Exists(r.Unadopted(m.cfg.DataDir)) {
		return ""
	}
	return fmt.Sprintf("this server was restored from %s, at %s, which may have writes that the cluster lacks: the others had begun without it, at %s. "+
		"Its data are kept in %s, and are not served. To use them instead, and lose all writes since the restore, stop all servers and restore that file on each. "+
		"If the file is gone, that folder is the only copy, and veche recover takes it. To end this warning, move that folder elsewhere", r.Path, reachOf(&r.Offer), reachOf(&r.Plan.Source), r.Unadopted(m.cfg.DataDir))
}

// reachOf says how far the data of a restored file go.
func reachOf(o *restored.Offer) string {
	if o.Tree {
		return fmt.Sprintf("zxid %#x", o.File.Index)
	}
	return fmt.Sprintf("revision %d", o.File.Revision)
}
