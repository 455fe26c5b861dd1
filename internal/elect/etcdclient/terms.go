package etcdclient

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
	"veche/internal/rules/termhistory"
)

// withEnding tells the server why a request ends a term, and how long ago its job has ended.
func withEnding(ctx context.Context, r election.Request, now election.Time) context.Context {
	if r.Reason == "" {
		return ctx
	}
	why := termhistory.Note{Reason: termhistory.Reason(r.Reason), Detail: r.Detail}
	if r.Ended != 0 {
		why.Date = time.Now().UnixMilli()
		why.Ended = why.Date - int64((now-r.Ended)/election.Millisecond)
	}
	return metadata.AppendToOutgoingContext(ctx, termhistory.EndsHeader, why.String())
}

// withRoles tells the server which requests enter a candidate.
func withRoles(ctx context.Context, all []election.Request) context.Context {
	marks := make([]byte, len(all))
	for i, r := range all {
		if marks[i] = '1'; r.Member {
			marks[i] = '0'
		}
	}
	return metadata.AppendToOutgoingContext(ctx, termhistory.EntersHeader, string(marks))
}

// A termsAnswer is what a server knows of a lease and of a query.
type termsAnswer struct {
	terms []termhistory.Term
	ttl   time.Duration
	lack  error // backend.ErrNoHistory or nil
}

// Terms implements backend.Client.
func (c *Client) Terms(ctx context.Context, q termhistory.Query) ([]termhistory.Term, error) {
	a, err := Call(ctx, c, askTerms(q, 0))
	if err != nil {
		return nil, err
	}
	return a.Value.terms, a.Value.lack
}

// TermsAndTTL implements backend.Client.
func (c *Client) TermsAndTTL(
	ctx context.Context, q termhistory.Query, lease int64,
) ([]termhistory.Term, time.Duration, error) {
	a, err := callInBulk(ctx, c, askTerms(q, lease))
	if err != nil {
		return nil, 0, err
	}
	return a.Value.terms, a.Value.ttl, a.Value.lack
}

func askTerms(q termhistory.Query, lease int64) func(context.Context, Conn) (termsAnswer, error) {
	return func(ctx context.Context, conn Conn) (a termsAnswer, _ error) {
		var header metadata.MD
		ctx = metadata.AppendToOutgoingContext(ctx, termhistory.QueryHeader, q.String())
		r, err := pb.NewLeaseClient(conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease}, grpc.Header(&header))
		if a.ttl = time.Duration(r.GetGrantedTTL()) * time.Second; len(header.Get(termhistory.QueryHeader)) == 0 {
			a.lack = backend.ErrNoHistory
		}
		for rest := r.GetKeys(); len(rest) >= 2; rest = rest[2:] {
			if t, ok := termhistory.ParseRecord(rest[0], rest[1]); ok {
				a.terms = append(a.terms, t)
			}
		}
		return a, err
	}
}
