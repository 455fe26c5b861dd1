package whole

import (
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/secret"
)

const isClient, takesOver = "this one is a client of the cluster", "taking over the peer port"

// A kind returns the flags with which some machines are a cluster.
type kind func(c *testbed.Cluster, machines []*testbed.Member) []string

func withDisks(_ *testbed.Cluster, machines []*testbed.Member) []string {
	return []string{"--peers=" + testbed.List(machines...)}
}

func withWitness(c *testbed.Cluster, machines []*testbed.Member) []string {
	return inPods(c.AddKubernetes(), machines...)
}

// inPods makes a pod of each machine, and returns the flags of its candidates.
func inPods(k *testbed.Kubernetes, machines ...*testbed.Member) []string {
	for _, m := range machines {
		k.AddPod(m, testbed.Pod{})
	}
	return []string{k.Witness()}
}

// addWorkers adds a machine with several processes.
func addWorkers(c *testbed.Cluster, name string, n int) []*testbed.Member {
	all := []*testbed.Member{c.Add(name)}
	for len(all) < n {
		all = append(all, all[0].Beside(fmt.Sprint(name, len(all)+1)))
	}
	return all
}

// electAll starts all processes, as a cluster of some machines.
func electAll(c *testbed.Cluster, k kind, machines ...*testbed.Member) {
	flags := append(k(c, machines), fmt.Sprint("--ttl=", ttl))
	for _, m := range c.Members {
		m.Elect(flags...)
	}
}

// awaitReady waits until the steward of an application that the test plays itself is ready.
func awaitReady(c *testbed.Cluster, m *testbed.Member) {
	c.Helper()
	c.Until(m.Name+" is ready", func() bool { m.App().Say("ready 0"); return m.App().MustHear("ready 0") == "ready 0" })
}

// lead makes a process the master, and returns a check that its term has gone on since.
func (r *run) lead(m *testbed.Member) (lasts func()) {
	r.Helper()
	masters := r.newMasters("app")
	masters.campaign(m)
	masters.awaitWrite()
	token := masters.lastToken()
	return func() {
		r.Helper()
		r.Pass(2 * ttl)
		if masters.awaitWrite(); masters.lastToken() != token {
			r.Fatalf("the term of %s has ended", m)
		}
	}
}

// Goal: the term of a secondary process outlasts all that happens to the primaries, and each has exactly one successor.
// Method: four workers start before there is a cluster. The master is paused for the moment in which it would get the
// port, until it is the last one.
func TestSecondary_OutlastsThePrimaries(t *testing.T) {
	for name, k := range testenv.NamedRows("disks, one, plain", map[string]struct {
		testbed.Options
		kind
		alone bool
	}{
		"disks":             {testbed.Options{TLS: true}, withDisks, false},
		"disks, one, plain": {testbed.Options{}, withDisks, true},
		"disks, one":        {testbed.Options{Secret: true}, withDisks, true},
		"witness":           {testbed.Options{Secret: true}, withWitness, false},
	}) {
		t.Run(name, func(t *testing.T) {
			k.Virtual(t, 0, func(c *testbed.Cluster) {
				workers := addWorkers(c, "a", 4)
				holder, master, machines := workers[0], workers[3], workers[:1:1]
				if !k.alone {
					machines = append(machines, c.Add("b"), c.Add("c"))
				}
				flags := append(k.kind(c, machines), fmt.Sprint("--ttl=", ttl))
				for _, m := range c.Members {
					m.Elect(append([]string{"--listen-client=" + m.ClientAddr(), "--listen-http=" + m.HTTPAddr()}, flags...)...)
				}
				master.MustLog(isClient)
				awaitReady(c, workers[1])
				lasts := newRun(c, 1).lead(master)
				if !k.alone {
					holder.Pause()
					lasts()
					workers[1].App().AwaitUnready("does not answer")
					holder.Resume()
					lasts()
				}
				for _, end := range []func(*testbed.Member){(*testbed.Member).Kill, (*testbed.Member).Kill, (*testbed.Member).Stop} {
					if workers = slices.DeleteFunc(slices.Clone(workers), func(m *testbed.Member) bool { return m == holder }); len(workers) > 1 {
						master.Pause()
					}
					end(holder)
					c.Pass(ttl / 20)
					master.Resume()
					lasts()
					holders := slices.DeleteFunc(slices.Clone(workers), func(m *testbed.Member) bool { return !strings.Contains(m.Log(), takesOver) })
					if len(holders) != 1 {
						c.Fatalf("%v have taken the port", holders)
					}
					holder = holders[0]
					holder.AwaitVoters(machines...)
				}
			})
		})
	}
}

