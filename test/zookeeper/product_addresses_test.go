package zookeeper

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

// greetFrom makes one attempt to open or resume a session.
func greetFrom(bed *testbed.Cluster, dial network.DialFunc, hello zkwire.Hello) (client, error) {
	hello.Timeout = int32(patient.Milliseconds())
	c, err := zktest.Greet(must(dial(bed.Context(), "tcp", bed.Members[0].ZooKeeperAddr())), hello)
	return client{c, bed}, err
}

// leak opens sessions until one is refused.
func leak(bed *testbed.Cluster, dial network.DialFunc) (all []client) {
	for {
		c, err := greetFrom(bed, dial, zkwire.Hello{})
		if err != nil {
			return all
		}
		all = append(all, c)
	}
}

// Goal: by default one address gets all connections, and yet the sessions of another resume at once, with their watches.
// Method: there are more of those than the reserve has slots.
func TestAddress_CannotKeepOthersOut(t *testing.T) {
	testenv.Long(t)
	virtual(t, 1, testbed.Options{Memory: smallContainer}, func(bed *testbed.Cluster) {
		n1, leaking, other := bed.Members[0], bed.Add("leaking").Sockets().Dialer(0), bed.Add("other").Sockets().Dialer(0)
		masters := make([]client, 100)
		for i := range masters {
			masters[i] = must(greetFrom(bed, other, zkwire.Hello{}))
			testenv.Check(bed, masters[i].Close())
		}
		leaked := leak(bed, leaking)
		n1.MustLog("limit=connections")
		for i, c := range masters {
			resumed, err := greetFrom(bed, other, c.Hello)
			testenv.Check(bed, err)
			masters[i] = resumed
		}
		for _, c := range masters {
			c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSetWatches, Known: &zkwire.KnownWatches{Absent: []string{"/signal"}}})
		}
		leak(bed, leaking)
		leaked[0].expect(zkwire.OK, create("/signal", "", 0))
		for _, c := range masters {
			c.event()
		}
		n1.MustLog("limit=address_share")
	})
}

// Goal: the setting limits each address by itself. One at its limit can still replace a connection, and ask four-letter commands.
func TestAddress_HasItsLimit(t *testing.T) {
	virtual(t, 1, testbed.Options{Memory: smallContainer, Flags: []string{"--zookeeper-max-client-connections=3"}}, func(bed *testbed.Cluster) {
		n1, dial := bed.Members[0], bed.Add("first").Sockets().Dialer(0)
		first, second := leak(bed, dial), leak(bed, network.DialOf(bed.Context()))
		if len(first) != 3 || len(second) != 3 || fourLetters(bed, "tcp", n1.ZooKeeperAddr(), "ruok") != "imok" {
			bed.Fatalf("the addresses get %d and %d connections, or no answer to ruok", len(first), len(second))
		}
		n1.MustLog("see --zookeeper-max-client-connections", "max=3")
		resumed := must(greetFrom(bed, dial, first[0].Hello))
		if first[0].awaitHangUp(); len(leak(bed, dial)) > 0 {
			bed.Fatal("the connection that has replaced another does not count")
		}
		testenv.Check(bed, resumed.Close())
		bed.Until("its place is free", func() bool { return len(leak(bed, dial)) == 1 })
	})
}

// Goal: an address keeps only as many connections without a whole hello as its limit, and they cost it no session and no probe.
// Method: the second round sends one byte on each, and needs the places that the first has freed.
func TestAddress_HasFewSilentConnections(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--zookeeper-max-client-connections=3"}}, func(bed *testbed.Cluster) {
		n1, dial := bed.Members[0], network.DialOf(bed.Context())
		for round := range 2 {
			silent, kept := make([]net.Conn, 8), 0
			for i := range silent {
				if silent[i] = must(dial(bed.Context(), "tcp", n1.ZooKeeperAddr())); round > 0 {
					must(silent[i].Write([]byte{0}))
				}
			}
			bed.Pass(2 * time.Second)
			session := must(greetFrom(bed, dial, zkwire.Hello{}))
			bed.Pass(2 * time.Second)
			session.expect(zkwire.OK, get("/"))
			answer := fourLetters(bed, "tcp", n1.ZooKeeperAddr(), "ruok")
			for _, c := range silent {
				testenv.Check(bed, c.SetReadDeadline(time.Now().Add(time.Millisecond)))
				if _, err := c.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
					kept++
				}
				testenv.Check(bed, c.Close())
			}
			if kept != 3 || answer != "imok" {
				bed.Fatalf("round %d keeps %d connections, and ruok gets %q", round, kept, answer)
			}
		}
		n1.MustLog("max=3 silent=true")
	})
}

// Goal: a follower takes an ACL for IPv6, between reads, and only that raises the floor. A backup keeps both.
func TestAddress_OfIPv6InAnACL(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		m := bed.Follower()
		c, q := open(bed, m, patient), create("/six", "", 0)
		c.expect(zkwire.OK, create("/four", "", 0))
		before := m.Status().Floor
		q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "ip", ID: "::/0"}}}
		c.expectAll(q, get("/four"), set("/four", ""))
		c.expect(zkwire.NoAuth, get("/six"))
		bed.Until("the floor has risen", func() bool { return before < 6 && m.Status().Floor == 6 })
		backup := m.Backup()
		bed.StopAll()
		m.Wipe()
		m.Restore(backup, m)
		m.Serve("--initial-cluster=" + testbed.List(m))
		if open(bed, m, patient).expect(zkwire.NoAuth, get("/six")); m.Status().Floor != 6 {
			bed.Errorf("the restored cluster has the floor %d", m.Status().Floor)
		}
	})
}
