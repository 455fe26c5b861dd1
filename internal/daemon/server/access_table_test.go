//go:build system

package server

import (
	"context"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	"veche/host"
	"veche/internal/service/auth"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
	"veche/raft"
)

// modes are those in which a member serves only a part.
var modes = map[string]func(*fakeNode){
	"with a leader": func(*fakeNode) {},
	"no leader":     leaderless,
	"no space": func(n *fakeNode) {
		n.machine.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a")})})
		n.machine.Apply(host.Entry{Data: store.EncodeQuota(nil, &store.Quota{Bytes: 1})})
		n.fail = host.ErrLogFull
	},
	"a learner": func(n *fakeNode) {
		n.status.Role, n.status.Leader = raft.Follower, 0xa2
		n.status.Config.Voters, n.status.Config.Learners = []raft.NodeID{0xa2}, []raft.NodeID{testMember}
	},
	"halted": func(n *fakeNode) { n.status.Err, n.fail = host.ErrStopped, host.ErrStopped },
	"waiting for its founding": func(n *fakeNode) {
		leaderless(n)
		n.status.Cluster, n.status.Standing, n.fail = raft.ClusterID{}, raft.Fresh, host.ErrFresh
	},
}

// Goal: each role may call what the table says and nothing else, whatever state the member is
// in. Method: every role, by certificate and by token, calls every method and path with an empty
// request, in every mode; only a refusal for a lack of rights counts. While there is a leader,
// what is allowed is not called, since some of it waits.
func TestRights_EveryRoleAndRowInEveryMode(t *testing.T) {
	for mode, enter := range modes {
		t.Run(mode, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, ring := newSecureRig(t, func(c *Config) { c.LeaderWait, c.RequestTimeout = -1, 100*time.Millisecond })
				r.node.change(enter)
				streams := map[string]bool{}
				for service, info := range r.s.etcd.Methods() {
					for _, m := range info.Methods {
						streams["/"+service+"/"+m.Name] = m.IsClientStream || m.IsServerStream
					}
				}
				routes := r.s.clientRoutes()
				for role := secure.Nobody; role <= secure.Member; role++ {
					conn, web := r.stranger(ring)
					scheme := "https://"
					if role > secure.Nobody {
						conn, web = r.clients(ring.keys(role, "c-"+role.String()))
						scheme = "http://" // the client's own connections speak TLS
						defer func() { _ = conn.Close(); web.CloseIdleConnections() }()
					}
					withToken, webWithToken := r.stranger(ring)
					for row, least := range auth.Rights() {
						allowed := role >= least
						if mode == "with a leader" && allowed {
							continue
						}
						if service := path.Dir(row); strings.Contains(service, ".") {
							if err := callEmpty(r.context(), conn, row, streams[row]); refused(err) == allowed {
								t.Errorf("%v calls %s: %v", role, row, err)
							}
							if token := ring.tokens[role]; token != "" {
								if err := callEmpty(metadata.AppendToOutgoingContext(r.context(), "token", token), withToken, row, streams[row]); refused(err) == allowed {
									t.Errorf("%v with a token calls %s: %v", role, row, err)
								}
							}
							continue
						}
						at := r.s.cfg.HTTP.Addr().String()
						if routes[row] != nil {
							at = r.s.cfg.Client.Addr().String()
						}
						if code := request(r.context(), t, web, scheme+at, row, ""); (code == 401 || code == 403) == allowed {
							t.Errorf("%v requests %s: %d", role, row, code)
						}
						if token := ring.tokens[role]; token != "" {
							if code := request(r.context(), t, webWithToken, "https://"+at, row, token); (code == 401 || code == 403) == allowed {
								t.Errorf("%v with a token requests %s: %d", role, row, code)
							}
						}
					}
				}
			})
		})
	}
}

// callEmpty calls a method with an empty message, and returns the first error. A stream without one
// is canceled.
func callEmpty(ctx context.Context, conn *grpc.ClientConn, method string, stream bool) error {
	if !stream {
		return conn.Invoke(ctx, method, &emptypb.Empty{}, &emptypb.Empty{})
	}
	st, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return err
	}
	_ = st.SendMsg(&emptypb.Empty{}) // RecvMsg has the error
	_ = st.CloseSend()
	return st.RecvMsg(&emptypb.Empty{})
}
