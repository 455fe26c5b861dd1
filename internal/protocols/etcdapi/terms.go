package etcdapi

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/rules/termhistory"
	"veche/internal/service"
	"veche/internal/state/store"
)

// attachNotes puts what a steward's metadata says into its transaction. Malformed metadata is ignored, since the
// history must fail no hand-over.
func attachNotes(ctx context.Context, t *store.Txn) {
	if marks := metadata.ValueFromIncomingContext(ctx, termhistory.EntersHeader); len(marks) > 0 {
		termhistory.Note{Date: time.Now().UnixMilli()}.Attach(t, marks[0])
	} else if why, ok := termEnding(ctx); ok {
		why.Attach(t, "1")
	}
}

// termEnding returns why a request ends a term, if it says so.
func termEnding(ctx context.Context) (why termhistory.Note, ok bool) {
	if texts := metadata.ValueFromIncomingContext(ctx, termhistory.EndsHeader); len(texts) > 0 {
		why, ok = termhistory.ParseNote([]byte(texts[0]))
		why = why.Received(time.Now().UnixMilli())
	}
	return why, ok && why.Reason != ""
}

// addTerms answers the query in the metadata of a LeaseTimeToLive, if there is one.
func (s *Front) addTerms(ctx context.Context, res *pb.LeaseTimeToLiveResponse) error {
	texts := metadata.ValueFromIncomingContext(ctx, termhistory.QueryHeader)
	if len(texts) == 0 {
		return nil
	}
	q, ok := termhistory.ParseQuery(texts[0])
	if !ok {
		return nil
	}
	terms, err := s.cfg.Service.Terms(ctx, q, true) // the lease was read linearizably a moment ago
	res.Keys = nil
	for _, t := range terms {
		key, value := t.Record()
		res.Keys = append(res.Keys, key, value)
	}
	_ = grpc.SetHeader(ctx, metadata.Pairs(termhistory.QueryHeader, "1")) // if this fails, the client has gone
	return err
}

// revoke ends a lease, with the reason that a steward has sent.
func (l *leaseService) revoke(ctx context.Context, id store.Lease) (service.Header, error) {
	if why, ok := termEnding(ctx); ok {
		return l.s.cfg.Service.RevokeFor(ctx, id, why)
	}
	return l.s.cfg.Service.Revoke(ctx, id)
}
