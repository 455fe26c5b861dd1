package whole

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// lodgerTTL is long enough for a verdict and a move. lodgerLeases share one stream.
const lodgerTTL, lodgerLeases = 10 * time.Second, 3

// The watches of a lodger. The strict one requires a leader.
const plain, strict = 0, 1

// A lodger is an ordinary application. It has leases, watches and writes with etcd's own client, a term with
// a steward, and a session of ZooKeeper. It must lose none of them while a majority is sound.
type lodger struct {
	*service
	name   string
	client *clientv3.Client
	key    string

	leaving atomic.Bool
	watched [2]atomic.Int64 // the version of the key in the latest event of each watch
	written atomic.Int64    // the same in its latest write
	leave   func()
}

// addLodger starts one that knows some addresses for each protocol.
func (s *service) addLodger(name string, addrs, zooAddrs []string) *lodger {
	machine := s.Add(fmt.Sprint("l", len(s.Members)))
	cfg := clientv3.Config{Endpoints: addrs}
	if s.users {
		cfg.Username, cfg.Password = appUser.Name, appUser.Password
		machine.Flags = append(machine.Flags, "--user="+appUser.Name+":"+appUser.Password)
	}
	ctx, cancel := context.WithCancel(s.Context())
	dial := secure.FromContext(ctx).Dialer(network.DialOf(ctx), "h2")
	l := &lodger{service: s, name: name, key: "app/lodger/" + machine.Name}
	l.client = etcdtest.Client(s, dial, cfg)

	var all sync.WaitGroup
	for range lodgerLeases {
		lease, err := l.client.Grant(ctx, int64(lodgerTTL.Seconds()))
		testenv.Check(s, err)
		renewals, err := l.client.KeepAlive(ctx, lease.ID)
		testenv.Check(s, err)
		all.Go(func() {
			for range renewals {
			}
			l.loses("a lease")
		})
	}
	app := machine.Elect("--endpoints="+strings.Join(addrs, ","), fmt.Sprint("--ttl=", lodgerTTL))
	app.Win("app/" + machine.Name)
	first, err := l.client.Put(ctx, l.key, "")
	testenv.Check(s, err)
	all.Go(func() { l.keepTerm(ctx, app) })
	all.Go(func() { l.watch(ctx, first.Header.Revision, plain) })
	all.Go(func() { l.watch(clientv3.WithRequireLeader(ctx), first.Header.Revision, strict) })
	all.Go(func() { l.write(ctx) })
	all.Go(func() { l.keepSession(ctx, zooAddrs) })
	stop := func() { l.leaving.Store(true); cancel(); all.Wait(); _ = l.client.Close() }
	s.Cleanup(stop)
	l.leave = func() { stop(); machine.Kill() }
	return l
}

func (l *lodger) loses(what string) {
	if !l.leaving.Load() && l.T.Context().Err() == nil {
		l.violated("the client %s has lost %s", l.name, what)
	}
}

func (l *lodger) keepTerm(ctx context.Context, app *testbed.Application) {
	for tick := time.Tick(time.Second / 2); ; {
		select {
		case <-tick:
			app.Say("ask 1")
		case line, more := <-app.Lines:
			if !more || line == "valid 1 0" || strings.HasPrefix(line, "stop ") {
				l.loses("its term")
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// keepSession has the timing of ZooKeeper's Java client. It pings after a third of the timeout, and leaves after two
// thirds of silence. It rests for up to a second before each attempt, and for one more after each round.
// As with Curator, the session counts as lost once no server has answered for its timeout.
func (l *lodger) keepSession(ctx context.Context, addrs []string) {
	dial, hello := l.Keys.Dialer(network.DialOf(ctx)), zkwire.Hello{Timeout: int32(lodgerTTL.Milliseconds())}
	lost := time.AfterFunc(lodgerTTL, func() { l.loses("its session") })
	defer lost.Stop()
	visit := func(addr string) error {
		open, leave := context.WithCancel(ctx)
		defer leave()
		silent := time.AfterFunc(lodgerTTL/time.Duration(len(addrs)), leave)
		defer silent.Stop()
		socket, err := dial(open, "tcp", addr)
		if err != nil {
			return err
		}
		context.AfterFunc(open, func() { socket.Close() })
		session, err := zktest.Greet(socket, hello)
		if err != nil {
			return err
		}
		hello = session.Hello
		session.KeepAlive(lodgerTTL / 3)
		for ; err == nil; _, err = session.Receive() {
			lost.Reset(lodgerTTL)
			silent.Reset(2 * lodgerTTL / 3)
		}
		return err
	}
	for at := 0; ctx.Err() == nil; rest(ctx, rand.N(time.Second)) {
		if errors.Is(visit(addrs[at]), zktest.ErrExpired) {
			l.loses("its session, which has expired")
			return
		}
		if at = (at + 1) % len(addrs); at == 0 {
			rest(ctx, time.Second)
		}
	}
}

// watch goes on after its latest event if it ends. The plain one may end only for a compaction, and neither may get
// a response without events.
func (l *lodger) watch(ctx context.Context, from int64, which int) {
	for watched := &l.watched[which]; ctx.Err() == nil; rest(ctx, 100*time.Millisecond) {
		var res clientv3.WatchResponse
		for res = range l.client.Watch(ctx, l.key, clientv3.WithRev(from)) {
			if res.Err() == nil && len(res.Events) == 0 {
				l.violated("a watch of the client %s has got a response without events", l.name)
			}
			if res.CompactRevision != 0 { // another client compacts at will
				from = res.CompactRevision
				watched.Store(0)
			}
			for _, e := range res.Events {
				if before := watched.Swap(e.Kv.Version); before != 0 && e.Kv.Version != before+1 {
					l.loses("an event")
				}
				from = e.Kv.ModRevision + 1
			}
		}
		if which == plain && res.CompactRevision == 0 {
			l.loses(fmt.Sprint("its plain watch: ", res.Err()))
		}
	}
}

// write puts values that need full-sized packets. The client takes its endpoints in turn. So writes at a fixed pace
// could lead each of its attempts to renew, which it makes twice a second, to the same member.
func (l *lodger) write(ctx context.Context) {
	for wrote := time.Now(); ctx.Err() == nil; {
		began := time.Now()
		soon, cancel := context.WithTimeout(ctx, 3*time.Second)
		res, err := l.client.Put(soon, l.key, strings.Repeat("v", 2000), clientv3.WithPrevKV())
		if cancel(); time.Since(wrote) > lodgerTTL {
			l.loses(fmt.Sprint("its writes for ", time.Since(wrote), "; the latest has ended with ", err))
			return
		} else if err == nil {
			wrote = time.Now()
			l.written.Store(res.PrevKv.Version + 1)
		}
		if err == nil || time.Since(began) < time.Second { // after a timeout, a rest would count as time without writes
			rest(ctx, rand.N(600*time.Millisecond))
		}
	}
}

func rest(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// mustWatch fails the run unless a watch has the latest write within some time.
func (l *lodger) mustWatch(which int, within time.Duration) {
	want := l.written.Load()
	l.Pass(within)
	if got := l.watched[which].Load(); got < want {
		l.loses(fmt.Sprintf("its watch %d, which has the version %d and not %d", which, got, want))
	}
}
