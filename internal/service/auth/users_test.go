package auth

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/crypto/bcrypt"

	"veche/internal/state/store"
	"veche/internal/sys/secure"
)

// A fakeCluster is a store, and the view of it on a member that may be behind.
type fakeCluster struct {
	t       *testing.T
	mu      sync.Mutex // guards all below
	store   *store.Store
	behind  *store.Auth // nil if the member is current
	removed uint64
	lasts   context.Context
	changed context.CancelFunc
}

// newCluster returns a cluster with authentication. ann may read the key a, and all may read all
// keys. The password of each user is its name.
func newCluster(t *testing.T) *fakeCluster {
	c := &fakeCluster{t: t, store: store.New(), changed: func() {}}
	for name, end := range map[string][]byte{store.Root: nil, "ann": nil, "all": {0}} {
		hash, _ := bcrypt.GenerateFromPassword([]byte(name), bcrypt.MinCost)
		c.change(store.AuthChange{Verb: store.AuthAddUser, User: name, Hash: hash}, store.AuthChange{Verb: store.AuthAddRole, Role: name},
			store.AuthChange{Verb: store.AuthGrantRole, User: name, Role: name},
			store.AuthChange{Verb: store.AuthGrantPermission, Role: name, Permission: store.Permission{Key: []byte{0}, End: end}})
	}
	c.change(store.AuthChange{Verb: store.AuthEnable})
	return c
}

func (c *fakeCluster) change(changes ...store.AuthChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, change := range changes {
		if err := c.store.Execute(&store.Command{AuthChange: &change, Actor: store.Actor{Trusted: true}}).Err; err != nil {
			c.t.Errorf("%+v: %v", change, err)
		}
	}
	c.changed()
	c.lasts, c.changed = context.WithCancel(context.Background())
}

func (c *fakeCluster) FollowAuth() (*store.Auth, context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.behind != nil {
		return c.behind, c.lasts
	}
	return c.store.Auth(), c.lasts
}

func (c *fakeCluster) Auth() *store.Auth { a, _ := c.FollowAuth(); return a }

func (c *fakeCluster) Led() bool { return true }

func (c *fakeCluster) CurrentAuth(context.Context) (*store.Auth, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.behind = nil
	return c.store.Auth(), nil
}

func (c *fakeCluster) AddSigner(_ context.Context, key []byte) error {
	c.change(store.AuthChange{Verb: store.AuthAddSigner, Signer: key})
	return nil
}

func (c *fakeCluster) IsMember(id uint64) bool { return id != c.removed }

// gate returns the gate of a new process of a member, with the options of --auth-token.
func (c *fakeCluster) gate(member uint64, options string) *Gate {
	j, err := ParseTokenOptions(options)
	if err != nil {
		c.t.Fatal(err)
	}
	g := NewGate(nil, "", slog.New(slog.DiscardHandler))
	g.ServeUsers(UsersConfig{Cluster: c, Self: member, ClientError: func(err error) error { return err }, JWT: j, BcryptCost: bcrypt.MinCost})
	return g
}

var someone = &Caller{Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}

