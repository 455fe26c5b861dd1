package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"

	"veche/internal/dev/testbed"
)

// pods is the prefix of what the API server stores of one kind.
const pods = "/registry/pods/"

// apiServer is what a Kubernetes API server knows of its store: the client for it, the watch
// that fills its cache, and the state of its compactor.
type apiServer struct {
	*kubernetes.Client
	cluster *cluster
	leader  *testbed.Member // the member that was killed
	stream  context.Context // of the watch and its requests for progress
	events  clientv3.WatchChan
	lease   clientv3.LeaseID
	listed  int64  // the revision of the last list, or of its first page
	last    string // the last key of the last page
}

func newAPIServer(t *testing.T, kind string) *apiServer {
	t.Helper()
	c := start(t, kind)
	client, err := kubernetes.New(c.config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return &apiServer{Client: client, cluster: c, stream: clientv3.WithRequireLeader(t.Context())}
}

// object returns a key and its value as text. Ids of leases differ between clusters, and etcd
// omits them from keys without values.
func object(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "none"
	}
	value := string(kv.Value)
	if len(value) > 100 {
		value = fmt.Sprint(len(value), " bytes")
	}
	text := fmt.Sprintf("%s=%s created %d, modified %d, version %d", kv.Key, value, kv.CreateRevision, kv.ModRevision, kv.Version)
	if kv.Lease != 0 && value != "" {
		text += ", leased"
	}
	return text
}

func (a *apiServer) get(ctx context.Context, name string, rev int64) string {
	r, err := a.Kubernetes.Get(ctx, pods+name, kubernetes.GetOptions{Revision: rev})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s, at %d", object(r.KV), r.Revision)
}

func (a *apiServer) put(ctx context.Context, name, value string, expected int64, o kubernetes.PutOptions) string {
	r, err := a.Kubernetes.OptimisticPut(ctx, pods+name, []byte(value), expected, o)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%v, %s, at %d", r.Succeeded, object(r.KV), r.Revision)
}

func (a *apiServer) remove(ctx context.Context, name string, expected int64) string {
	r, err := a.Kubernetes.OptimisticDelete(ctx, pods+name, expected, kubernetes.DeleteOptions{GetOnFailure: true})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%v, %s, at %d", r.Succeeded, object(r.KV), r.Revision)
}

func (a *apiServer) list(ctx context.Context, o kubernetes.ListOptions) string {
	r, err := a.Kubernetes.List(ctx, pods, o)
	if err != nil {
		return err.Error()
	}
	if o.Revision == 0 {
		a.listed = r.Revision
	}
	if len(r.Kvs) > 0 {
		a.last = string(r.Kvs[len(r.Kvs)-1].Key)
	}
	return listed(r.Kvs, r.Count, r.Revision)
}

func listed(kvs []*mvccpb.KeyValue, count, rev int64) string {
	text := fmt.Sprintf("%d of %d, at %d", len(kvs), count, rev)
	for _, kv := range kvs {
		text += "\n" + object(kv)
	}
	return text
}

// read is a request that is not part of the client's interface for Kubernetes.
func (a *apiServer) read(ctx context.Context, key string, opts ...clientv3.OpOption) string {
	r, err := a.KV.Get(ctx, key, opts...)
	if err != nil {
		return err.Error()
	}
	return listed(r.Kvs, r.Count, r.Header.Revision)
}

// readStream is how the API server lists since etcd 3.7.
func (a *apiServer) readStream(ctx context.Context, opts ...clientv3.OpOption) string {
	parts, err := a.GetStream(ctx, pods, append(opts, clientv3.WithPrefix())...)
	if err != nil {
		return err.Error()
	}
	r, err := clientv3.GetStreamToGetResponse(parts)
	if err != nil {
		return err.Error()
	}
	return listed(r.Kvs, r.Count, r.Header.Revision)
}

