package etcd

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Goal: the differences that package etcdapi documents for batches and for changes of members are those of the
// real etcd. Method: the same requests to both kinds of cluster.
func TestDifferences_AsListed(t *testing.T) {
	t.Parallel()
	p := &pair{t: t, veche: start(t, "veche"), etcd: start(t, "etcd")}
	const keys = 1100
	for _, c := range []*cluster{p.veche, p.etcd} {
		events, parts := c.batches(t, keys)
		t.Logf("%s: events in a response %v; keys in a part %v", c.kind, events, parts)
		if isEtcd := c.kind == "etcd"; isEtcd != slices.Equal(events, []int{1000, keys - 1000}) || isEtcd != slices.Equal(parts[:3], []int{10, 20, 40}) {
			t.Errorf("%s has other batches than listed", c.kind)
		}
	}
	p.awaitHealthy()
	for _, step := range []struct{ command, etcd string }{
		{"member add n4 --peer-urls=http://127.0.0.1:4", ""},
		{"member add n5 --peer-urls=http://127.0.0.1:5", ""},
		{"member add n6 --peer-urls=http://127.0.0.1:6", "not enough started members"},
		{"member add n7 --peer-urls=http://127.0.0.1:7 --learner", "unhealthy cluster"},
		{"member remove n3", "not enough started members"},
	} {
		for c, want := range map[*cluster]string{p.veche: "", p.etcd: step.etcd} {
			words := strings.Fields(step.command)
			words[2] = c.id(t, words[2]) // a name that no member has stays
			if a := c.ctl(c.n1, "", words...); (a.code == 0) != (want == "") || !strings.Contains(a.err, want) {
				t.Errorf("%s: %s: %q; want %q", c.kind, step.command, a.err, want)
			}
		}
	}
}

// batches puts keys of 1 KiB, and returns how many are in each response of a watch of their history and of a RangeStream.
func (c *cluster) batches(t *testing.T, keys int) (events, parts []int) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, ctx, all := c.dial(c.n1), t.Context(), []byte{0}
	errs := make(chan error, keys)
	const writers = 20
	for w := range writers {
		go func() {
			for k := w; k < keys; k += writers {
				_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(strconv.Itoa(k)), Value: make([]byte, 1<<10)})
				errs <- err
			}
		}()
	}
	for range keys {
		must(<-errs)
	}
	watch, err := pb.NewWatchClient(conn).Watch(ctx)
	must(err)
	must(watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: all, RangeEnd: all, StartRevision: 1}}}))
	for seen := 0; seen < keys; {
		res, err := watch.Recv()
		must(err)
		if n := len(res.Events); n > 0 {
			events, seen = append(events, n), seen+n
		}
	}
	stream, err := pb.NewKVClient(conn).RangeStream(ctx, &pb.RangeRequest{Key: all, RangeEnd: all})
	must(err)
	for res, err := stream.Recv(); err != io.EOF; res, err = stream.Recv() {
		must(err)
		parts = append(parts, len(res.RangeResponse.Kvs))
	}
	return events, parts
}