// Goal: a sole voter does not wait for a paused process when it leaves, so the term of a third one goes on.
func TestSecondary_DelaysNoPrimaryWhilePaused(t *testing.T) {
	testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		a := addWorkers(c, "a", 3)
		electAll(c, withDisks, a[0])
		a[1].App().Win("other")
		lasts := newRun(c, 1).lead(a[2])
		a[1].Pause()
		a[0].Stop()
		lasts()
		a[2].MustLog(takesOver)
	})
}

// Goal: secondary processes wait for as long as a restored voter does, say so, and take its place meanwhile.
func TestSecondary_WaitsWithARestoredVoter(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		backup := c.Members[0].Backup()
		c.Members[0].Stop()
		a, b := addWorkers(c, "a", 3), c.Add("b")
		machines := []*testbed.Member{a[0], b}
		for _, m := range machines {
			m.Restore(backup, machines...)
		}
		for _, m := range a {
			m.Elect(withDisks(c, machines)...)
		}
		c.Pass(time.Minute)
		a[1].MustLog("waits for the other restored voters")
		a[0].Stop()
		c.Pass(time.Second)
		b.Elect(withDisks(c, machines)...)
		a[1].App().Win("one")
		a[2].App().Win("two")
	})
}

// Goal: a secondary process keeps its term while all voters are replaced, although its primary is paused.
// One of the newcomers has a secondary process too.
func TestSecondary_FollowsTheVotersWithoutItsPrimary(t *testing.T) {
	testenv.Long(t)
	testbed.Options{TLS: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		k, a := c.AddKubernetes(), addWorkers(c, "a", 2)
		old := []*testbed.Member{a[0], c.Add("b"), c.Add("c")}
		flags := append(inPods(k, old...), fmt.Sprint("--ttl=", ttl))
		for _, m := range c.Members {
			m.Elect(flags...)
		}
		a[0].AwaitVoters(old...)
		lasts := newRun(c, 1).lead(a[1])
		a[0].Pause()
		d, e, f := addWorkers(c, "d", 2), c.Add("e"), c.Add("f")
		inPods(k, d[0], e, f)
		for _, m := range append(d, e, f) {
			m.Elect(flags...)
			awaitReady(c, m)
		}
		for _, m := range old[1:] {
			lasts()
			m.Stop()
		}
		lasts()
		e.AwaitVoters(d[0], e, f)
	})
}

// Goal: a founder waits for the term of a secondary process, and all processes then use the new cluster.
// Method: the only voter is killed while such a master has the longest TTL.
func TestSecondary_BeginsAgainAfterItsTerm(t *testing.T) {
	testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		a, masters := addWorkers(c, "a", 3), newRun(c, 1).newMasters("app")
		flags := withWitness(c, a[:1])
		for k, ttl := range []string{"2s", "10s", "2s"} {
			a[k].Elect(append(flags, "--ttl="+ttl)...)
		}
		masters.campaign(a[1])
		masters.awaitWrite()
		masters.campaign(a[2])
		a[1].Pause()
		a[0].Kill()
		a[2].MustLog(takesOver)
		masters.awaitTerm()
		a[1].Resume()
		a[1].MustLog("the cluster has begun again")
		masters.tenure.Store(int64(time.Second))
		a[1].MustLog("msg=elected")
	})
}

