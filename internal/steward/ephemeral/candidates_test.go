package ephemeral_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var withSecret = testbed.Options{Secret: true}

// candidate starts a steward that is in no queue, and waits for its hello.
func candidate(m *testbed.Member, flags ...string) *testbed.Member {
	m.Elect(append([]string{"--ephemeral", "--ttl=10s"}, flags...)...).MustHear("hello 1")
	return m
}

func joiner(m, seed *testbed.Member, flags ...string) *testbed.Member {
	return candidate(m, append(flags, "--listen-peer="+m.PeerAddr(), "--join="+seed.PeerAddr())...)
}

// founders starts three listed candidates, and waits until they are ready.
func founders(bed *testbed.Cluster) (a, b, c *testbed.Member) {
	a, b, c = bed.Add("a"), bed.Add("b"), bed.Add("c")
	for _, m := range bed.Members {
		candidate(m, "--peers="+testbed.List(a, b, c))
	}
	bed.AwaitReady(a, b, c)
	return a, b, c
}

// token has a candidate that never votes win an election, and returns its token.
func token(bed *testbed.Cluster, seed *testbed.Member) int64 {
	probe := bed.Add("probe")
	app := probe.Elect("--ttl=10s", "--endpoints="+seed.PeerAddr())
	won := app.Win("probe")
	app.Say("withdraw probe")
	app.Say("done probe %d", won)
	probe.Stop()
	return won
}

// Goal: after the loss of a majority the candidates begin again, with larger tokens and without the values, and the survivor says so.
func TestEphemeral_BeginsAgain(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := founders(bed)
		a.Put("lost", "yes", 0)
		first := token(bed, a)
		b.Kill()
		c.Kill()
		a.App().AwaitUnready(b.PeerAddr(), c.PeerAddr())
		b.Start()
		c.Start()
		a.MustLog("has begun again")
		bed.AwaitReady(a, b, c)
		if next := token(bed, b); next <= first {
			bed.Errorf("the token %d follows %d", next, first)
		}
		a.MustLack("lost")
		a.App().Say("ready 2")
		a.App().MustHear("ready 2")
	})
}

// Goal: joiners are clients while the listed candidates vote, take their votes when those end, and give them back. Requests work
// at any candidate. A list that has lost a majority does not begin again while a joiner may vote.
func TestEphemeral_Joiners(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := founders(bed)
		j3 := joiner(bed.Add("j3"), a)
		j4, j5 := joiner(bed.Add("j4"), j3), joiner(bed.Add("j5"), b)
		bed.AwaitReady(j3, j4, j5)
		j4.AwaitVoters(a, b, c)
		first := token(bed, j5)
		a.Stop()
		b.Stop()
		c.Stop()
		j3.AwaitVoters(j3, j4, j5)
		a.Start() // they know no joiner, and would found a cluster unless its leader called them
		b.Start()
		c.Start()
		bed.AwaitReady(a, b, c)
		j3.AwaitVoters(a, b, c)
		if next := token(bed, a); next > first+1000 {
			bed.Errorf("the token has jumped from %d to %d, so the cluster is another one", first, next)
		}

		j4.Stop()
		j5.Stop()
		c.Stop()
		a.AwaitVoters(a, b, j3)
		a.App().Say("ready 3")
		a.App().MustHear("ready 3")
		j3.Pause()
		b.Kill()
		b.Start()
		c.Start()
		a.App().AwaitUnready("cannot begin again")
		j3.Resume()
		a.AwaitVoters(a, b, c)
	})
}

// Goal: a candidate whose disk fails gives its seat to another, and says that it is not ready. Method: its directory becomes a file.
func TestEphemeral_DiskFails(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := founders(bed)
		c.Stop()
		b.Pause() // so that c is added only later
		c.Start()
		c.App().MustHear("hello 1")
		homes, err := filepath.Glob(filepath.Join(c.Dir(), "*"))
		testenv.Check(bed, err)
		testenv.Check(bed, os.RemoveAll(homes[0]))
		testenv.Check(bed, os.WriteFile(homes[0], nil, 0o600))
		b.Resume()
		c.MustLog("ERROR", "cannot run a voter", homes[0])
		c.App().AwaitUnready("has failed")
		a.AwaitVoters(a, b, joiner(bed.Add("j3"), a))
	})
}

