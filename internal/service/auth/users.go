package auth

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
)

// Errors of logins.
var (
	ErrNotEnabled    = errors.New("authentication is not enabled")
	ErrLoginFailed   = errors.New("the user or the password is wrong")
	ErrNoPassword    = errors.New("the user has no password")
	ErrVerifyOnly    = errors.New("the server has no key to sign tokens")
	ErrTooManyLogins = errors.New("too many logins wait for their passwords to be checked; try again in a moment")
	ErrUnverified    = errors.New("this member cannot verify the token until it hears from a leader; try again")
)

// A Cluster has the replicated users and roles. A service.Service is one, and describes the methods.
type Cluster interface {
	Auth() *store.Auth
	FollowAuth() (*store.Auth, context.Context)
	CurrentAuth(context.Context) (*store.Auth, error)
	AddSigner(ctx context.Context, key []byte) error
	IsMember(id uint64) bool
	Led() bool
}

// UsersConfig configures the users of a Gate.
type UsersConfig struct {
	Cluster Cluster
	Self    uint64 // the id of this member
	// ClientError returns the error of etcd's API for one of this package, the store or Cluster.
	ClientError func(error) error
	// HasTree, unless it is nil, reports whether this member's store has ZooKeeper's tree.
	HasTree func() bool

	JWT        *JWT          // nil selects simple tokens
	TokenTTL   time.Duration // of simple tokens; 0 selects DefaultTokenTTL
	BcryptCost int           // 0 selects DefaultBcryptCost
}

// users is the part of a Gate that knows etcd's users.
type users struct {
	UsersConfig
	tokens    *tokens
	passwords *passwords
}

// ServeUsers makes g know etcd's users. It must be called before the first request.
func (g *Gate) ServeUsers(cfg UsersConfig) {
	cfg.TokenTTL, cfg.BcryptCost = cmp.Or(cfg.TokenTTL, DefaultTokenTTL), cmp.Or(cfg.BcryptCost, DefaultBcryptCost)
	if cfg.BcryptCost < bcrypt.MinCost || cfg.BcryptCost > bcrypt.MaxCost {
		g.log.Warn("--bcrypt-cost must be from 4 to 31, so the default is used, as in etcd", "given", cfg.BcryptCost, "default", DefaultBcryptCost)
		cfg.BcryptCost = DefaultBcryptCost
	}
	if cfg.JWT != nil && len(cfg.JWT.unknown) > 0 {
		g.log.Warn("unknown options of --auth-token are ignored, as in etcd", "options", cfg.JWT.unknown)
	}
	g.users = &users{cfg, newTokens(&cfg), newPasswords(cfg.BcryptCost)}
}

// Admit is Authorize for both kinds of callers: one with a role has that on all keys, and any other is
// a user or anonymous. It returns the actor whose rights on keys the service must check.
func (g *Gate) Admit(ctx context.Context, c *Caller, row string, changes func() bool) (store.Actor, error) {
	r, known := rights[row]
	if g.users == nil || c.Role > secure.Nobody {
		return g.admitRole(ctx, c, row, changes)
	}
	enabled := g.users.Cluster.Auth().Enabled
	switch {
	case !enabled && c.sent != nil && c.sent.optional && c.sent.over.Role > secure.Nobody:
		return g.admitRole(ctx, c.sent.over, row, changes) // as etcd's clients continue without a login
	case !known && enabled:
		return store.Actor{}, g.Refuse(c, row, errNoRow(row))
	case !known, r.least == secure.Nobody, r.certified && c.Certified, g.keys == nil && r.users == open, g.keys != nil && !c.sent.mayBeUser(enabled):
		return store.Actor{}, g.Authorize(c, row, changes)
	}
	who, err := g.actorOf(ctx, c)
	if err == nil {
		err = g.users.permit(ctx, who, r.users.of(changes))
	}
	if err != nil {
		return store.Actor{}, g.Refuse(c, row, g.users.ClientError(err))
	}
	if c.Conn != nil && who.User != "" {
		c.Conn.Known()
	}
	return who, nil
}

// admitRole admits a caller by its role.
func (g *Gate) admitRole(ctx context.Context, c *Caller, row string, changes func() bool) (store.Actor, error) {
	if err := g.Authorize(c, row, changes); err != nil {
		return store.Actor{}, err
	}
	if rights[row].hashes && c.Role < secure.Operator && g.users != nil {
		a, err := g.users.Cluster.CurrentAuth(ctx)
		if err != nil {
			return store.Actor{}, g.users.ClientError(err)
		}
		if len(a.Users) > 0 {
			return store.Actor{}, g.Refuse(c, row, errHashes)
		}
		if g.users.HasTree != nil && g.users.HasTree() { // CurrentAuth has waited for this member to catch up
			return store.Actor{}, g.Refuse(c, row, errTree)
		}
	}
	return store.Actor{Trusted: true}, nil
}

var errHashes = status.Error(codes.PermissionDenied, "veche: a backup has the hashes of passwords once there are users, and then needs the role operator")

