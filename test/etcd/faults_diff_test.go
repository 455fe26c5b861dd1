package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

const (
	// A fault lasts for twice halfFault, and requests begin in its middle. Its whole length is beyond the time after
	// which either kind ends a watch that requires a leader, and half of it is within etcd's limit for a write.
	halfFault = 5 * time.Second
	ordealMax = 3 * time.Minute // the deadline of every client
)

// An ordeal is a cluster with clients that begin at one follower.
type ordeal struct {
	*cluster
	leader, own *testbed.Member
	login       clientv3.Config
	admin       *clientv3.Client
	ctx         context.Context

	running  sync.WaitGroup
	mu       sync.Mutex // guards: outcomes
	outcomes map[string]error
}

// A fault ends when the links are healed, the disks have room and all members run.
// Its proof is in the log of Veche's follower.
var ordealFaults = []struct {
	name, proof string
	begin       func(*ordeal)
}{
	{"members apart", "", func(o *ordeal) {
		for _, m := range o.Members {
			m.Cut(o.Others(m)...)
		}
	}},
	{"cut off", "", func(o *ordeal) { o.own.Cut(o.Others(o.own)...) }},
	{"slow link", " is slow: it needs", func(o *ordeal) {
		for _, ms := range []time.Duration{200, 400, 500} {
			o.own.Delay(ms*time.Millisecond, o.Others(o.own)...)
			o.Pass(time.Second)
		}
	}},
	{"falling behind", "this member is not ready", func(o *ordeal) {
		o.own.Delay(150*time.Millisecond, o.Others(o.own)...)
		o.writeMuch()
	}},
	{"catching up", "this member is not ready", func(o *ordeal) {
		o.own.Kill()
		o.writeMuch()
		o.own.Delay(150*time.Millisecond, o.Others(o.own)...)
		o.own.Start()
	}},
	{"first to restart", "", func(o *ordeal) {
		for _, m := range o.Members {
			m.Kill()
		}
		o.own.Start()
	}},
	{fullDisk, "has paused", (*ordeal).passLockBesideFullDisk},
}

// Goal: no client that etcd serves through a fault fails with Veche, and no watch gets what etcd would not send.
// Method: both run side by side, with the same clients: one address and all, with and without users.
func TestFaults_ServeWhomEtcdServes(t *testing.T) {
	t.Parallel()
	for _, fault := range ordealFaults {
		for _, users := range []bool{false, true} {
			t.Run(fmt.Sprint(fault.name, "/users=", users), func(t *testing.T) {
				t.Parallel()
				var veche, etcd map[string]error
				var both sync.WaitGroup
				for kind, outcomes := range map[string]*map[string]error{"veche": &veche, "etcd": &etcd} {
					both.Go(func() {
						t.Run(kind, func(t *testing.T) {
							*outcomes = newOrdeal(t, kind, users, fault.name == fullDisk).run(fault.begin, fault.proof)
						})
					})
				}
				if both.Wait(); fault.name == fullDisk {
					excuseLostAnswers(t, veche)
				}
				compareOutcomes(t, veche, etcd)
			})
		}
	}
}

func compareOutcomes(t *testing.T, veche, etcd map[string]error) {
	served := 0
	for _, client := range slices.Sorted(maps.Keys(etcd)) {
		v, e := veche[client], etcd[client]
		if e == nil {
			served++
		}
		if v != nil && e == nil || v == errNoEvents {
			t.Errorf("%s: Veche gives %v, and etcd %v", client, v, e)
		} else if e != nil {
			t.Logf("%s: Veche gives %v, and etcd %v", client, v, e)
		}
	}
	if 2*served <= len(veche) {
		t.Errorf("etcd has served only %d of %d clients", served, len(veche))
	}
}

func newOrdeal(t *testing.T, kind string, users, volumes bool) *ordeal {
	options := testbed.Options{Proxied: true, Program: built(t).veche, Flags: []string{"--bcrypt-cost=4"}}
	if kind == "etcd" {
		options.Program, options.Flags = built(t).etcd, append(options.Flags, "--log-level=error")
	} else { // tests run side by side, and must not cause each other's elections
		options.Flags = append(options.Flags, "--election-timeout=600ms-1200ms")
	}
	c := &cluster{Cluster: options.Processes(t, 0), programs: built(t), kind: kind}
	c.endpoints = testbed.ClientAddrs(c.Add("n1"), c.Add("n2"), c.Add("n3"))
	if volumes {
		c.mountVolumes()
	}
	if kind == "etcd" {
		c.foundAsEtcd()
	} else {
		c.Found(c.Members...)
	}
	o := &ordeal{cluster: c, leader: c.statusLeader(), outcomes: map[string]error{}}
	o.own = c.Others(o.leader)[0]
	if users {
		for _, step := range []string{"user add root:secret", "user grant-role root root", "auth enable"} {
			c.says(o.leader, "", strings.Fields(step)...)
		}
		o.login = clientv3.Config{Username: "root", Password: "secret"}
	}
	ctx, cancel := context.WithTimeout(t.Context(), ordealMax)
	t.Cleanup(func() { cancel(); o.running.Wait() })
	o.ctx, o.admin = ctx, o.connect(o.leader)
	return o
}

