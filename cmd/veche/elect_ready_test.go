package main

import (
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a steward is not ready while the store has no room for a candidate, even before it campaigns.
// Method: keys with a lease take all that the voters' full disks allow.
func TestReady_NeedsRoomInTheStore(t *testing.T) {
	withVoters(t, "listed", 200, func(c *testbed.Cluster) {
		a, guest := c.Members[0], c.Add("guest")
		fillDisks(c.Others(guest)...)
		c.Pass(3 * time.Second)
		lease := a.Grant(time.Hour)
		putUntilRefused(c, a, lease)
		guest.Elect("--endpoints=" + a.PeerAddr())
		for _, m := range c.Members {
			m.App().AwaitUnready("cannot enter a queue", "disk")
		}
		guest.App().Say("campaign job")
		guest.MustLog("WARN", "the cluster has no room for this candidate")
		_, err := pb.NewLeaseClient(a.Conn()).LeaseRevoke(c.Context(), &pb.LeaseRevokeRequest{ID: lease})
		testenv.Check(c, err)
		awaitReadyLine(c, c.Members...)
	})
}

// Goal: the same holds if there is room for a lease, but not for this candidate's key.
func TestReady_NeedsRoomForItsKey(t *testing.T) {
	testbed.Options{Flags: []string{"--quota-backend-bytes=100000"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		server := c.Members[0]
		server.Put("large", strings.Repeat("x", 60_000), server.Grant(10*time.Second))
		guest := c.Add("guest")
		guest.Flags = nil
		app := guest.Elect("--endpoints="+server.ClientAddr(), "--ttl=10m")
		app.Say("campaign job %s", strings.Repeat("x", 60_000))
		app.AwaitUnready("cannot enter a queue")
		server.Put("more", strings.Repeat("x", 20_000), 0) // so that the history goes early
		app.MustHear("elected job")
		awaitReadyLine(c, guest)
	})
}
