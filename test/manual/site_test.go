package manual

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// A site is one real server with TLS, and a client of it for each role.
type site struct {
	t     *testing.T
	ctx   context.Context
	ports map[string]string
	http  [secure.Member + 1]*http.Transport
	grpc  [secure.Member + 1]*grpc.ClientConn
}

var check = testenv.Check

// visitSite runs a test on a site in virtual time.
func visitSite(t *testing.T, test func(*site)) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) { test(newSite(c)) })
}

func newSite(c *testbed.Cluster) *site {
	t, m, authority := c.T, c.Add("n1"), securetest.New(c)
	dir := authority.Dir(secure.Member, m.Name)
	keys, err := secure.Open(dir, nil)
	check(t, err)
	c.Keys, m.Flags = keys, []string{"--tls", dir}
	c.Found(m)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)

	s, dial := &site{t: t, ctx: ctx, ports: map[string]string{"client": m.ClientAddr(), "HTTP": m.HTTPAddr()}}, network.DialOf(c.Context())
	ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	check(t, err)
	for role := range secure.Member + 1 {
		config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		config.RootCAs.AppendCertsFromPEM(ca)
		if role != secure.Nobody {
			config.Certificates = []tls.Certificate{authority.Issue(role, "n2", nil)}
		}
		s.http[role] = &http.Transport{DialContext: dial, TLSClientConfig: config, DisableKeepAlives: true}
		s.grpc[role], err = grpc.NewClient("passthrough:///"+s.ports["client"], grpc.WithTransportCredentials(credentials.NewTLS(config)),
			grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }))
		check(t, err)
		t.Cleanup(func() { _ = s.grpc[role].Close() })
	}
	return s
}

// request returns the status of an answer over HTTP, and its body if that is wanted.
func (s *site) request(role secure.Role, method, port, path string, wantBody bool) (code int, body string) {
	req, err := http.NewRequestWithContext(s.ctx, method, "https://"+s.ports[port]+path, nil)
	check(s.t, err)
	res, err := s.http[role].RoundTrip(req)
	check(s.t, err)
	defer res.Body.Close()
	var text []byte
	if wantBody {
		text, err = io.ReadAll(res.Body)
		check(s.t, err)
	}
	return res.StatusCode, string(text)
}

// call sends a request, which is written in JSON, over gRPC and returns the code of the first answer.
func (s *site) call(role secure.Role, m protoreflect.MethodDescriptor, request string) codes.Code {
	in := dynamicpb.NewMessage(m.Input())
	check(s.t, protojson.Unmarshal([]byte(request), in))
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	stream, err := s.grpc[role].NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: m.IsStreamingClient()}, "/"+methodName(m))
	check(s.t, err)
	_ = stream.SendMsg(in) // RecvMsg returns why it has failed
	err = stream.RecvMsg(dynamicpb.NewMessage(m.Output()))
	check(s.t, s.ctx.Err())
	return status.Code(err)
}

func methodName(m protoreflect.MethodDescriptor) string {
	return string(m.Parent().FullName()) + "/" + string(m.Name())
}
