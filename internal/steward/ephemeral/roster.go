package ephemeral

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/steward/kube"
	"veche/raft"
	"veche/store"
)

// A clerk does the chores of a candidate with a roster. One goroutine sends all requests to Kubernetes, and makes all changes of members.
type clerk struct {
	*Node
	api    *kube.Client
	due    chan struct{}
	warned time.Time // when a failure was last logged; zero after a success

	// The server must not wait for Node.mu, which is held while it stops.
	wanted, granted atomic.Int64 // roster.Seconds
}

// newClerk returns the clerk of a candidate that has its home, and the settings for its rules.
func newClerk(n *Node) (*clerk, *diskless.PodSettings, error) {
	lease := n.cfg.Ephemeral.Lease
	api, err := kube.Open(&n.cfg.Platform, lease.Name, lease.Port)
	if err != nil {
		return nil, nil, cli.Usagef("%v", err)
	}
	// An application may hold a term from an earlier steward. The file lasts at least as long as the container.
	mark, err := os.OpenFile(filepath.Join(filepath.Dir(n.seat.home.Name()), "veche-pod-"+filepath.Base(api.Pod.UID)), os.O_CREATE|os.O_EXCL, 0o600)
	settings := &diskless.PodSettings{ID: api.Pod, TTL: secondsOf(lease.TTL), First: err == nil && mark.Close() == nil && !lease.Later}
	return &clerk{Node: n, api: api, due: make(chan struct{}, 1)}, settings, nil
}

// secondsOf returns the length of the lease that a server may grant for a TTL.
func secondsOf(ttl time.Duration) roster.Seconds {
	return max(roster.Seconds((ttl+time.Second-1)/time.Second), store.LeaseTTLMin)
}

// stepped is called in each step, before a server is started.
func (c *clerk) stepped() { c.granted.Store(int64(c.rules.Grants(roster.Seconds(c.wanted.Swap(0))))) }