func mustLogin(t *testing.T, g *Gate, user string) string {
	t.Helper()
	token, err := g.Login(t.Context(), someone, user, user)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

const statusRow = "/etcdserverpb.Maintenance/Status"

// try returns the error of a request for the status with a token.
func try(g *Gate, token string) error {
	_, err := g.Admit(context.Background(), g.Identify(someone, []string{token}), statusRow, nil)
	return err
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// Goal: each row asks of users what etcd does, and a missing one refuses all. Method: the least of four
// callers that each row admits, against a list of all that are not for root alone.
func TestAdmit_ByTheNeedOfARow(t *testing.T) {
	g := newCluster(t).gate(1, "")
	least := map[string][]string{ // the service checks those about keys, leases, and one user or role
		"": {
			"KV/Range", "KV/Put", "KV/DeleteRange", "KV/Txn", "Watch/", "Lease/", "Lock/", "Election/", "Auth/AuthStatus", "Auth/Authenticate",
			"Auth/UserGet", "Auth/RoleGet", "Health/", "/v3/", "GET /health", "GET /livez", "GET /readyz", "GET /version", "GET /metrics", "GET /leader",
			"GET /replay.html", "GET /model", "GET /web/", "GET /built/", "POST /veche/v1/lane",
		},
		"ann": {"Cluster/MemberList", "Maintenance/Status", "Maintenance/Alarm", "GET /status", "GET /veche/v1/status", "GET /events"},
		"all": {"GET /cluster", "GET /{$}"},
	}
	first := func(row string, changes bool) string {
		for _, user := range []string{"", "ann", "all", store.Root} {
			if _, err := g.Admit(t.Context(), &Caller{CommonName: user}, row, func() bool { return changes }); err == nil {
				return user
			}
		}
		return "none"
	}
	for row := range rights {
		want := store.Root
		for user, parts := range least {
			for _, part := range parts {
				if strings.Contains(row, part) {
					want = user
				}
			}
		}
		if got := first(row, false); got != want {
			t.Errorf("%s admits %q, want %q", row, got, want)
		}
	}
	if alarm, missing := first("/etcdserverpb.Maintenance/Alarm", true), first("/new", false); alarm != store.Root || missing != "none" {
		t.Errorf("a change of alarms admits %q, and a missing row %q", alarm, missing)
	}
}

// Goal: roles keep their rights, except that only an operator gets the hashes of passwords. On a server
// with roles a user has rights only while authentication is enabled.
func TestAdmit_BesideRoles(t *testing.T) {
	c := newCluster(t)
	g := c.gate(1, "")
	token := mustLogin(t, g, "ann")
	g.keys = &secure.Keys{}
	const snapshot, put = "/etcdserverpb.Maintenance/Snapshot", "/etcdserverpb.KV/Put"
	admits := func(who *Caller, row string) bool { _, err := g.Admit(t.Context(), who, row, nil); return err == nil }
	as := func(role secure.Role) *Caller { return &Caller{Identity: secure.Identity{Role: role}} }
	if !admits(as(secure.Writer), put) || admits(as(secure.Reader), put) || admits(someone, put) {
		t.Error("the roles for a put have changed")
	}
	if admits(as(secure.Writer), snapshot) || !admits(as(secure.Operator), snapshot) {
		t.Error("a backup does not need an operator")
	}
	if who, err := g.Admit(t.Context(), g.Identify(as(secure.Operator), []string{token}), put, nil); err != nil || who.Trusted || who.User != "ann" {
		t.Errorf("a token over an operator's connection: %+v, %v", who, err)
	}
	c.change(store.AuthChange{Verb: store.AuthDisable})
	if admits(g.Identify(someone, []string{token}), put) {
		t.Error("a token works after authentication was disabled")
	}
}

// Goal: a backup passes the ACLs of ZooKeeper's nodes, so only an operator gets one once there is a tree.
func TestAdmit_ABackupOfTheTree(t *testing.T) {
	g, hasTree := NewGate(&secure.Keys{}, "", slog.New(slog.DiscardHandler)), false
	g.ServeUsers(UsersConfig{Cluster: withoutUsers{newCluster(t)}, HasTree: func() bool { return hasTree }, BcryptCost: bcrypt.MinCost})
	backup := func(role secure.Role) error {
		_, err := g.Admit(t.Context(), &Caller{Identity: secure.Identity{Role: role}}, "/etcdserverpb.Maintenance/Snapshot", nil)
		return err
	}
	before := backup(secure.Reader)
	if hasTree = true; before != nil || backup(secure.Writer) != errTree || backup(secure.Operator) != nil {
		t.Errorf("a reader before: %v; a writer: %v; an operator: %v", before, backup(secure.Writer), backup(secure.Operator))
	}
}

type withoutUsers struct{ *fakeCluster }

func (withoutUsers) CurrentAuth(context.Context) (*store.Auth, error) { return new(store.Auth), nil }

// Goal: a simple token works on a member that is behind, after restarts, and while it is used. It ends
// after its time, and with its signer's member.
func TestSimpleToken_Lifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		before := c.Auth()
		used, idle := mustLogin(t, c.gate(1, ""), "ann"), mustLogin(t, c.gate(1, ""), "ann")
		c.behind = before
		g := c.gate(2, "")
		if err := try(g, idle); err != nil {
			t.Errorf("on a member that is behind: %v", err)
		}
		c.removed = 1
		if err := try(g, used); err != store.ErrInvalidToken {
			t.Errorf("from a member that was removed: %v", err)
		}
		if !g.SignerHasLeft(&Caller{sent: &credentials{secret: used}}) || g.SignerHasLeft(&Caller{sent: &credentials{secret: "a.b.c"}}) {
			t.Error("the token of a member that was removed is not told from a bad one")
		}
		c.removed = 0
		for range 3 {
			if err := try(g, used); err != nil {
				t.Errorf("while it is used: %v", err)
			}
			<-time.After(DefaultTokenTTL - time.Second)
		}
		if err := try(g, idle); err != store.ErrInvalidToken {
			t.Errorf("after its time: %v", err)
		}
	})
}

