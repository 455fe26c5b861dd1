package etcdclient

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/rules/election"
	"veche/internal/sys/sleep"
)

// read is a call of Read that waits.
type read struct {
	subject Subject
	done    func(View, error)
}

// Read returns the present state of a subject. Reads that wait at the same time share a request: when
// a server is lost, each of its clients reads all that it watches.
func (c *Client) Read(ctx context.Context, s Subject) (View, error) {
	for {
		v, err := c.readOnce(ctx, s)
		if err != nil || v.Revision != 0 {
			return v, err
		}
		c.log.Warn("the Veche server lacks the memory to answer a read; trying again. If that lasts, give "+
			"the servers more memory", "name", s.Name)
		if !sleep.For(ctx, retryMax) {
			return v, fmt.Errorf("%w (the cluster has no memory to read %q)", ctx.Err(), s.Name)
		}
	}
}

// Get returns the present value of a key. Unlike Read it has a request of its own, so a refusal concerns no other read.
func (c *Client) Get(ctx context.Context, key string) (value string, exists bool, err error) {
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	a, err := callInBulk(ctx, c, func(ctx context.Context, conn Conn) (*pb.RangeResponse, error) {
		res, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte(key)})
		if status.Code(err) == codes.PermissionDenied { // as for a put, the other endpoints need not agree
			refuse(fmt.Errorf("%w: %s", ErrRefused, status.Convert(err).Message()))
		}
		return res, err
	})
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil || len(a.Value.GetKvs()) == 0 {
		return "", false, err
	}
	return string(a.Value.Kvs[0].Value), true, nil
}

// readOnce returns the zero View if the service has no memory for the answer.
func (c *Client) readOnce(ctx context.Context, s Subject) (View, error) {
	type result struct {
		view View
		err  error
	}
	done := make(chan result, 1)
	c.mu.Lock()
	if c.reads = append(c.reads, read{s, func(v View, err error) { done <- result{v, err} }}); len(c.reads) == 1 {
		go c.readAll()
	}
	c.mu.Unlock()
	select {
	case r := <-done:
		return r.view, r.err
	case <-ctx.Done():
		return View{}, fmt.Errorf("%w (%s)", ctx.Err(), c.Trouble())
	}
}

// readAll carries out reads until none waits. Their pace is also that of the watches which follow them.
// It pauses only after two slow answers in a row: the first may have waited for a leader, and a takeover may wait for the next.
func (c *Client) readAll() {
	for more, wasSlow := true, false; more; {
		c.mu.Lock()
		batch, began := slices.Clone(c.reads[:min(len(c.reads), c.pace.Size())]), time.Now()
		c.mu.Unlock()
		a, err := callInBulk(c.ctx, c, func(ctx context.Context, conn Conn) ([]View, error) {
			return readTogether(ctx, conn, batch)
		})
		if err != nil {
			a.Value = make([]View, len(batch))
		}
		for i, r := range batch {
			r.done(a.Value[i], err)
		}
		c.mu.Lock()
		c.reads = c.reads[len(batch):]
		pauseMax := time.Duration(c.pace.Answered(election.Time(time.Since(began))))
		if more = len(c.reads) > 0; !more {
			c.pace.Restart()
		}
		c.mu.Unlock()
		if more && wasSlow && pauseMax > 0 {
			sleep.For(c.ctx, rand.N(pauseMax))
		}
		wasSlow = pauseMax > 0
	}
}

// readTogether reads subjects in one transaction, or in halves if that is too large for the server.
func readTogether(ctx context.Context, conn Conn, batch []read) (views []View, err error) {
	var ranges []*pb.RequestOp
	for _, r := range batch {
		key, end := span(r.subject)
		ranges = append(ranges, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key, RangeEnd: end}}})
	}
	kv, large := pb.NewKVClient(conn), grpc.MaxCallRecvMsgSize(math.MaxInt32)
	if len(batch) == 1 { // a range has no limit on its cost
		res, err := kv.Range(ctx, ranges[0].GetRequestRange(), large)
		if status.Code(err) == codes.ResourceExhausted {
			err = nil // it must not hold up the others
		}
		return []View{viewOf(batch[0].subject, res, res.GetHeader())}, err
	}
	res, err := kv.Txn(ctx, &pb.TxnRequest{Success: ranges}, large)
	switch code := status.Code(err); {
	case code == codes.InvalidArgument || code == codes.ResourceExhausted:
		if views, err = readTogether(ctx, conn, batch[:len(batch)/2]); err != nil {
			return nil, err
		}
		rest, err := readTogether(ctx, conn, batch[len(batch)/2:])
		return append(views, rest...), err
	case err != nil:
		return nil, err
	case len(res.GetResponses()) != len(batch):
		return nil, fmt.Errorf("%d reads have %d answers", len(batch), len(res.GetResponses()))
	}
	for i, op := range res.GetResponses() {
		views = append(views, viewOf(batch[i].subject, op.GetResponseRange(), res.GetHeader()))
	}
	return views, nil
}

func viewOf(s Subject, res *pb.RangeResponse, header *pb.ResponseHeader) View {
	st := state{}
	for _, kv := range res.GetKvs() {
		st.apply(s, kv, false)
	}
	return st.view(header.GetRevision())
}
