package auth

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"veche/internal/state/store"
)

// tokens issues and verifies the tokens of users.
//
// A simple token is a JWT too. Each process signs with a key that it has only in memory, and
// publishes the public half in the store. So only its first login writes, every member can verify every
// token, also after a restart, and nothing on a disk or in a backup can forge one.
type tokens struct {
	cluster Cluster
	jwt     *JWT          // nil if tokens are simple
	ttl     time.Duration // of a simple token
	private ed25519.PrivateKey
	signer  []byte // the public key, and the id of this member

	mu          sync.Mutex        // guards all below, and their elements
	recent, old map[string]*login // by their tokens
}

// A login is what a verified token says.
type login struct {
	actor  store.Actor
	ends   time.Time // zero if it never does
	slides bool      // each use at this member gives it its whole time again, as in etcd
}

// claims are those of etcd's tokens.
type claims struct {
	jwt.RegisteredClaims
	Username string  `json:"username"`
	Revision float64 `json:"revision"`
}

// signerField is the field in the header of a simple token that has its signer.
const signerField = "veche"

var errUnknownSigner = errors.New("the token is not signed by a member")

func newTokens(cfg *UsersConfig) *tokens {
	public, private, _ := ed25519.GenerateKey(nil) // the system's source of randomness does not fail
	return &tokens{
		cluster: cfg.Cluster, jwt: cfg.JWT, ttl: cfg.TokenTTL, private: private, signer: binary.BigEndian.AppendUint64(public, cfg.Self),
		recent: map[string]*login{},
	}
}

// issue returns a token for a user whose password was right at a revision of the Auth.
func (t *tokens) issue(ctx context.Context, user string, revision uint64) (string, error) {
	c := &claims{Username: user, Revision: float64(revision)}
	switch {
	case t.jwt == nil:
		return t.sign(ctx, c)
	case t.jwt.private == nil:
		return "", ErrVerifyOnly
	}
	c.ExpiresAt = jwt.NewNumericDate(time.Now().Add(t.jwt.ttl))
	return jwt.NewWithClaims(t.jwt.method, c).SignedString(t.jwt.private)
}

// sign returns a simple token. The first one publishes the signer. While that is not possible, a token is valid only at this member.
func (t *tokens) sign(ctx context.Context, c *claims) (string, error) {
	if !t.cluster.Auth().HasSigner(t.signer) {
		if err := t.cluster.AddSigner(ctx, t.signer); err != nil {
			return "", err
		}
	}
	c.ID = rand.Text()[:8]                                                // so that two logins end independently
	c.ExpiresAt = jwt.NewNumericDate(time.Now().Add(t.ttl + time.Second)) // it is rounded down
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, c)
	token.Header[signerField] = base64.RawURLEncoding.EncodeToString(t.signer)
	signed, err := token.SignedString(t.private)
	if err == nil && !t.cluster.Auth().HasSigner(t.signer) {
		t.use(signed, &login{actor: store.Actor{User: c.Username, Issued: uint64(c.Revision)}, slides: true})
	}
	return signed, err
}

// isUserToken reports whether a secret has the form of a JWT, which those of veche certs do not.
func isUserToken(secret string) bool { return strings.Count(secret, ".") == 2 }

// verify returns the actor that a token proves, which is a BadToken if it proves none. The error is
// that of the cluster, if this member is behind and cannot catch up.
func (t *tokens) verify(ctx context.Context, token string) (store.Actor, error) {
	if who, ok := t.use(token, nil); ok {
		return who, nil
	}
	a := t.cluster.Auth()
	l, err := t.parse(token, a)
	if errors.Is(err, errUnknownSigner) || err == nil && l.actor.Issued > a.Revision {
		if a, err = t.cluster.CurrentAuth(ctx); err != nil {
			return store.Actor{}, err
		}
		l, err = t.parse(token, a)
	}
	if errors.Is(err, errUnknownSigner) && !t.cluster.Led() {
		return store.Actor{}, ErrUnverified // its member may be unable to publish the signer, and a BadToken ends a watch
	}
	if err == nil && (!l.slides || l.actor.Issued <= a.Revision) { // else it is from after the backup that was restored
		if who, ok := t.use(token, l); ok {
			return who, nil
		}
	}
	return store.Actor{BadToken: true}, nil
}

// use returns the actor of a token that has not ended. It is the verified one, if that is not nil.
// Tokens are forgotten after between loginsKept and twice as many others.
func (t *tokens) use(token string, verified *login) (store.Actor, bool) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	l, isRecent := t.recent[token]
	if verified != nil {
		l, isRecent = verified, false
	} else if !isRecent {
		l = t.old[token]
	}
	if l == nil || !l.ends.IsZero() && !now.Before(l.ends) {
		return store.Actor{}, false
	}
	if !isRecent {
		if len(t.recent) >= loginsKept {
			t.recent, t.old = map[string]*login{}, t.recent
		}
		t.recent[token] = l
	}
	if l.slides {
		l.ends = now.Add(t.ttl)
	}
	return l.actor, true
}

// parse checks the signature and the time of a token.
func (t *tokens) parse(token string, a *store.Auth) (*login, error) {
	var c claims
	simple := false
	_, err := jwt.ParseWithClaims(token, &c, func(parsed *jwt.Token) (any, error) {
		var signer string
		switch signer, simple = parsed.Header[signerField].(string); {
		case simple && parsed.Method == jwt.SigningMethodEdDSA:
			return t.keyOf(signer, a)
		case !simple && t.jwt != nil && parsed.Method == t.jwt.method:
			return t.jwt.public, nil
		}
		return nil, jwt.ErrTokenSignatureInvalid
	})
	if err != nil {
		return nil, err
	}
	if c.Revision < 1 || c.Username == "" {
		return nil, jwt.ErrTokenRequiredClaimMissing
	}
	l := &login{actor: store.Actor{User: c.Username, Issued: uint64(min(c.Revision, 1<<63))}, slides: simple}
	if c.ExpiresAt != nil {
		l.ends = c.ExpiresAt.Time
	}
	return l, nil
}

// keyOf returns the public key of a signer that the store has, unless its member was removed.
func (t *tokens) keyOf(signer string, a *store.Auth) (ed25519.PublicKey, error) {
	b, err := base64.RawURLEncoding.DecodeString(signer)
	if err != nil || len(b) != len(t.signer) {
		return nil, jwt.ErrTokenMalformed
	}
	if !a.HasSigner(b) || !t.cluster.IsMember(binary.BigEndian.Uint64(b[ed25519.PublicKeySize:])) {
		return nil, errUnknownSigner
	}
	return b[:ed25519.PublicKeySize], nil
}

// SignerHasLeft reports whether the token of c has not expired, but is from a server that is no member.
// A new login helps against that.
func (g *Gate) SignerHasLeft(c *Caller) bool {
	if g.users == nil || c.sent == nil || !g.users.Cluster.Auth().Enabled {
		return false
	}
	_, err := g.users.tokens.parse(c.sent.secret, g.users.Cluster.Auth())
	if !errors.Is(err, errUnknownSigner) {
		return false
	}
	var unverified claims
	_, _, err = jwt.NewParser().ParseUnverified(c.sent.secret, &unverified)
	return err == nil && jwt.NewValidator(jwt.WithExpirationRequired()).Validate(&unverified) == nil
}