func writeKeys(t *testing.T, private, public any) (privateFile, publicFile string) {
	dir := t.TempDir()
	write := func(name string, der []byte, err error) string {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: name + " KEY", Bytes: der}), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	der, err := x509.MarshalPKCS8PrivateKey(private)
	privateFile = write("PRIVATE", der, err)
	der, err = x509.MarshalPKIXPublicKey(public)
	return privateFile, write("PUBLIC", der, err)
}

// Goal: a JWT is issued and verified with the operator's key, and only with that. Method: tokens as an
// outside issuer makes them, good and bad ones.
func TestJWT(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	privateFile, publicFile := writeKeys(t, private, public)
	publicText, _ := os.ReadFile(publicFile)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		issuer, verifier := c.gate(1, "jwt,sign-method=EdDSA,ttl=1m,priv-key="+privateFile), c.gate(2, "jwt,sign-method=EdDSA,pub-key="+publicFile)
		_, other, _ := ed25519.GenerateKey(nil)
		sign := func(method jwt.SigningMethod, key any, revision any, signer []byte) string {
			token := jwt.NewWithClaims(method, jwt.MapClaims{"username": store.Root, "revision": revision})
			if signer != nil {
				token.Header[signerField] = base64.RawURLEncoding.EncodeToString(signer)
			}
			text, err := token.SignedString(key)
			if err != nil {
				t.Fatal(err)
			}
			return text
		}
		own := mustLogin(t, issuer, "ann")
		for _, token := range []string{own, "Bearer " + own, sign(jwt.SigningMethodEdDSA, private, 1e30, nil)} {
			if err := try(verifier, token); err != nil {
				t.Errorf("%s: %v", token, err)
			}
		}
		for name, token := range map[string]string{
			"another key":        sign(jwt.SigningMethodEdDSA, other, 99, nil),
			"no signature":       sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, 99, nil),
			"another method":     sign(jwt.SigningMethodHS256, publicText, 99, nil),
			"no revision":        sign(jwt.SigningMethodEdDSA, private, nil, nil),
			"an unknown signer":  sign(jwt.SigningMethodEdDSA, other, c.Auth().Revision, append(other.Public().(ed25519.PublicKey), 0, 0, 0, 0, 0, 0, 0, 1)),
			"a token of etcd":    "abcdefgh.12",
			"a part of the good": own[:len(own)-2],
		} {
			if err := try(verifier, token); err != store.ErrInvalidToken {
				t.Errorf("%s: %v", name, err)
			}
		}
		if _, err := verifier.Login(t.Context(), someone, "ann", "ann"); err != ErrVerifyOnly {
			t.Errorf("a login without a private key: %v", err)
		}
		for _, want := range []error{nil, store.ErrInvalidToken} {
			if <-time.After(40 * time.Second); try(verifier, own) != want {
				t.Errorf("a token of a minute that is in use: want %v", want)
			}
		}
	})
}

// Goal: each mistake in --auth-token is named.
func TestParseTokenOptions_NamesMistakes(t *testing.T) {
	key := func() (string, string) {
		private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		return writeKeys(t, private, private.Public())
	}
	private, public := key()
	_, otherPublic := key()
	for options, want := range map[string]string{
		"jwt,sign-method=ES256,priv-key=" + private + ", pub-key=" + public + ",": "",
		"jwt,sign-method=HS256,priv-key=" + private:                               "",
		"jwt,sign-method=ES256,priv-key=" + private + ",pub-key=" + otherPublic:   "does not belong",
		"jwt,sign-method=ES384,priv-key=" + private:                               "does not fit",
		"jwt,sign-method=RS256,priv-key=" + private:                               "RSA private key",
		"jwt,sign-method=RS256,pub-key=missing":                                   "open missing",
		"jwt,sign-method=RS256":                                                   "needs priv-key",
		"jwt,sign-method=HS256":                                                   "with the secret",
		"jwt,sign-method=none":                                                    "sign-method must be",
		"jwt,ttl=5":                                                               "ttl must be",
		"jwt,ttl=5m,ttl=6m":                                                       "twice",
		"jwt,RS256":                                                               "NAME=VALUE",
		"opaque":                                                                  "no kind of token",
	} {
		if _, err := ParseTokenOptions(options); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
}

// Goal: only the present password logs in, by Login and in a request, also once one is remembered.
func TestLogin_NeedsThePresentPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		g := c.gate(1, "")
		check := func(user, password string, want error) {
			t.Helper()
			inRequest := try(g, basic(user, password))
			if _, err := g.Login(t.Context(), someone, user, password); err != want || inRequest != want {
				t.Errorf("%s with %q: %v, and in a request %v; want %v", user, password, err, inRequest, want)
			}
		}
		check("ann", "wrong", ErrLoginFailed)
		check("ann", "ann", nil)
		check("ann", "wrong", ErrLoginFailed)
		check("unknown", "", ErrLoginFailed)
		hash, _ := g.HashPassword(t.Context(), someone, "new")
		c.change(store.AuthChange{Verb: store.AuthChangePassword, User: "ann", Hash: hash})
		check("ann", "ann", ErrLoginFailed)
		check("ann", "new", nil)
		c.behind = c.Auth()
		c.change(store.AuthChange{Verb: store.AuthAddUser, User: "bob", Hash: hash})
		check("bob", "new", nil)
	})
}

