package cli

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/internal/service/api"
)

// Login returns the options with which one connection logs in as the user of ctx, if there is one:
// before its first request, and again when its token has ended.
func Login(ctx context.Context) []grpc.DialOption {
	u := api.UserOf(ctx)
	if u == nil {
		return nil
	}
	l := &login{user: u, turn: make(chan struct{}, 1)}
	return []grpc.DialOption{grpc.WithUnaryInterceptor(l.call), grpc.WithStreamInterceptor(l.stream)}
}

// A login has the token of one connection.
type login struct {
	user  *api.User
	turn  chan struct{}          // has a value while a request logs in
	token atomic.Pointer[string] // nil if a login is due; empty while authentication is disabled
}

// call repeats a request that was refused for its token, and so has changed nothing.
func (l *login) call(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, req, reply, conn, opts...)
	}
	for repeated := false; ; repeated = true {
		withToken, token, err := l.attach(ctx, conn)
		if err != nil {
			return err
		}
		switch err = invoke(withToken, method, req, reply, conn, opts...); {
		case !l.dropIfEnded(token, err):
			return err
		case repeated:
			return tryAgain(err)
		}
	}
}

func (l *login) stream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, token, err := l.attach(ctx, conn)
	if err != nil {
		return nil, err
	}
	stream, err := open(ctx, desc, conn, method, opts...)
	if err != nil {
		return nil, err
	}
	return &loginStream{stream, l, token}, nil
}

// A loginStream cannot be repeated, so it tells its caller to try again if its token has ended.
type loginStream struct {
	grpc.ClientStream
	login *login
	token *string
}

func (s *loginStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if s.login.dropIfEnded(s.token, err) {
		return tryAgain(err)
	}
	return err
}

func tryAgain(err error) error { return status.Error(codes.Unavailable, status.Convert(err).Message()) }

// attach returns a context with the token, and logs in first if that is due.
func (l *login) attach(ctx context.Context, conn *grpc.ClientConn) (context.Context, *string, error) {
	token := l.token.Load()
	if token == nil {
		var err error
		if token, err = l.authenticate(ctx, conn); err != nil {
			return nil, nil, err
		}
	}
	if *token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token)
	}
	return ctx, token, nil
}

// authenticate returns a new token, which all requests that wait for one share.
func (l *login) authenticate(ctx context.Context, conn *grpc.ClientConn) (*string, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	if token := l.token.Load(); token != nil {
		return token, nil
	}
	r, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: l.user.Name, Password: l.user.Password})
	if err != nil && !errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
		return nil, err
	}
	token := r.GetToken()
	l.token.Store(&token)
	return &token, nil
}

// dropIfEnded reports whether an error asks for a new login, and then drops the token that was used.
func (l *login) dropIfEnded(token *string, err error) bool {
	ended := err != nil && slices.ContainsFunc(loginErrors, func(e error) bool { return status.Convert(err).Message() == rpctypes.ErrorDesc(e) })
	if ended {
		l.token.CompareAndSwap(token, nil)
	}
	return ended
}

var loginErrors = []error{rpctypes.ErrGRPCInvalidAuthToken, rpctypes.ErrGRPCAuthOldRevision, rpctypes.ErrGRPCUserEmpty}