// cover waits until the Roster records a TTL.
func (c *clerk) cover(ctx context.Context, ttl time.Duration) error {
	for wanted := int64(secondsOf(ttl)); c.granted.Load() < wanted; {
		c.wanted.Store(wanted)
		c.wakeUp()
		select {
		case <-time.After(changePause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// remind wakes the clerk if it has a chore. The caller holds mu.
func (c *clerk) remind(now diskless.Time) {
	if c.rules.Chore(now) != diskless.Rest {
		select {
		case c.due <- struct{}{}:
		default:
		}
	}
}

// run does the chores until the candidate ends.
func (c *clerk) run() {
	pause := changePause
	retry := func() { c.pause(c.spread(pause), nil); pause = min(2*pause, chorePauseMax) }
	for c.ctx.Err() == nil && !c.findSelf() {
		retry()
	}
	for c.ctx.Err() == nil {
		var chore diskless.Chore
		var state diskless.State
		c.step(func(now diskless.Time) { chore = c.rules.Chore(now); state, _ = c.rules.State(now) })
		switch {
		case chore == diskless.Rest && state == diskless.Ready:
			c.pause(time.Hour, c.due)
		case chore == diskless.Rest:
			c.pause(choreCheckEvery, c.due)
		case c.work():
			pause = changePause
		default:
			retry()
		}
	}
}

// findSelf tells the rules where the candidate runs. Until then it takes no part, since founders may overlook a pod without the label.
func (c *clerk) findSelf() bool {
	ctx, cancel := context.WithTimeout(c.ctx, apiMax)
	defer cancel()
	pod, err := c.api.Self(ctx)
	addr := c.cfg.AdvertisePeer
	if err == nil && addr == "" { // the pod's status may lack its address for a second
		addr, err = c.ownTowards(ctx, []string{c.api.Server})
	}
	if err != nil {
		return c.failed(err, false)
	}
	c.step(func(now diskless.Time) {
		c.rules.Listed(now, nil, addr)
		c.rules.RunsOn(pod.Machine)
	})
	return true
}

// work reads the Roster, and does what is due then. It reports whether that has succeeded.
func (c *clerk) work() (ok bool) {
	ctx, cancel := context.WithTimeout(c.ctx, apiMax)
	defer cancel()
	lease, err := c.api.Read(ctx)
	if err != nil {
		defer c.passLeadership()
		return c.failed(err, true)
	}
	var chore diskless.Chore
	var joined bool
	c.step(func(now diskless.Time) {
		c.rules.Read(now, lease.Roster, lease.Revision)
		chore, joined = c.rules.Chore(now), c.stamp.Leader != "" || c.seat.server != nil
	})
	switch chore {
	case diskless.Record:
		ok = c.record(lease)
	case diskless.Survey:
		ok = c.survey(lease)
	default:
		ok = true
	}
	if ok && (chore != diskless.Rest || joined) { // a read between two surveys does not show that those work
		c.succeeded()
	}
	return ok
}

// record brings the Roster up to date, and then changes the members.
func (c *clerk) record(lease *kube.Lease) bool {
	server := c.serving.Load()
	if server == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(c.ctx, changeMax)
	defer cancel()
	term := server.Confirm(ctx)
	var entry diskless.Entry
	var before raft.Configuration
	c.step(func(now diskless.Time) { entry, before = c.rules.Entry(now, term), c.rules.View().Config })
	if entry.Roster != nil && !c.write(lease, entry.Roster) {
		return false
	}
	if entry.Roster != nil && lease.Roster.Blank() {
		c.log.Warn("something has reset the roster in the Lease; this leader has written it again", "lease", c.cfg.Ephemeral.Lease.Name)
	}
	return term != 0 && (entry.Changes == nil || c.change(server, term, &before, entry.Changes))
}

// survey lists the pods, asks their candidates, and founds a cluster if the rules say so.
func (c *clerk) survey(lease *kube.Lease) bool {
	var voters []roster.PodID
	c.step(func(diskless.Time) { voters = c.rules.Voters() })
	ctx, cancel := context.WithTimeout(c.ctx, listMax)
	defer cancel()
	pods, err := c.api.Pods(ctx, voters)
	if err != nil {
		return c.failed(err, false)
	}
	var addrs []string
	var limit diskless.Time
	var asks bool
	if c.step(func(now diskless.Time) { addrs, limit, asks = c.rules.Respondents(now, pods) }); !asks {
		return true
	}
	replies := c.askAll(c.ctx, addrs, request{limit: time.Duration(limit) * time.Millisecond})
	if c.ctx.Err() != nil {
		return false
	}
	var claim *roster.Roster
	c.step(func(now diskless.Time) { claim = c.rules.Surveyed(now, time.Now().UnixMicro(), pods, replies) })
	return claim == nil || c.write(lease, claim)
}

// write replaces the Roster that was read. After a failure, the next read shows the outcome.
func (c *clerk) write(lease *kube.Lease, r *roster.Roster) bool {
	ctx, cancel := context.WithTimeout(c.ctx, apiMax)
	defer cancel()
	if err := c.api.Write(ctx, lease, *r); errors.Is(err, kube.ErrConflict) {
		return false
	} else if err != nil {
		return c.failed(err, false)
	}
	c.step(func(now diskless.Time) { c.rules.Wrote(now, *r) })
	return true
}

// passLeadership lets another voter lead if only that one reaches the API server.
func (c *clerk) passLeadership() {
	var heir raft.NodeID
	if c.step(func(now diskless.Time) { heir = c.rules.Heir(now) }); heir != 0 && c.StepAside(c.ctx, uint64(heir), c.cfg.Ephemeral.Lease.TTL) == nil {
		c.log.Info("moved Raft's leadership to a voter that can read the roster")
	}
}

// close ends the clerk after run has returned. It records that the last voter has stopped, if that was
// this one, so that the next founder need not wait.
func (c *clerk) close(last raft.NodeID, server *daemon.Seated) {
	defer c.api.Close()
	if last == 0 || server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), closeMax)
	defer cancel()
	lease, err := c.api.Read(ctx)
	if err == nil {
		if r, ok := lease.Roster.Close(last, server.Idle(), server.State().Revision); ok {
			err = c.api.Write(ctx, lease, r)
		}
	}
	if err != nil && !errors.Is(err, kube.ErrConflict) {
		c.log.Warn("the end of the cluster was not recorded, so the next one waits for the TTL", "err", err)
	}
}

// failed records and logs the error of a request, and returns false.
func (c *clerk) failed(err error, read bool) bool {
	c.step(func(diskless.Time) { c.rules.Failed(err.Error(), read) })
	level := slog.LevelWarn
	if _, lacks := errors.AsType[*kube.Lack](err); lacks {
		level = slog.LevelError
	}
	if c.ctx.Err() == nil && time.Since(c.warned) >= apiReportEvery {
		c.warned = time.Now()
		c.log.Log(c.ctx, level, "a request to Kubernetes has failed; terms go on, but no voter is replaced and no cluster is founded", "err", err)
	}
	return false
}

func (c *clerk) succeeded() {
	if !c.warned.IsZero() {
		c.warned = time.Time{}
		c.step(func(diskless.Time) { c.rules.Succeeded() })
		c.log.Info("the requests to Kubernetes succeed again")
	}
}
