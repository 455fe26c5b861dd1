package auth

import (
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"strings"

	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
)

// A Caller is the client, member or program that sends requests.
type Caller struct {
	secure.Identity                      // the zero Identity without a certificate or token, and if the server has no keys
	CommonName      string               // in its verified certificate, if the server has --client-cert-auth
	Certified       bool                 // it has such a certificate, with or without a common name
	Addr            net.Addr             // nil for this server itself
	Conn            interface{ Known() } // learns that its client has a role; nil for this server itself
	sent            *credentials         // nil unless the request has a token or a password
	token           string               // the one that it has shown
	wrong           bool                 // it has shown one that is unknown, or several
}

// credentials are the token, or the name and password, of one request.
type credentials struct {
	user, secret string       // user is empty for a token
	optional     bool         // they count only while authentication is enabled
	over         *Caller      // of the connection
	proven       *store.Actor // &actor, once they were verified
	actor        store.Actor
}

// mayBeUser reports whether credentials that veche certs has not made may be those of a user.
func (s *credentials) mayBeUser(enabled bool) bool {
	return s != nil && (isUserToken(s.secret) && s.user == "" || s.user != "" && enabled)
}

type callerKey struct{}

// NewContext returns a context for the requests of c.
func NewContext(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns who has sent the request that ctx belongs to; this server itself if ctx is not
// from NewContext.
func CallerOf(ctx context.Context) *Caller {
	if c, ok := ctx.Value(callerKey{}).(*Caller); ok {
		return c
	}
	return &Caller{}
}

// httpTokens returns what a request of HTTP has in place of a certificate. A page cannot set
// headers of a WebSocket, and sends its token as etcd's do: as the protocol after "Bearer".
func httpTokens(h http.Header) []string {
	list := h["Authorization"]
	if scheme, token, ok := strings.Cut(h.Get("Sec-Websocket-Protocol"), ","); ok && len(list) == 0 && strings.EqualFold(scheme, "bearer") {
		return []string{strings.TrimSpace(token)}
	}
	return list
}

// credentialsOf parses what a client has sent: "Bearer SECRET", "Basic" or api.UserScheme with the
// base64 form of NAME:SECRET, or the secret alone.
func credentialsOf(sent string) *credentials {
	scheme, rest, ok := strings.Cut(strings.TrimSpace(sent), " ")
	switch {
	case ok && strings.EqualFold(scheme, "bearer"):
		return &credentials{secret: strings.TrimSpace(rest)}
	case ok && (strings.EqualFold(scheme, "basic") || scheme == api.UserScheme):
		b, _ := base64.StdEncoding.DecodeString(strings.TrimSpace(rest)) // a part of it is no secret
		user, secret, _ := strings.Cut(string(b), ":")
		return &credentials{user: user, secret: secret, optional: scheme == api.UserScheme}
	}
	return &credentials{secret: sent}
}
