package auth

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// A Gate decides who may do what, and logs who has done what.
type Gate struct {
	keys     *secure.Keys // nil if everybody may do all
	name     string       // of this member
	log      *slog.Logger
	users    *users // nil until ServeUsers
	refusals refusals
	refused  atomic.Uint64
}

// NewGate returns the gate of a member. If keys have no roles, it refuses nothing by role.
func NewGate(keys *secure.Keys, name string, log *slog.Logger) *Gate {
	if !keys.HasRoles() {
		keys = nil
	}
	return &Gate{keys: keys, name: name, log: log}
}

// Refused returns the number of requests that were refused.
func (g *Gate) Refused() uint64 { return g.refused.Load() }

// Identify returns who sends a request over the connection of c with some tokens. A token
// counts more than the certificate.
func (g *Gate) Identify(c *Caller, tokens []string) *Caller {
	if len(tokens) == 0 {
		return c
	}
	shown := &Caller{Addr: c.Addr, Conn: c.Conn, sent: credentialsOf(tokens[0]), wrong: true}
	shown.sent.over = c
	if g.keys != nil && len(tokens) == 1 && !shown.sent.mayBeUser(false) {
		shown.token = shown.sent.secret
		shown.Identity = g.keys.Token(shown.token)
		shown.wrong = shown.Role == secure.Nobody
	}
	return shown
}

// Authorize returns an error unless c has the right of a method or path. changes reports whether
// the request changes something; it is nil before the request was read.
func (g *Gate) Authorize(c *Caller, row string, changes func() bool) error {
	if g.keys == nil {
		return nil
	}
	r, known := rights[row]
	least := r.least
	if changes != nil && c.Role < r.more && changes() {
		least = r.more
	}
	var err error
	switch {
	case !known:
		err = errNoRow(row)
	case c.wrong && least > secure.Nobody: // a probe does not fail when its token is removed
		err = ErrWrongToken
	case c.Role >= least:
		if c.Conn != nil && c.Role > secure.Nobody {
			c.Conn.Known()
		}
		return nil
	case c.Role == secure.Nobody:
		err = errNobody
	default:
		err = status.Errorf(codes.PermissionDenied, "veche: %s may not do this, which needs the role %s: use another certificate or token; veche certs makes both", c.Identity, least)
	}
	g.refusals.add(g, c, row, err)
	return err
}

// WhileAllowed calls cancel soon after the token of c was removed, unless it is stopped before
// or ctx ends. Connections with a certificate are closed by package secure.
func (g *Gate) WhileAllowed(ctx context.Context, c *Caller, cancel func()) (stop func() bool) {
	if c.token == "" || c.wrong {
		return func() bool { return true }
	}
	var check func()
	check = func() {
		switch {
		case ctx.Err() != nil:
		case g.keys.Token(c.token) != c.Identity:
			cancel()
		default:
			time.AfterFunc(revokedEvery, check)
		}
	}
	return time.AfterFunc(revokedEvery, check).Stop
}

func errNoRow(row string) error {
	return status.Errorf(codes.PermissionDenied, "veche: no right is known for %s; this is a bug, please report it", row)
}

var (
	errNobody     = status.Error(codes.Unauthenticated, "veche: this server requires authentication: use a certificate (etcdctl --cert, --key and --cacert) or a token (etcdctl --auth-jwt-token; for HTTP the header Authorization, or as a password); veche certs makes both")
	ErrWrongToken = status.Error(codes.Unauthenticated, "veche: the token is unknown: it was mistyped or removed, or belongs to another cluster")
)

// IdentifyHTTP adds to a request who sends it.
func (g *Gate) IdentifyHTTP(r *http.Request) *http.Request {
	c := CallerOf(r.Context())
	if shown := g.Identify(c, httpTokens(r.Header)); shown != c {
		return r.WithContext(NewContext(r.Context(), shown))
	}
	return r
}

// NewMux returns a handler for paths that refuses who lacks their right.
func (g *Gate) NewMux(routes map[string]http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, h := range routes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c := CallerOf(r.Context())
			if c.token != "" {
				ctx, cancel := context.WithCancel(r.Context())
				defer cancel()
				defer g.WhileAllowed(ctx, c, cancel)()
				r = r.WithContext(ctx)
			}
			g.serveAdmitted(w, r, pattern, h)
		})
	}
	return mux
}

// refuse answers a request for which its client lacks the right.
func refuse(w http.ResponseWriter, err error) {
	code := http.StatusForbidden
	switch status.Code(err) {
	case codes.PermissionDenied, codes.FailedPrecondition:
	case codes.Unauthenticated, codes.InvalidArgument: // etcd's code if there is no user, or the password is wrong
		code = http.StatusUnauthorized
		w.Header().Set("WWW-Authenticate", `Basic realm="veche: a user and its password, or any name and a token", charset="UTF-8"`)
	default:
		code = http.StatusServiceUnavailable
	}
	st := status.Convert(err)
	api.WriteJSON(w, code, api.NewErrorBody(uint32(st.Code()), st.Message()))
}