// Goal: a second candidate does not make a lone voter depend on it, and yet takes over its vote. It has little to write
// for that, since the voter waits only briefly. A last voter warns if it leaves behind a candidate that cannot vote.
// Method: the disks are large enough for a server's largest segments.
func TestEphemeral_OneReplica(t *testing.T) {
	testbed.Options{Secret: true, Disk: 64 << 30}.Virtual(t, 0, func(bed *testbed.Cluster) {
		a := bed.Add("a")
		bed.AwaitReady(candidate(a, "--peers="+testbed.List(a)))
		first := token(bed, a)
		second := joiner(bed.Add("j1"), a)
		bed.AwaitReady(second)
		second.Kill()
		a.AwaitVoters(a)
		last := joiner(bed.Add("j2"), a)
		bed.AwaitReady(last)
		a.Stop()
		last.AwaitVoters(last)
		bed.Pass(0)
		var written int64
		segments, _ := filepath.Glob(filepath.Join(last.Dir(), "*", "*", "*.wal"))
		for _, name := range segments {
			info, err := os.Stat(name)
			testenv.Check(bed, err)
			written += info.Size()
		}
		if written == 0 || written > 2<<20 {
			bed.Errorf("the new voter has written a log of %d bytes", written)
		}
		if next := token(bed, last); next > first+1000 {
			bed.Errorf("the token has jumped from %d to %d, so the cluster is another one", first, next)
		}

		const warning = "this is the last voter"
		joiner(bed.Add("u"), last, "--advertise-peer="+bed.Add("vacant").PeerAddr()).App().AwaitUnready("the leader cannot connect")
		last.Stop()
		if last.MustLog("WARN", warning); strings.Contains(a.Log(), warning) {
			bed.Error("a voter has warned although it had a successor")
		}
	})
}

// Goal: two deployments with one secret and name keep their clusters and values when one gets an address of the other.
// They become one when DNS says that they are. Method: the first listed address changes hands, and stays listed.
func TestEphemeral_TwoDeployments(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		replica := func(dns *testbed.DNS, m *testbed.Member, flags ...string) *testbed.Member { // the hosts file has the name too
			return candidate(m, append(flags, dns.Peers("localhost"), "--dns-delay=2s", "--expect=1", "--listen-peer="+m.PeerAddr())...)
		}
		a, b, c, d, x, e := bed.Add("a"), bed.Add("b"), bed.Add("c"), bed.Add("d"), bed.Add("x"), bed.Add("e")
		live, trial := bed.AddDNS(a, b, c), bed.AddDNS(x)
		replica(live, a)
		replica(live, b)
		replica(live, c)
		a.MustLog("founding a cluster")
		bed.AwaitReady(a, b, c, replica(trial, x))
		b.AwaitVoters(a, b, c)
		b.Put("owner", "live", 0)
		x.Put("owner", "trial", 0)

		a.Kill()
		a.Wipe()
		trial.List(a, x)
		bed.AwaitReady(replica(trial, a, "--name=y"))
		live.List(a, b, c, d)
		replica(live, d)
		replica(bed.AddDNS(a, e), e).App().AwaitUnready(a.PeerAddr(), "another deployment")
		e.Kill()
		b.AwaitVoters(b, c, d)
		awaitOwner(bed, "live", b, c, d)
		awaitOwner(bed, "trial", a, x)

		later := map[bool]string{true: "live", false: "trial"}[token(bed, b) > token(bed, x)]
		live.List(a, b, c, d, x)
		trial.List(a, b, c, d, x)
		awaitOwner(bed, later, a, b, c, d, x)
	})
}

// awaitOwner waits until some candidates read a value, and are ready.
func awaitOwner(bed *testbed.Cluster, want string, all ...*testbed.Member) {
	bed.Helper()
	for _, m := range all {
		bed.Await(func(ctx context.Context) error {
			r, err := pb.NewKVClient(m.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte("owner")})
			if err == nil && (len(r.Kvs) != 1 || string(r.Kvs[0].Value) != want) {
				return fmt.Errorf("%s reads %v, want %q", m, r.Kvs, want)
			}
			return err
		})
	}
	bed.AwaitReady(all...)
}