var errTree = status.Error(codes.PermissionDenied, "veche: a backup has ZooKeeper's nodes, whatever their ACLs say, and so needs the role operator")

// Refuse counts and logs the refusal of a request, and returns it. Other errors are only returned.
func (g *Gate) Refuse(c *Caller, row string, err error) error {
	switch status.Code(err) {
	case codes.PermissionDenied, codes.Unauthenticated, codes.InvalidArgument, codes.FailedPrecondition:
		g.refusals.add(g, c, row, err)
	}
	return err
}

// permit checks a need by the rights on this member, and again by the current ones before it refuses.
func (u *users) permit(ctx context.Context, who store.Actor, n need) error {
	if n.check(u.Cluster.Auth(), who) == nil {
		return nil
	}
	a, err := u.Cluster.CurrentAuth(ctx)
	if err != nil {
		return err
	}
	return n.check(a, who)
}

// actorOf returns who c is: the user of its token or password, or else of its certificate.
func (g *Gate) actorOf(ctx context.Context, c *Caller) (who store.Actor, err error) {
	switch s := c.sent; {
	case s == nil:
		return store.Actor{User: c.CommonName, Guest: g.keys != nil}, nil
	case s.proven != nil:
		return *s.proven, nil
	case s.user != "":
		who, err = g.users.byPassword(ctx, c)
	default:
		who, err = g.users.tokens.verify(ctx, s.secret)
	}
	if who.Guest = g.keys != nil; err == nil {
		c.sent.actor, c.sent.proven = who, &c.sent.actor
	}
	return who, err
}

// byPassword returns the actor of a request with a name and a password. Like one with a token, it
// needs no leader.
func (u *users) byPassword(ctx context.Context, c *Caller) (store.Actor, error) {
	a, name := u.Cluster.Auth(), c.sent.user
	if !a.Enabled {
		return store.Actor{User: name, BadToken: true}, nil // which counts only if it is enabled meanwhile
	}
	tried := a.User(name)
	err := u.passwords.verify(ctx, c.host(), tried, c.sent.secret)
	if err == ErrLoginFailed {
		if a, _ = u.Cluster.CurrentAuth(ctx); a != nil && a.User(name) != nil && (tried == nil || !bytes.Equal(a.User(name).Hash, tried.Hash)) {
			err = u.passwords.verify(ctx, c.host(), a.User(name), c.sent.secret)
		}
	}
	if err != nil {
		return store.Actor{}, err
	}
	return store.Actor{User: name, Issued: a.Revision}, nil
}

// Login returns a token for a user and its password.
func (g *Gate) Login(ctx context.Context, c *Caller, name, password string) (string, error) {
	a, err := g.users.Cluster.CurrentAuth(ctx)
	if err != nil {
		return "", err
	}
	u := a.User(name)
	switch {
	case !a.Enabled:
		return "", ErrNotEnabled
	case u != nil && u.NoPassword:
		err = ErrNoPassword
	default:
		err = g.users.passwords.verify(ctx, c.host(), u, password)
	}
	switch {
	case err == nil:
		return g.users.tokens.issue(ctx, name, a.Revision)
	case err != ErrLoginFailed && err != ErrNoPassword:
	case u == nil: // the name may be a password that was typed in the wrong place
		g.refusals.add(g, c, "login as an unknown user", err)
	default:
		g.refusals.add(g, c, "login as "+api.CleanName(name), err)
	}
	return "", err
}

// HashPassword returns the hash of a new password.
func (g *Gate) HashPassword(ctx context.Context, c *Caller, password string) ([]byte, error) {
	return g.users.passwords.hash(ctx, c.host(), password)
}

// host returns the address of c without its port.
func (c *Caller) host() string {
	if c.Addr == nil {
		return ""
	}
	host, _, _ := net.SplitHostPort(c.Addr.String()) // a unix socket has none
	return host
}

// userName returns the user that c has proven to be, or "".
func (c *Caller) userName() string {
	switch {
	case c.sent == nil:
		return c.CommonName
	case c.sent.proven == nil || c.sent.proven.BadToken:
		return ""
	}
	return c.sent.proven.User
}

// serveAdmitted serves a request of HTTP if its caller has the right, and ends it when a user loses that.
func (g *Gate) serveAdmitted(w http.ResponseWriter, r *http.Request, row string, h http.Handler) {
	who, err := g.Admit(r.Context(), CallerOf(r.Context()), row, nil)
	if err != nil {
		refuse(w, err)
		return
	}
	if n := rights[row].users; !who.Trusted && n != open && n != byKeys {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		go g.users.cancelWhenRefused(ctx, who, n, cancel)
		r = r.WithContext(ctx)
	}
	h.ServeHTTP(w, r)
}

// cancelWhenRefused calls cancel when an actor no longer meets a need, or ctx ends.
func (u *users) cancelWhenRefused(ctx context.Context, who store.Actor, n need, cancel func()) {
	defer cancel()
	for {
		a, lasts := u.Cluster.FollowAuth()
		if n.check(a, who) != nil {
			return
		}
		select {
		case <-lasts.Done():
		case <-ctx.Done():
			return
		}
	}
}