// Goal: a voter that has joined servers is shared, each process has the rights of its own user, and the servers
// stand in for a paused primary.
func TestSecondary_JoinsAsItsOwnUser(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 2, func(c *testbed.Cluster) {
		r, servers, a := newRun(c, 1), slices.Clone(c.Members), addWorkers(c, "a", 3)
		elect := func(m *testbed.Member, user string) *testbed.Application {
			return m.Elect("--join="+servers[0].ClientAddr(), "--listen-peer="+m.PeerAddr(), "--user="+user, fmt.Sprint("--ttl=", ttl))
		}
		elect(a[0], "root:r")
		elect(a[1], "app:a")
		servers[0].AwaitVoters(servers[0], servers[1], a[0])
		(&service{group: group{run: r, machines: servers}}).enableUsers()
		lasts := r.lead(a[1])
		elect(a[2], "app:a").Say("campaign private")
		a[2].MustExit("permission denied")
		elect(a[2], "app:wrong")
		a[2].MustExit("invalid user ID or password")
		a[0].Pause()
		lasts()
	})
}

// Goal: a process that differs from the primary says how, and takes the port if the primary was only its predecessor.
func TestSecondary_RefusesAnotherCandidate(t *testing.T) {
	testenv.Long(t)
	for _, row := range []struct {
		kind
		suffix, cause string // of another value for its first flag
	}{
		{withDisks, ",b=127.77.9.9:7000", "it has --peers="},
		{withWitness, "-other", "kubernetes:job-other"},
	} {
		testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
			a := addWorkers(c, "a", 2)
			flags, file := row.kind(c, a[:1]), c.TempDir()+"/secret"
			testenv.Check(c, os.WriteFile(file, []byte(secret.New()), 0o600))
			a[0].Elect(flags...)
			causes := map[string]string{
				"--secret-file=" + file:            "secret",
				"--cluster-token=other":            "other",
				flags[0] + row.suffix:              row.cause,
				"--listen-http=" + a[0].HTTPAddr(): "it has no --listen-http",
			}
			if strings.HasPrefix(flags[0], "--peers") {
				causes["--data-dir="+c.TempDir()] = "it has --data-dir="
			}
			others := map[*testbed.Member]string{}
			for flag, cause := range causes {
				m := a[0].Beside(flag)
				m.Elect(append(slices.Clone(flags), flag)...)
				others[m] = cause
			}
			for m, cause := range others {
				m.MustExitWith(cli.Usage, "is in use by a process", cause)
			}
			a[1].Elect(append(flags, "--heartbeat=40ms")...)
			a[1].MustLog("waiting for the process that holds", "--heartbeat")
			a[0].Stop()
			a[1].App().Win("job")
		})
	}
}

// Goal: a server, a web server and a program that says nothing are no primaries.
func TestSecondary_RefusesAnotherProgram(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		beside, web, mute, began := c.Add("a"), c.Add("b"), c.Add("c"), time.Now()
		beside.IP = c.Members[0].IP
		for m, answer := range map[*testbed.Member]string{web: "HTTP/1.1 400 Bad Request\r\n\r\n", mute: ""} {
			l, err := m.Sockets().Listen(m.PeerAddr())
			testenv.Check(c, err)
			defer l.Close()
			go answerAll(l, answer)
			m.Elect(withDisks(c, []*testbed.Member{m})...)
		}
		beside.Elect("--peers=" + testbed.List(beside))
		beside.MustExitWith(cli.Usage, "a server")
		web.MustExitWith(cli.Usage, "another program")
		if mute.MustExitWith(cli.Usage, "it does not answer"); time.Since(began) >= time.Minute {
			c.Error("a package would have given up before it learns the cause")
		}
	})
}

func answerAll(l net.Listener, answer string) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		_, _ = io.WriteString(conn, answer) // the test sees what has arrived
	}
}

// Goal: a secondary process founds no second cluster in the place of a lost directory.
func TestSecondary_NeedsTheSameDirectory(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		a := addWorkers(c, "a", 2)
		a[0].Elect(withDisks(c, a[:1])...)
		a[1].Elect(withDisks(c, a[:1])...).Win("job")
		a[1].Pause()
		a[0].Kill()
		a[0].Wipe()
		a[1].Resume()
		a[1].MustExit("is gone or empty")
	})
}
