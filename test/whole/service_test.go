package whole

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/dev/testbed"
)

const (
	// ttl is that of stewards, leases and sessions. Faults last up to twice as long.
	ttl = 2 * time.Second
	// requestMax is how long a client waits for an answer.
	requestMax = 500 * time.Millisecond
)

// A service is servers on the smallest disks that they accept, with their clients and stewards.
type service struct {
	group
	features
	nodes []node

	history          *history
	leases, sessions *tenancies
	watchers         []*watcher
	stopClients      func()
}

// A node is a server as clients see it. Any goroutine may use the connections.
type node struct {
	*testbed.Member
	conn, root *grpc.ClientConn // of an ordinary user and of root, if there are users
}

// serve founds a service. Its logs are short, so that a member that was away often needs a snapshot.
func (r *run) serve(f features) *service {
	s := &service{group: group{run: r, masters: r.newMasters("service")}, features: f}
	s.recovers = s.awaitRecovery
	s.history, s.leases, s.sessions = &history{run: r}, r.newTenancies("lease"), r.newTenancies("session")
	for k := range f.servers {
		m := r.Add(fmt.Sprint("n", k+1))
		m.Flags = append(m.Flags, "--snapshot-bytes=64KiB", "--max-log-bytes=512KiB", "--bcrypt-cost=4", "--zookeeper-session-timeout=1s-10s", fmt.Sprint("--lease-reads=", f.leaseReads))
		if f.zooLimits {
			m.Flags = append(m.Flags, fmt.Sprint("--zookeeper-max-buffer=", 256<<10<<k), fmt.Sprint("--zookeeper-max-client-connections=", 4+k))
		}
		if f.recent != 0 {
			m.Flags = append(m.Flags, fmt.Sprint("--recent-bytes=", f.recent))
		}
		if f.valuesOnDisk {
			m.Flags = append(m.Flags, "--values-in-memory=1")
		}
		s.machines = append(s.machines, m)
	}
	r.Found(s.machines...)
	if f.users {
		s.enableUsers()
	}
	for _, m := range s.machines {
		s.nodes = append(s.nodes, node{m, s.dialAsUser(m), m.Conn()})
	}
	return s
}

func (s *service) members() []*testbed.Member { return s.machines[:s.servers] }

// addSteward starts a candidate on a machine of its own. Its endpoints are the servers, and any further addresses.
func (s *service) addSteward(addrs ...string) *testbed.Member {
	for _, n := range s.nodes {
		addrs = append(addrs, n.ClientAddr())
	}
	m := s.Add(fmt.Sprint("s", len(s.machines)-s.servers+1))
	if s.users {
		m.Flags = append(m.Flags, "--user="+appUser.Name+":"+appUser.Password)
	}
	m.Elect("--endpoints="+strings.Join(addrs, ","), fmt.Sprint("--ttl=", ttl))
	s.machines = append(s.machines, m)
	s.masters.campaign(m)
	return m
}

// request returns the context of one request.
func (s *service) request() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.T.Context(), requestMax)
}

func (s *service) startClients() {
	steps := []func(*rand.Rand){s.useKeys, s.useKeys, s.useKeys, s.useCell, s.useCell, s.compactSometimes, s.lookAtLeases, s.newZooClient().stepBusily}
	s.watchers = []*watcher{{service: s}, {service: s}}
	for _, w := range s.watchers {
		steps = append(steps, w.step, (&lessee{service: s}).step, s.newZooClient().step)
	}
	if s.users {
		steps = append(steps, func(d *rand.Rand) { s.trespass(pick(d, s.nodes...)) })
	}
	s.stopClients = s.repeat(steps...)
}

// awaitRecovery waits until all servers vote and write, and each workload succeeds.
func (s *service) awaitRecovery() {
	s.Helper()
	s.Settle(s.members()...)
	for _, n := range s.nodes {
		n.Put("recovered", strings.Repeat("large", 1000), 0)
	}
	s.awaitMore(sawPut, sawGet, sawSwap, sawEvent, sawRenewal, sawZooSet, sawZooGet, sawZooEvent, sawZooOrder)
	s.masters.awaitWrite()
}

// drain stops the clients. The watchers must reach the present, and all leases and sessions must end.
func (s *service) drain() {
	s.stopClients()
	s.awaitNoLeases(s.nodes[0])
	s.awaitNoSessions(s.nodes[0])
	for _, w := range s.watchers {
		w.mustCatchUp(pick(s.draws, s.nodes...))
	}
}

// finish checks the end of a run, and that its features were at work.
func (s *service) finish() {
	s.drain()
	for _, n := range s.nodes {
		for _, key := range append([]string{cell}, keys...) {
			s.Await(func(context.Context) error { return s.get(n, key, false) })
		}
	}
	s.history.check()
	s.mustRun()
	s.mustHaveSeen("the end of a lease", "the end of a session")
	if s.valuesOnDisk {
		s.mustHaveValuesOnDisk()
	}
	if s.users {
		s.mustHaveSeen(sawDenial)
	}
}

func (s *service) mustHaveValuesOnDisk() {
	for _, n := range s.nodes {
		if files, _ := filepath.Glob(filepath.Join(n.Dir(), "values", "MANIFEST*")); len(files) == 0 {
			s.violated("%s has no values on disk", n)
		}
	}
}

// operations returns what the operator does between the faults.
func (s *service) operations() (all []func()) {
	if s.wipe {
		all = append(all, s.replace)
	}
	if s.features.restore {
		all = append(all, s.goBack)
	}
	return all
}

// replace has a server lose its disk, removes it, and has it join again. The next faults may find it still joining.
func (s *service) replace() {
	s.Settle(s.members()...)
	k := s.draws.IntN(s.servers)
	lost, other := s.nodes[k], s.nodes[(k+1)%s.servers]
	id, cluster := uint64(other.AwaitVoters(s.members()...)[lost.Name]), pb.NewClusterClient(other.root)
	lost.Kill()
	lost.Wipe()
	s.Await(func(ctx context.Context) error {
		list, err := cluster.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
		if slices.ContainsFunc(list.GetMembers(), func(m *pb.Member) bool { return m.ID == id }) {
			_, err = cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
		}
		return err
	})
	lost.Serve("--join=" + other.ClientAddr())
	lost.MustLog("msg=serving")
}

// goBack restores a backup that does not know the present master. The stewards work on. The other clients rest
// from before the backup, so that their history goes on after it.
func (s *service) goBack() {
	s.Settle(s.members()...)
	s.drain()
	backup := pick(s.draws, s.nodes...).Backup()
	s.masters.awaitTerm()
	s.restore(backup)
	s.startClients()
}

func (s *service) restore(backup string) {
	for _, n := range s.nodes {
		n.Kill()
		n.Wipe()
		n.Restore(backup, s.members()...)
	}
	for _, n := range s.nodes {
		n.Serve("--initial-cluster=" + testbed.List(s.members()...))
	}
	s.Settle(s.members()...)
}
