package server

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/coder/websocket"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// canary is the password of all users, which no log may show.
const canary = "canary-7f3a"

func cheapHashes(c *Config) { c.Logins.BcryptCost = 4 }

// enableUsers adds root, and ann, who may read and write a/, and enables authentication.
func enableUsers(ctx context.Context, t testing.TB, conn *grpc.ClientConn) {
	t.Helper()
	c := pb.NewAuthClient(conn)
	ok := func(_ any, err error) {
		t.Helper()
		testenv.Check(t, err)
	}
	for _, name := range []string{"root", "ann"} {
		ok(c.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: canary}))
		ok(c.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
		ok(c.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	perm := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("a/"), RangeEnd: []byte("a0")}
	ok(c.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "ann", Perm: perm}))
	ok(c.AuthEnable(ctx, &pb.AuthEnableRequest{}))
}

// loggedIn returns a context with a new token of a user.
func loggedIn(ctx context.Context, t testing.TB, conn *grpc.ClientConn, name string) context.Context {
	t.Helper()
	r, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: canary})
	testenv.Check(t, err)
	return metadata.AppendToOutgoingContext(ctx, "token", r.Token)
}

// Goal: JSON, WebSockets and the pages give a user its rights and no more, and no secret reaches the
// log. Method: requests of a stranger, of ann with a token, and of root with a password.
func TestUsers_OverHTTP(t *testing.T) {
	withRig(t, cheapHashes, func(t *testing.T, r *rig) {
		enableUsers(r.context(), t, r.conn)
		_, text := r.ask("POST", r.clientURL("/v3/auth/authenticate"), `{"name":"ann","password":"`+canary+`"}`)
		ann := decode[struct{ Token string }](t, text).Token
		basic := func(credentials string) string {
			return "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
		}
		for _, c := range []struct {
			url, body           string
			stranger, ann, root int
		}{
			{r.clientURL("/v3/kv/put"), `{"key":"YS8x"}`, 400, 200, 200},
			{r.clientURL("/v3/kv/put"), `{"key":"Yg=="}`, 400, 403, 200},
			{r.clientURL("/v3/auth/user/list"), `{}`, 400, 403, 200},
			{r.clientURL("/v3/auth/authenticate"), `{"name":"` + canary + `","password":"ann"}`, 400, 400, 400},
			{r.clientURL(api.TransferPath), `{}`, 401, 403, 200},
			{r.clientURL(api.LookPath), "", 401, 403, 200},
			{r.clientURL(api.VisitsPath), "", 401, 403, 200},
			{r.monitorURL("/cluster?once"), "", 401, 403, 200},
			{r.monitorURL("/status"), "", 401, 200, 200},
			{r.monitorURL("/metrics"), "", 200, 200, 200},
			{r.monitorURL("/health"), "", 200, 200, 200},
		} {
			for token, want := range map[string]int{"": c.stranger, ann: c.ann, basic("root:" + canary): c.root} {
				method, headers := http.MethodGet, []string{"Content-Type", "application/json"}
				if c.body != "" {
					method = http.MethodPost
				}
				if token != "" {
					headers = append(headers, "Authorization", token)
				}
				if res, text := r.ask(method, c.url, c.body, headers...); res.StatusCode != want {
					t.Errorf("%s %s with %.10q: %s %.200s, want %d", c.url, c.body, token, res.Status, text, want)
				}
			}
		}
		if res, _ := r.ask("GET", r.monitorURL("/events"), "", "Authorization", basic("root:wrong")); res.Header.Get("WWW-Authenticate") == "" {
			t.Errorf("a wrong password is answered %s, and a browser asks for no other", res.Status)
		}
		socket, _, err := websocket.Dial(r.context(), strings.Replace(r.clientURL("/v3/watch"), "http:", "ws:", 1),
			&websocket.DialOptions{HTTPClient: r.http, Subprotocols: []string{"Bearer", ann}})
		testenv.Check(t, err)
		defer func() { _ = socket.CloseNow() }()
		for key, refused := range map[string]bool{"YS8x": false, "Yg==": true} {
			_ = socket.Write(r.context(), websocket.MessageText, []byte(`{"create_request":{"key":"`+key+`"}}`)) // Read has the error
			if _, text, err := socket.Read(r.context()); err != nil || strings.Contains(string(text), "permission denied") != refused {
				t.Errorf("a watch of %s: %s, %v", key, text, err)
			}
		}
		log := r.log.String()
		if strings.Contains(log, canary) || strings.Contains(log, ann) || strings.Contains(log, "$2a$") {
			t.Errorf("the log has a secret:\n%s", log)
		}
		if !strings.Contains(log, `what="enable authentication"`) || !strings.Contains(log, "who=ann") || !strings.Contains(log, "who=root") {
			t.Errorf("the log does not say who has done what:\n%s", log)
		}
	})
}

// Goal: on a server with Veche's keys, roles work as before and users beside them, with no certificate.
func TestUsers_BesideRoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, cheapHashes)
		ctx := r.context()
		enableUsers(ctx, t, r.conn)
		stranger, _ := r.stranger(ring)
		writer, _ := r.clients(ring.keys(secure.Writer, "app"))
		defer writer.Close()
		ann := loggedIn(ctx, t, stranger, "ann")
		put := func(ctx context.Context, conn *grpc.ClientConn, key string) error {
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
			return rpctypes.Error(err)
		}
		withRole := metadata.AppendToOutgoingContext(ctx, "token", ring.tokens[secure.Writer])
		if a, b, c := put(ctx, writer, "b"), put(withRole, stranger, "b"), put(ann, stranger, "a/1"); a != nil || b != nil || c != nil {
			t.Errorf("with a certificate: %v; with the token of a role: %v; as a user: %v", a, b, c)
		}
		if a, b := put(ann, writer, "b"), put(ctx, stranger, "a/1"); a != rpctypes.ErrPermissionDenied || !refused(b) {
			t.Errorf("a user beyond its range: %v; a stranger: %v", a, b)
		}
		if _, err := pb.NewAuthClient(r.conn).AuthDisable(ctx, &pb.AuthDisableRequest{}); err != nil {
			t.Fatal(err)
		}
		if err := put(ann, stranger, "b"); err != rpctypes.ErrInvalidAuthToken {
			t.Errorf("a user after authentication was disabled: %v", err)
		}
		withPassword := metadata.AppendToOutgoingContext(ctx, "authorization", api.UserScheme+" YW5uOng=")
		if a, b := put(withPassword, writer, "b"), put(withPassword, stranger, "b"); a != nil || !refused(b) {
			t.Errorf("a needless password with a certificate: %v; without one: %v", a, b)
		}
	})
}