// watch begins to fill the cache with what comes after a revision.
func (a *apiServer) watch(rev int64) string {
	a.events = a.Watch(a.stream, pods, clientv3.WithPrefix(), clientv3.WithRev(rev+1), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	return ""
}

// fresh makes the cache as new as the store, as for a consistent read: it asks for the present
// revision, and for progress until the watch has got that far. It returns the events.
func (a *apiServer) fresh(ctx context.Context) string {
	now, err := a.KV.Get(ctx, pods, clientv3.WithPrefix(), clientv3.WithLimit(1))
	if err != nil {
		return err.Error()
	}
	var text strings.Builder
	every := time.NewTicker(50 * time.Millisecond)
	defer every.Stop()
	for told := int64(0); ; {
		select {
		case <-every.C:
			if err := a.RequestProgress(a.stream); err != nil {
				return err.Error()
			}
		case r, ok := <-a.events:
			if !ok || r.Err() != nil {
				return fmt.Sprintf("%sthe watch has ended: %v, compacted at %d", &text, r.Err(), r.CompactRevision)
			}
			for _, e := range r.Events {
				if e.Kv.ModRevision <= told {
					fmt.Fprintf(&text, "after progress %d comes ", told)
				}
				fmt.Fprintf(&text, "%v %s; before: %s\n", e.Type, object(e.Kv), object(e.PrevKv))
			}
			if r.IsProgressNotify() {
				if told = r.Header.Revision; told >= now.Header.Revision {
					fmt.Fprintf(&text, "progress %d", told)
					return text.String()
				}
			}
		case <-ctx.Done():
			return text.String() + ctx.Err().Error()
		}
	}
}

// compact is a round of a compactor. Several API servers have one; the key tells who is first.
func (a *apiServer) compact(ctx context.Context, known, rev int64) string {
	r, err := a.KV.Txn(ctx).If(clientv3.Compare(clientv3.Version("compact_rev_key"), "=", known)).
		Then(clientv3.OpPut("compact_rev_key", fmt.Sprint(rev))).Else(clientv3.OpGet("compact_rev_key")).Commit()
	if err != nil {
		return err.Error()
	}
	if !r.Succeeded {
		return "another one was first: " + object(r.Responses[0].GetResponseRange().Kvs[0])
	}
	text := fmt.Sprintf("at %d", r.Header.Revision)
	if _, err = a.Compact(ctx, rev); err != nil {
		text += ", " + err.Error()
	}
	return text
}

// kill kills the leader, and waits until a read shows that there is another one.
func (a *apiServer) kill(ctx context.Context) string {
	a.leader = a.cluster.statusLeader()
	a.leader.Kill()
	for {
		r, err := a.KV.Get(ctx, "/registry/health")
		if err == nil {
			return listed(r.Kvs, r.Count, r.Header.Revision)
		}
		if ctx.Err() != nil {
			return err.Error()
		}
	}
}

// Goal: a Kubernetes API server can have Veche as its store. Method: the package of etcd's client
// for it sends what an API server does, to Veche and to etcd, while leaders die; each answer and
// all events are the same, revisions included.
func TestKubernetes_GetsTheSameAsFromEtcd(t *testing.T) {
	big := strings.Repeat("x", 1<<20)
	type step struct {
		name string
		do   func(context.Context, *apiServer) string
	}
	get := func(name string, rev int64) func(context.Context, *apiServer) string {
		return func(ctx context.Context, a *apiServer) string { return a.get(ctx, name, rev) }
	}
	put := func(name, value string, expected int64, o kubernetes.PutOptions) func(context.Context, *apiServer) string {
		return func(ctx context.Context, a *apiServer) string { return a.put(ctx, name, value, expected, o) }
	}
	remove := func(name string, expected int64) func(context.Context, *apiServer) string {
		return func(ctx context.Context, a *apiServer) string { return a.remove(ctx, name, expected) }
	}
	list := func(o kubernetes.ListOptions) func(context.Context, *apiServer) string {
		return func(ctx context.Context, a *apiServer) string { return a.list(ctx, o) }
	}
	read := func(key string, opts ...clientv3.OpOption) func(context.Context, *apiServer) string {
		return func(ctx context.Context, a *apiServer) string { return a.read(ctx, key, opts...) }
	}
	next := func(ctx context.Context, a *apiServer) string { // the next page
		return a.list(ctx, kubernetes.ListOptions{Revision: a.listed, Limit: 2, Continue: a.last + "\x00"})
	}
	fresh := func(ctx context.Context, a *apiServer) string { return a.fresh(ctx) }
	kill := func(ctx context.Context, a *apiServer) string { return a.kill(ctx) }
	back := func(_ context.Context, a *apiServer) string {
		a.leader.Start()
		a.cluster.healthy()
		return ""
	}
	none, failure := kubernetes.PutOptions{}, kubernetes.PutOptions{GetOnFailure: true}
	steps := []step{
		{"health", read("/registry/health")},
		{"the store's version tells that progress works on request", func(ctx context.Context, a *apiServer) string {
			r, err := a.Status(ctx, a.Endpoints()[0])
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(r.Version, r.Errors, r.DbSize > 0)
		}},
		{"get what is missing", get("a", 0)},
		{"list nothing", list(kubernetes.ListOptions{})},
		{"watch from the revision of an empty list", func(_ context.Context, a *apiServer) string { return a.watch(a.listed) }},
		{"create", put("a", "1", 0, none)},
		{"create what exists", put("a", "2", 0, none)},
		{"create what exists, and get it", put("a", "2", 0, failure)},
		{"update", put("a", "2", 2, none)},
		{"update by an old revision, and get it", put("a", "3", 2, failure)},
		{"update what is missing, and get it", put("missing", "3", 2, failure)},
		{"get", get("a", 0)},
		{"get at an old revision", get("a", 2)},
		{"get at a future revision", get("a", 1000)},
		{"the cache is fresh", fresh},
		{"grant a lease", func(ctx context.Context, a *apiServer) string {
			r, err := a.Grant(ctx, 3600)
			if err != nil {
				return err.Error()
			}
			a.lease = r.ID
			return fmt.Sprint(r.TTL)
		}},
		{"create with a lease", func(ctx context.Context, a *apiServer) string {
			return a.put(ctx, "leased", "1", 0, kubernetes.PutOptions{LeaseID: a.lease})
		}},
		{"create with a lease that is missing", put("other", "1", 0, kubernetes.PutOptions{LeaseID: 12345})},
		{"create b", put("b", "1", 0, none)},
		{"create c", put("c", "1", 0, none)},
		{"create d", put("d", "1", 0, none)},
		{"the first page", list(kubernetes.ListOptions{Limit: 2})},
		{"delete by an old revision, and get it", remove("c", 2)},
		{"delete", remove("c", 6)},
		{"kill the leader", kill},
		{"the second page has what was deleted since", next},
		{"delete what is missing", remove("c", 6)},
		{"create again", put("c", "2", 0, failure)},
		{"the cache is fresh without the old leader", fresh},
		{"the leader is back", back},
		{"the third page", next},
		{"list all", list(kubernetes.ListOptions{})},
		{"list at an old revision", list(kubernetes.ListOptions{Revision: 3})},
		{"list at a future revision", list(kubernetes.ListOptions{Revision: 1000})},
		{"count", func(ctx context.Context, a *apiServer) string {
			n, err := a.Kubernetes.Count(ctx, pods, kubernetes.CountOptions{})
			return fmt.Sprint(n, err)
		}},
		{"the keys alone", read(pods, clientv3.WithPrefix(), clientv3.WithKeysOnly())},
		{"the present revision", read(pods, clientv3.WithPrefix(), clientv3.WithLimit(1))},
		{"list as a stream", func(ctx context.Context, a *apiServer) string { return a.readStream(ctx) }},
		{"a page as a stream", func(ctx context.Context, a *apiServer) string {
			return a.readStream(ctx, clientv3.WithLimit(2), clientv3.WithRev(5))
		}},
		{"a large object", put("large", big, 0, none)},
		{"an object that is too large", put("larger", big+big[:600<<10], 0, none)},
		{"what a lease holds goes with it", func(ctx context.Context, a *apiServer) string {
			if _, err := a.Revoke(ctx, a.lease); err != nil {
				return err.Error()
			}
			return a.get(ctx, "leased", 0)
		}},
		{"the cache is fresh after that", fresh},
		{"the first compactor", func(ctx context.Context, a *apiServer) string { return a.compact(ctx, 0, 8) }},
		{"another compactor", func(ctx context.Context, a *apiServer) string { return a.compact(ctx, 0, 9) }},
		{"the next compaction", func(ctx context.Context, a *apiServer) string { return a.compact(ctx, 1, 9) }},
		{"compact once more", func(ctx context.Context, a *apiServer) string { return a.compact(ctx, 2, 9) }},
		{"get at a compacted revision", get("a", 8)},
		{"get at the revision of the compaction", get("a", 9)},
		{"list at a compacted revision", list(kubernetes.ListOptions{Revision: 3})},
		{"a compacted page", list(kubernetes.ListOptions{Revision: 3, Limit: 2, Continue: pods + "b\x00"})},
		{"the watch goes on", fresh},
		{"kill the leader again", kill},
		{"update without the old leader", put("a", "4", 3, failure)},
		{"the watch goes on without the old leader", fresh},
		{"a watch that begins too late", func(ctx context.Context, a *apiServer) string {
			a.watch(2)
			return a.fresh(ctx)
		}},
		{"a watch that begins in time", func(ctx context.Context, a *apiServer) string {
			a.watch(9)
			return a.fresh(ctx)
		}},
	}

	veche, etcd := newAPIServer(t, "veche"), newAPIServer(t, "etcd")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, s := range steps {
		a, b := s.do(ctx, veche), s.do(ctx, etcd)
		if a != b {
			t.Errorf("%s:\n%s", s.name, lines(a, b))
			continue
		}
		cases.Add(1)
		t.Logf("%s: %s", s.name, strings.ReplaceAll(a, "\n", "; "))
	}
	if _, err := veche.KV.Get(ctx, pods, clientv3.WithRev(2)); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("the API server does not know the error %v", err)
	}
}
