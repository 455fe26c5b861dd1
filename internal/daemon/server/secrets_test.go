//go:build system

package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Goal: secrets are in no log, metric, error, event or file. Method: on a member with a disk,
// send good and wrong tokens, a password and a private key in every place where they can enter,
// and search all that comes out of it.
func TestSecrets_StayInside(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m, dir := c.Add("n1"), securetest.New(c).Dir(secure.Member, "n1")
		key, err := os.ReadFile(filepath.Join(dir, "tls.key"))
		testenv.Check(c, err)
		secrets := []string{"canary-of-a-wrong-token", strings.Split(string(key), "\n")[1]}
		var lines string
		for role := secure.Reader; role <= secure.Operator; role++ {
			token, line := secure.NewToken(role, "t-"+role.String())
			secrets, lines = append(secrets, token), lines+line
		}
		operator := secrets[len(secrets)-1]
		testenv.Check(c, os.WriteFile(filepath.Join(dir, "tokens"), []byte(lines), 0o600))
		m.Flags = []string{"--tls=" + dir, "--bcrypt-cost=4", "--log-level=debug"}
		useKeys(c, dir)
		c.Found(m)
		member, connect := m.Conn(), network.DialOf(c.Context())
		conn, err := grpc.NewClient("passthrough:///"+m.ClientAddr(), server.DialBy(connect), grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})))
		testenv.Check(c, err)
		defer conn.Close()
		web := &http.Client{Transport: &http.Transport{DialContext: connect, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}}
		var out bytes.Buffer
		for _, secret := range secrets {
			for _, key := range []string{"token", "authorization", "other"} {
				for _, value := range []string{secret, "Bearer " + secret, "Basic " + server.B64("me:"+secret), "Strange " + secret} {
					ctx := metadata.AppendToOutgoingContext(soon(c), key, value)
					_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("a")})
					out.WriteString("\n" + fmt.Sprint(err))
					_, err = pb.NewClusterClient(member).MemberPromote(ctx, &pb.MemberPromoteRequest{ID: 5})
					out.WriteString("\n" + fmt.Sprint(err))
				}
			}
			for _, password := range []*pb.AuthenticateRequest{{Name: "root", Password: secret}, {Name: secret}} {
				_, err := pb.NewAuthClient(member).Authenticate(soon(c), password)
				out.WriteString("\n" + fmt.Sprint(err))
			}
			for _, at := range []string{"https://" + m.ClientAddr(), "https://" + m.HTTPAddr()} {
				for _, path := range []string{"/health", "/metrics", "/v3/kv/put", api.ChangePath, api.TransferPath, "/events", "/none"} {
					for _, body := range []string{
						secret, `{"token":"` + secret + `"}`, `{"key":"` + secret + `!"}`, `{"key":` + secret + `}`, `{"lease":"` + secret + `"}`, `{"` + secret + `":1}`,
						`{"changes":"` + secret + `"}`, `{"changes":[{"id":"` + secret + `"}]}`, `{"to":"` + secret + `"}`,
					} {
						for _, headers := range []http.Header{
							{"Authorization": {secret}}, {"Authorization": {"Basic " + server.B64("me:"+secret)}}, {"Authorization": {"Bearer " + operator}},
							{"Cookie": {secret}}, {"Sec-Websocket-Protocol": {"Bearer, " + secret}, "Upgrade": {"websocket"}, "Connection": {"Upgrade"}}, {"Grpc-Metadata-Token": {secret}},
						} {
							method := "GET"
							if strings.HasPrefix(path, "/v") {
								method = "POST"
							} else if body != secret {
								continue // such requests have no body
							}
							ctx, cancel := context.WithCancel(soon(c))
							q, err := http.NewRequestWithContext(ctx, method, at+path+"?token="+url.QueryEscape(secret), strings.NewReader(body))
							testenv.Check(c, err)
							q.Header = headers.Clone()
							q.Header.Set("Content-Type", "application/json")
							res, err := web.Do(q)
							if err == nil {
								part := make([]byte, 8<<10)
								n, _ := res.Body.Read(part)
								res.Body.Close()
								out.WriteString("\n" + path + " " + strings.Join(res.Header.Values("Www-Authenticate"), " ") + string(part[:n]))
							} else {
								out.WriteString("\n" + strings.ReplaceAll(err.Error(), q.URL.String(), "")) // the client's own words
							}
							cancel()
						}
					}
				}
			}
			if socket, res, err := websocket.Dial(soon(c), "wss://"+m.ClientAddr()+"/v3/watch", &websocket.DialOptions{HTTPClient: web, Subprotocols: []string{"Bearer", "x" + secret}}); err == nil {
				c.Errorf("a wrong token opens a WebSocket: %v", res)
				_ = socket.CloseNow()
			}
		}
		for path, at := range map[string]string{"/metrics": m.ClientAddr(), "/cluster?once": m.HTTPAddr(), api.LookPath: m.ClientAddr(), "/status": m.HTTPAddr()} {
			_, text := page(c, at, path)
			out.Write(text)
		}
		if !strings.Contains(out.String(), `"kind":"became_leader"`) {
			c.Error("the look has no events")
		}
		m.Stop()
		found := func(where, text string) {
			for _, secret := range secrets {
				if i := strings.Index(text, secret); i >= 0 {
					c.Errorf("%s has a secret: %.300q", where, text[max(0, i-200):])
				}
			}
		}
		found("the log", m.Log())
		found("an answer", out.String())
		err = filepath.WalkDir(m.Dir(), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			b, err := os.ReadFile(path)
			found(path, string(b))
			return err
		})
		if err != nil {
			c.Error(err)
		}
	})
}
