package elect

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/elect/etcdclient"
	rules "veche/internal/rules/election"
	"veche/internal/sys/network"
)

// Goal: repeated requests do on a real server what the simulator assumes of them.
func TestRequests_MayBeRepeatedLate(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		c := must(etcdclient.Dial(bed.Context(), testbed.ClientAddrs(bed.Members...), rules.Identity{}, hang, slog.New(slog.DiscardHandler)))
		defer c.Close()
		lease := int64(0)
		do := func(kind rules.RequestKind, token int64) etcdclient.Result {
			r := rules.Request{Kind: kind, Lease: lease, Election: "job", Token: token}
			now := func() rules.Time { return 0 }
			if kind == rules.Enter {
				return etcdclient.Result{Answer: must(c.Enter(bed.Context(), []rules.Request{r}, now))[0]}
			}
			return must(c.Do(bed.Context(), r, time.Hour, now))
		}
		lease = do(rules.Grant, 0).Lease
		first := do(rules.Enter, 0).Token
		do(rules.Remove, first)
		second := do(rules.Enter, 0).Token
		do(rules.Remove, first)
		if again := do(rules.Enter, 0).Token; second <= first || again != second {
			bed.Errorf("the tokens are %d, %d and %d", first, second, again)
		}
		if must(c.PutIf(bed.Context(), rules.Key("job", lease), first, "k", "v")) {
			bed.Error("a put of the first term was written in the second")
		}
		if do(rules.Renew, 0).NoLease || do(rules.Revoke, 0).NoLease {
			bed.Error("the lease has ended early")
		}
		if !do(rules.Renew, 0).NoLease || !do(rules.Enter, 0).NoLease || !do(rules.Revoke, 0).NoLease {
			bed.Error("the lease has outlived its revocation")
		}
	})
}

// Goal: candidates that a server does not take together are entered in parts, and each part is reported.
// Method: the values of four exceed the limit for a request.
func TestRequests_EnterWhatFits(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		c := must(etcdclient.Dial(bed.Context(), testbed.ClientAddrs(bed.Members...), rules.Identity{}, hang, slog.New(slog.DiscardHandler)))
		defer c.Close()
		now := func() rules.Time { return 0 }
		lease := must(c.Do(bed.Context(), rules.Request{Kind: rules.Grant}, time.Hour, now)).Lease
		var all []rules.Request
		for _, name := range []string{"a", "b", "c", "d"} {
			all = append(all, rules.Request{Kind: rules.Enter, Lease: lease, Election: name, Value: strings.Repeat("v", 500<<10)})
		}
		if answers := must(c.Enter(bed.Context(), all, now)); len(answers) != 2 || answers[1].Election != "b" || answers[1].Token == 0 {
			bed.Errorf("%d were entered", len(answers))
		}
	})
}

// Goal: renewals share a stream, and one that has ended meanwhile costs no failed attempt.
func TestRequests_RenewalsKeepTheirStream(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		ends := make(chan context.CancelFunc, 8) // one for each stream
		conn := must(cli.DialBy(bed.Members[0].ClientAddr(), network.DialOf(bed.Context()), grpc.WithStreamInterceptor(
			func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
				ctx, end := context.WithCancel(ctx)
				ends <- end
				return open(ctx, desc, cc, method, opts...)
			})))
		c := etcdclient.Over("server", conn, hang, slog.New(slog.DiscardHandler))
		defer c.Close()
		do := func(kind rules.RequestKind, lease int64) etcdclient.Result {
			return must(c.Do(bed.Context(), rules.Request{Kind: kind, Lease: lease}, time.Hour, func() rules.Time { return 0 }))
		}
		lease := do(rules.Grant, 0).Lease
		for round := range 2 {
			for _, id := range []int64{lease, lease + 1, lease} {
				if r := do(rules.Renew, id); r.NoLease != (id != lease) || r.Repeated {
					bed.Errorf("round %d: the answer is %+v", round, r)
				}
			}
			if len(ends) != 1 {
				bed.Fatalf("round %d has opened %d streams", round, len(ends))
			}
			(<-ends)()
		}
	})
}

// Goal: reads that wait together share requests, also if all together are too large for one.
func TestReads_ShareRequests(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		var requests atomic.Int32
		begun := make(chan struct{})
		conn := must(cli.DialBy(bed.Members[0].ClientAddr(), network.DialOf(bed.Context()), grpc.WithUnaryInterceptor(
			func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				<-begun
				requests.Add(1)
				return invoke(ctx, method, req, reply, cc, opts...)
			})))
		c := etcdclient.Over("server", conn, hang, slog.New(slog.DiscardHandler))
		defer c.Close()
		const n = 200
		key := func(i int) string { return fmt.Sprint(i, strings.Repeat("k", 32<<10)) }
		bed.Members[0].Put(key(n-1), "last", 0)
		ended, cancel := context.WithCancel(bed.Context())
		cancel()
		for i := range n - 1 {
			_, _ = c.Read(ended, etcdclient.Subject{Name: key(i)}) // it returns at once, and its read waits
		}
		close(begun)
		if v := must(c.Read(bed.Context(), etcdclient.Subject{Name: key(n - 1)})); len(v.Keys) != 1 || v.Keys[0].Value != "last" {
			bed.Errorf("the last key has %d values", len(v.Keys))
		}
		if got := requests.Load(); got < 5 || got > n/5 {
			bed.Errorf("%d reads of 6 MiB took %d requests", n, got)
		}
	})
}