// Goal: a storm of wrong passwords takes no more than its workers, and keeps out neither a client that has
// logged in before nor another user. Method: more guesses than may wait, and a hash that takes a second.
func TestPasswords_InAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCluster(t).gate(1, "")
		p := g.users.passwords
		p.workers = make(chan struct{}, 1)
		mustLogin(t, g, "ann")
		p.compare = func(hash, password []byte) error {
			<-time.After(time.Second)
			return bcrypt.CompareHashAndPassword(hash, password)
		}
		storm, calm := context.WithCancel(t.Context())
		results := make(chan error, 2*loginsMax)
		for i := range cap(results) {
			go func() {
				_, err := g.Login(storm, someone, []string{"ann", store.Root}[min(i/200, 1)], "wrong")
				results <- err
			}()
			synctest.Wait()
		}
		if refused := len(results); refused < loginsMax || <-results != ErrTooManyLogins {
			t.Errorf("%d of the guesses were refused", refused)
		}
		began := time.Now()
		if mustLogin(t, g, "ann"); time.Since(began) != 200*guessPause {
			t.Errorf("the known password took %v, which is not the price of the guesses at it", time.Since(began))
		}
		began = time.Now()
		if mustLogin(t, g, "all"); time.Since(began) < time.Second || time.Since(began) > 4*time.Second {
			t.Errorf("another user took %v, which is not one turn of each line", time.Since(began))
		}
		calm()
		<-time.After(time.Minute)
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.waiting != 0 || len(p.lines) != 0 {
			t.Errorf("%d logins in %d lines are left", p.waiting, len(p.lines))
		}
	})
}

// Goal: no password is valid for a user without one, even if an imported snapshot has a hash for it.
func TestPasswords_NoneForAUserWithout(t *testing.T) {
	p := newPasswords(bcrypt.MinCost)
	hash, err := p.hash(t.Context(), "", "secret")
	if err != nil {
		t.Fatal(err)
	}
	for without, want := range map[bool]error{false: nil, true: ErrLoginFailed} {
		if err := p.verify(t.Context(), "", &store.User{Name: "ann", Hash: hash, NoPassword: without}, "secret"); err != want {
			t.Errorf("NoPassword is %v: %v", without, err)
		}
	}
}

// Goal: a stream over HTTP needs its right, and ends with it.
func TestNewMux_EndsAStreamWithItsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		g, open := c.gate(1, ""), make(chan string, 2)
		mux := g.NewMux(map[string]http.Handler{"GET /cluster": http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			open <- CallerOf(r.Context()).CommonName
			<-r.Context().Done()
			<-open
		})})
		for _, user := range []string{"ann", "all"} {
			go mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(NewContext(t.Context(), &Caller{CommonName: user}), "GET", "/cluster", nil))
		}
		c.change(store.AuthChange{Verb: store.AuthAddRole, Role: "unrelated"})
		if synctest.Wait(); len(open) != 1 {
			t.Errorf("%d streams are open, want that of the user who may read all keys", len(open))
		}
		c.change(store.AuthChange{Verb: store.AuthRevokeRole, User: "all", Role: "all"})
		if synctest.Wait(); len(open) != 0 {
			t.Error("the stream outlasts its right")
		}
	})
}

// Patroni's certificate has no common name, and it logs in only after it has listed the members.
func TestAdmit_ACertificateWithoutAName(t *testing.T) {
	g := newCluster(t).gate(1, "")
	for row := range rights {
		_, anonymous := g.Admit(t.Context(), &Caller{}, row, nil)
		who, certified := g.Admit(t.Context(), &Caller{Certified: true}, row, nil)
		if more := anonymous != nil && certified == nil; more != strings.HasSuffix(row, "/MemberList") || who.Trusted {
			t.Errorf("%s: %v without a certificate, %v and %+v with one", row, anonymous, certified, who)
		}
	}
}
