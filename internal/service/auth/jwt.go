package auth

import (
	"crypto"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// JWT is how tokens are signed with the operator's key.
type JWT struct {
	method          jwt.SigningMethod
	private, public any // private is nil if others issue the tokens
	ttl             time.Duration
	unknown         []string // options without meaning, which etcd ignores too
}

// ParseTokenOptions reads the value of etcd's --auth-token, and the keys that it names. It returns
// nil for simple tokens.
func ParseTokenOptions(text string) (*JWT, error) {
	parts := strings.Split(text, ",")
	options := map[string]string{}
	for _, part := range parts[1:] {
		name, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		switch _, twice := options[name]; {
		case name == "" && !ok: // a trailing comma
		case !ok:
			return nil, fmt.Errorf("the option %q must have the form NAME=VALUE", name)
		case twice:
			return nil, fmt.Errorf("the option %q is given twice", name)
		default:
			options[name] = value
		}
	}
	switch kind := strings.TrimSpace(parts[0]); strings.ToLower(kind) {
	case "", "simple":
		return nil, nil
	case "jwt":
		return newJWT(options)
	default:
		return nil, fmt.Errorf("%q is no kind of token: use simple, or jwt,sign-method=RS256,priv-key=FILE", kind)
	}
}

func newJWT(options map[string]string) (*JWT, error) {
	j := &JWT{method: jwt.GetSigningMethod(options["sign-method"]), ttl: DefaultTokenTTL}
	if text := options["ttl"]; text != "" {
		var err error
		if j.ttl, err = time.ParseDuration(text); err != nil || j.ttl <= 0 {
			return nil, fmt.Errorf("ttl must be a time like 10m, not %q", text)
		}
	}
	for name := range options {
		if !slices.Contains([]string{"sign-method", "ttl", "priv-key", "pub-key"}, name) {
			j.unknown = append(j.unknown, name)
		}
	}
	switch j.method.(type) {
	case *jwt.SigningMethodRSA, *jwt.SigningMethodRSAPSS:
		return j, readKeyPair(j, options, jwt.ParseRSAPrivateKeyFromPEM, jwt.ParseRSAPublicKeyFromPEM)
	case *jwt.SigningMethodECDSA:
		return j, readKeyPair(j, options, jwt.ParseECPrivateKeyFromPEM, jwt.ParseECPublicKeyFromPEM)
	case *jwt.SigningMethodEd25519:
		return j, readKeyPair(j, options, jwt.ParseEdPrivateKeyFromPEM, jwt.ParseEdPublicKeyFromPEM)
	case *jwt.SigningMethodHMAC:
		secret, err := readKey(options, "priv-key", func(b []byte) ([]byte, error) { return b, nil })
		if b, _ := secret.([]byte); err == nil && len(b) == 0 {
			err = errors.New("priv-key must name a file with the secret")
		}
		j.private, j.public = secret, secret
		return j, err
	}
	return nil, fmt.Errorf("sign-method must be EdDSA, or RS, PS, ES or HS with 256, 384 or 512, not %q", options["sign-method"])
}

// readKeyPair sets the keys of j from the files that are given, which must belong together.
func readKeyPair[Private, Public any](j *JWT, options map[string]string, private func([]byte) (Private, error), public func([]byte) (Public, error)) (err error) {
	if j.private, err = readKey(options, "priv-key", private); err != nil {
		return err
	}
	if j.public, err = readKey(options, "pub-key", public); err != nil {
		return err
	}
	signer, signs := j.private.(crypto.Signer)
	if !signs {
		if j.public == nil {
			return errors.New("jwt needs priv-key=FILE, or pub-key=FILE if others issue the tokens")
		}
		return nil
	}
	own, _ := signer.Public().(interface{ Equal(crypto.PublicKey) bool }) // all keys of package crypto have it
	if j.public != nil && !own.Equal(j.public) {
		return errors.New("pub-key does not belong to priv-key")
	}
	j.public = own
	if _, err := j.method.Sign("", j.private); err != nil {
		return fmt.Errorf("priv-key does not fit the sign-method %s: %w", j.method.Alg(), err)
	}
	return nil
}

// readKey returns the key in the file that an option names, or nil without that option.
func readKey[Key any](options map[string]string, name string, parse func([]byte) (Key, error)) (any, error) {
	if options[name] == "" {
		return nil, nil
	}
	text, err := os.ReadFile(options[name])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	key, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", name, options[name], err)
	}
	return key, nil
}
