package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/sys/sleep"
)

// A shapeServer is one server on which shapes are measured.
type shapeServer struct {
	*kvCluster
	size     int           // keys in the list; the other sizes are parts of it
	window   time.Duration // for which a short request is repeated
	idle     float64       // processor time in a second without requests
	progress io.Writer

	pinned     int64         // a revision at which the list had size keys; 0 until it is made
	longestPut time.Duration // during the last list
}

func (s *shapeServer) measureIdle(ctx context.Context) error {
	before, err := s.settle(ctx, s.window/3)
	if err != nil {
		return err
	}
	begin := time.Now()
	sleep.For(ctx, 2*s.window)
	after, err := usageOf(s.pids())
	s.idle = (after.cpu - before.cpu).Seconds() / time.Since(begin).Seconds()
	return err
}

// measure measures a shape, with the work that the server puts off until after its answer.
func (s *shapeServer) measure(ctx context.Context, shape kvShape) (shapeCost, error) {
	ctx, cancel := context.WithTimeout(ctx, shapeDeadline) // also that of streams, which end with it
	defer cancel()
	s.longestPut = 0
	work, err := shape.prepare(ctx, s)
	if err != nil {
		return shapeCost{}, err
	}
	before, err := s.settle(ctx, s.window/3)
	if err != nil {
		return shapeCost{}, err
	}
	begin := time.Now()
	units, err := work()
	if err != nil {
		return shapeCost{}, err
	}
	took := time.Since(begin)
	after, err := s.settle(ctx, s.window/3)
	used := (after.cpu - before.cpu).Seconds()
	used = max(used-s.idle*time.Since(begin).Seconds(), used/100) // the idle time is an estimate
	return shapeCost{used * 1e6 / float64(units), took.Seconds() * 1e6 / float64(units), s.longestPut}, err
}

// repeat returns the work of calling f, with 0, 1 and so on, until the window has passed.
func (s *shapeServer) repeat(f func(turn int) error) shapeWork {
	return func() (turns int, err error) {
		for begin := time.Now(); err == nil && (turns == 0 || time.Since(begin) < s.window); turns++ {
			err = f(turns)
		}
		return turns, err
	}
}

// write executes the operations 0 to n-1, in transactions, and returns the revision after them.
// Those of one transaction are consecutive, and must have different keys.
func (s *shapeServer) write(ctx context.Context, n int, op func(i int) *pb.RequestOp) (int64, error) {
	err := atOnce(kvConns, func(k int) error {
		for from := k * shapeBatch; from < n; from += kvConns * shapeBatch {
			t := &pb.TxnRequest{}
			for i := from; i < min(from+shapeBatch, n); i++ {
				t.Success = append(t.Success, op(i))
			}
			if _, err := s.clients.kv(k).Txn(ctx, t); err != nil {
				return err
			}
			if from > 0 && from%shapeProgressEvery == 0 {
				fmt.Fprintf(s.progress, "  %d of %d keys written\n", from, n)
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return s.revision(ctx)
}

func (s *shapeServer) revision(ctx context.Context) (int64, error) {
	res, err := s.clients.kv(0).Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	return res.GetHeader().GetRevision(), err
}

func shapeKey(prefix string, n int) []byte { return fmt.Appendf(nil, "%s%08d", prefix, n) }

func putOp(key []byte, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: kvValue[:shapeValueBytes], Lease: lease}}}
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

// prefixRange returns a request for the keys with a prefix, which must end in a slash.
func prefixRange(prefix string) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(prefix[:len(prefix)-1] + "0")}
}

// expect returns the error of a request, or one if its answer has the wrong number of something.
func expect[N int | int64](err error, what string, got, want N) error {
	if err == nil && got != want {
		return fmt.Errorf("the answer has %d %s instead of %d", got, what, want)
	}
	return err
}
