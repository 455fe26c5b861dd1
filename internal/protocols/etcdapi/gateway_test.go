package etcdapi

import (
	"context"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Goal: clients of a stream write nothing to standard error, where the gateway reports what it
// cannot decode. Method: the decoder's result for a message that breaks off.
func TestGateway_KeepsBadMessagesOutOfTheLog(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	b := &streamBody{ReadCloser: io.NopCloser(strings.NewReader("{")), cancel: cancel}
	if err := (&marshaler{}).NewDecoder(b).Decode(&pb.WatchRequest{}); err != io.EOF || status.Code(context.Cause(ctx)) != codes.InvalidArgument {
		t.Errorf("the gateway gets %v, the client %v", err, context.Cause(ctx))
	}
}

// endedStream is a stream that the server has ended without an error.
type endedStream struct{ grpc.ClientStream }

func (endedStream) RecvMsg(any) error { return io.EOF }

// Goal: a bad message is reported even if the server's regular end of the stream arrives first.
func TestGateway_ReportsABadMessageAfterTheEndOfItsStream(t *testing.T) {
	for body, want := range map[string]codes.Code{"{": codes.InvalidArgument, "": codes.Unknown} {
		ctx, cancel := context.WithCancelCause(t.Context())
		_ = (&marshaler{}).NewDecoder(&streamBody{ReadCloser: io.NopCloser(strings.NewReader(body)), cancel: cancel}).Decode(&pb.WatchRequest{})
		if err := (insideStream{endedStream{}, ctx}).RecvMsg(nil); status.Code(err) != want || (err == io.EOF) != (body == "") {
			t.Errorf("the stream of %q ends with %v", body, err)
		}
	}
}
