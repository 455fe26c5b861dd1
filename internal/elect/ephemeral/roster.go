package ephemeral

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/elect/kube"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
	"veche/internal/state/store"
	"veche/raft"
)

// A witnessWorker does what a candidate has to do with its witness.
// One goroutine sends all requests to Kubernetes, and makes all changes of members.
type witnessWorker struct {
	*Node
	api     *kube.Client
	self    roster.InstanceID
	due     chan struct{}
	abort   context.CancelFunc // ends a wait for a majority; Node.mu guards it
	warned  time.Time          // when a failure was last logged; zero after a success
	level   slog.Level         // of that line
	hold    hold
	written *kube.Lease // as its latest write has left it

	readTook, writeTook time.Duration // the latest requests, whatever their outcomes

	// The server must not wait for Node.mu, which is held while it stops.
	wanted, granted atomic.Int64 // roster.Seconds
}

// newWitnessWorker returns the witness worker of a candidate that has its home, and the settings for its rules.
func newWitnessWorker(n *Node) (*witnessWorker, *witness.Settings, error) {
	w := n.cfg.Ephemeral.Witness
	c := &witnessWorker{Node: n, abort: func() {}, due: make(chan struct{}, 1)}
	settings := &witness.Settings{TTL: secondsOf(w.TTL)}
	settings.Timeout, settings.Term = diskless.Time(w.Timeout.Milliseconds()), diskless.Time(w.TTL.Milliseconds())
	api, err := kube.Open(&n.cfg.Platform, w.Name, w.Port)
	if err != nil {
		return nil, nil, cli.Usagef("%v", err)
	}
	c.api, c.self = api, api.Pod
	// An application may hold a term from an earlier steward. The file lasts at least as long as the container.
	markPath := filepath.Join(filepath.Dir(n.seat.home.dir), "veche-pod-"+filepath.Base(api.Pod.UID))
	mark, err := os.OpenFile(markPath, os.O_CREATE|os.O_EXCL, 0o600)
	settings.Instance, settings.First = api.Pod, err == nil && mark.Close() == nil && !w.Later
	return c, settings, nil
}

// secondsOf returns the length of the lease that a server may grant for a TTL.
func secondsOf(ttl time.Duration) roster.Seconds {
	return max(roster.Seconds((ttl+time.Second-1)/time.Second), store.LeaseTTLMin)
}

// stepped is called in each step, before a server is started.
func (c *witnessWorker) stepped() {
	c.granted.Store(int64(c.rules.Grants(roster.Seconds(c.wanted.Swap(0)))))
	c.applyWitness()
}

// recordTTL waits until the Roster records a TTL.
func (c *witnessWorker) recordTTL(ctx context.Context, ttl time.Duration) error {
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

// remind wakes the witness worker if it has an action. The caller holds mu.
func (c *witnessWorker) remind(now diskless.Time) {
	action := c.rules.Action(now)
	if action == witness.Survey && !c.rules.Last() || action == witness.Secede {
		c.abort()
	}
	c.tendWitness(now)
	if action != witness.Rest {
		select {
		case c.due <- struct{}{}:
		default:
		}
	}
}

// run does the actions until the candidate ends.
func (c *witnessWorker) run() {
	pause := changePause
	retry := func() { pause = c.pauseAfterFailure(pause) }
	for c.ctx.Err() == nil && !c.findSelf() {
		retry()
	}
	for c.ctx.Err() == nil {
		var action witness.Action
		var state diskless.State
		c.step(func(now diskless.Time) {
			action = c.rules.Action(now)
			state, _ = c.rules.State(now)
		})
		switch {
		case action == witness.Rest && state == diskless.Ready:
			c.pause(time.Hour, c.due)
		case action == witness.Rest:
			c.pause(actionCheckEvery, c.due)
		case c.work():
			pause = changePause
		default:
			retry()
		}
	}
}

// pauseAfterFailure waits for about some time, and returns the next one.
func (c *witnessWorker) pauseAfterFailure(pause time.Duration) time.Duration {
	longest := watchPauseMax
	if server := c.serving.Load(); server != nil && server.State().Role == raft.Leader {
		longest = renewPauseMax
	} else if server != nil {
		longest = actionPauseMax
	}
	c.pause(min(pause, longest), nil)
	return min(2*pause, watchPauseMax)
}

// failed records and logs the error of a request, and returns false.
func (c *witnessWorker) failed(err error, read bool) bool {
	c.step(func(diskless.Time) { c.rules.Failed(err.Error(), read) })
	level := slog.LevelWarn
	if _, lacks := errors.AsType[*kube.Lack](err); lacks {
		level = slog.LevelError
	}
	if c.ctx.Err() == nil && (time.Since(c.warned) >= apiReportEvery || level > c.level) {
		c.warned, c.level = time.Now(), level
		effect := "this candidate keeps trying"
		if c.serving.Load() != nil {
			effect = "the master stays until the last renewal of the Lease object runs out"
		}
		c.log.Log(c.ctx, level, "a request to Kubernetes has failed; "+effect, "err", err)
	}
	return false
}

func (c *witnessWorker) succeeded() {
	if !c.warned.IsZero() {
		c.warned = time.Time{}
		c.step(func(diskless.Time) { c.rules.Succeeded() })
		c.log.Info("the requests to Kubernetes succeed again")
	}
}
