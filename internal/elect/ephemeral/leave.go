package ephemeral

import (
	"context"
	"sync"
	"time"

	"veche/internal/elect/voter"
	"veche/internal/rules/founding/diskless"
	"veche/raft"
)

// Retire has another candidate take over this one's vote, if there is one. It does not wait.
func (n *Node) Retire() {
	go n.step(func(diskless.Time) { n.rules.Wants(diskless.Retire) })
}

// Leave waits for another candidate to take over the vote, and then ends this one. told is when the process
// was told to end. Once hasty returns true, a last voter waits for no successor that cannot vote yet.
func (n *Node) Leave(told time.Time, hasty func() bool) {
	var others []string
	n.step(func(diskless.Time) {
		n.rules.Wants(diskless.Leave)
		others = n.rules.Farewell()
	})
	var farewell sync.WaitGroup
	farewell.Go(func() { n.sayFarewell(others) })
	n.handOver(told, hasty)
	farewell.Wait()

	var sole raft.NodeID
	var server *voter.Seated
	n.step(func(diskless.Time) { // it ends the server, which must not outlast the port
		sole, server = n.rules.Sole(), n.seat.server
		n.stop()
	})
	n.ports.close()
	n.tasks.Wait()
	n.worker.close(sole, server)
	n.client.CloseIdleConnections()
	n.seat.home.remove()
}

// sayFarewell sends the Status to some members.
// One of a crowd tells only the leader, to spare the others the handshakes.
func (n *Node) sayFarewell(members []string) {
	if n.crowd.Load() != 0 {
		members = members[:min(1, len(members))]
	}
	ctx, cancel := context.WithTimeout(n.ctx, farewellMax)
	defer cancel()
	n.askAll(ctx, members, request{})
}

// handOver returns when the rules let the candidate end. It logs what it waits for, and any harm that its end does.
func (n *Node) handOver(told time.Time, hasty func() bool) {
	since := func(t time.Time) diskless.Time { return diskless.Time(time.Since(t).Milliseconds()) }
	for began, logged := time.Now(), ""; ; {
		var what string
		var changed <-chan struct{}
		n.step(func(now diskless.Time) {
			what, changed = n.rules.Awaits(now, diskless.Departure{Told: since(told), Idle: since(began), Hasty: hasty()}), n.changed
			switch {
			case what != "", n.rules.Seat == nil, n.rules.Removed():
			case n.rules.Strands(now):
				n.log.Warn("this is the last voter, and no other candidate is ready to vote; the cluster ends with " +
					"its stored values, and the others bootstrap a new one. To avoid that, start new pods before the " +
					"old ones stop")
			case !n.rules.Last():
				n.log.Warn("no other candidate has taken over the vote, so the cluster treats this voter as failed; "+
					"in a deploy, start new pods before the old ones stop", "waited",
					time.Since(began).Round(time.Second))
			case logged != "" && hasty():
				n.log.Info("the wait was interrupted during the shutdown, so this voter ends at once", "for", logged)
			}
		})
		if what == "" {
			return
		}
		if what != logged && time.Since(began) > reportAfter {
			logged = what
			left := max(diskless.LingerMax-since(told), diskless.HandoverMax-since(began))
			n.log.Info("this voter waits before it ends, so that the cluster outlasts its shutdown; no action "+
				"is needed", "for", what, "at_most", (time.Duration(left) * time.Millisecond).Round(time.Second))
		}
		n.pause(changePause, changed)
	}
}