func (o *ordeal) connect(m *testbed.Member) *clientv3.Client {
	cfg := o.login
	cfg.Endpoints = []string{m.ClientAddr()}
	return etcdtest.Client(o, network.Dial, cfg)
}

// writeMuch writes more than a delayed link carries during a fault.
// Each value takes seconds there, so the link does not keep pace even if a busy machine slows the writes.
func (o *ordeal) writeMuch() {
	for range 6 {
		o.write(clientv3.OpPut("large", strings.Repeat("v", 1_400_000)))
	}
}

func (o *ordeal) write(op clientv3.Op) {
	o.Await(func(ctx context.Context) error { _, err := o.admin.Do(ctx, op); return err })
}

// run returns the error of each client.
func (o *ordeal) run(fault func(*ordeal), proof string) map[string]error {
	one, all := o.connect(o.own), o.connect(o.own)
	clients := map[string]*clientv3.Client{"one address": one, "all addresses": all}
	for name, client := range clients {
		o.lock(name, client)
		o.watch(name, client)
	}
	all.SetEndpoints(o.endpoints...) // only now, so that its streams are at the same member with both kinds
	fault(o)
	if o.Pass(halfFault); o.kind == "veche" {
		o.own.MustLog(proof) // before the requests, so that they wait equally long with both kinds
	}
	for name, client := range clients {
		o.request(name, client)
	}
	o.Pass(halfFault)
	o.Heal()
	for _, m := range o.Members {
		if testenv.Check(o, os.RemoveAll(fillerOf(m))); !m.Runs() {
			m.Start()
		}
	}
	o.write(clientv3.OpPut("watched", "v"))
	for name := range clients {
		o.write(clientv3.OpDelete(name + "/mutex/holder"))
		o.write(clientv3.OpDelete(name + "/lock/holder"))
	}
	o.running.Wait()
	return o.outcomes
}

// client runs one in the background. A name has failed if any of its clients has.
func (o *ordeal) client(name string, work func() error) {
	o.running.Go(func() {
		err := work()
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.outcomes[name] == nil {
			o.outcomes[name] = err
		}
	})
}

var errNoEvents = errors.New("a response without events")

// watch begins a plain watch, and one that requires a leader. The latter has asked for "no leader" as an answer.
func (o *ordeal) watch(name string, client *clientv3.Client) {
	for kind, ctx := range map[string]context.Context{"plain": o.ctx, "strict": clientv3.WithRequireLeader(o.ctx)} {
		events := client.Watch(ctx, "watched")
		o.client(name+", "+kind+" watch", func() error {
			switch first, open := <-events; {
			case !open:
				return errors.New("a closed channel")
			case len(first.Events) > 0, kind == "strict" && first.Err() == rpctypes.ErrNoLeader:
				return nil
			case first.Err() != nil:
				return first.Err()
			}
			return errNoEvents
		})
	}
}

// lock begins to wait for a lock in the client, as etcdctl does, and for one in the server.
func (o *ordeal) lock(name string, client *clientv3.Client) {
	o.write(clientv3.OpPut(name+"/mutex/holder", ""))
	o.write(clientv3.OpPut(name+"/lock/holder", ""))
	session, err := concurrency.NewSession(client, concurrency.WithContext(o.ctx))
	testenv.Check(o, err)
	o.client(name+", mutex", func() error { return concurrency.NewMutex(session, name+"/mutex").Lock(o.ctx) })
	o.client(name+", lock", func() error {
		request := &v3lockpb.LockRequest{Name: []byte(name + "/lock"), Lease: int64(session.Lease())}
		_, err := v3lockpb.NewLockClient(client.ActiveConnection()).Lock(o.ctx, request)
		return err
	})
	o.Until("both wait behind their holders", func() bool {
		res, err := client.Get(o.ctx, name, clientv3.WithPrefix())
		return err == nil && res.Count == 4
	})
}

// request sends each kind of request once for each member, since a client takes its addresses in turn.
func (o *ordeal) request(name string, client *clientv3.Client) {
	for kind, op := range map[string]clientv3.Op{
		"put": clientv3.OpPut("k", "v"), "get": clientv3.OpGet("k"),
		"serializable get": clientv3.OpGet("k", clientv3.WithSerializable()),
	} {
		for range members {
			o.client(name+", "+kind, func() error { _, err := client.Do(o.ctx, op); return err })
		}
	}
}
