package secure

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"

	"veche/internal/sys/keyfile"
)

// NewToken returns a new secret for a client without a certificate, and the line for the file
// tokens that lets it in. The line does not reveal the secret.
func NewToken(role Role, name string) (secret, line string) {
	b := make([]byte, tokenBytes)
	rand.Read(b) // never fails
	secret = base64.RawURLEncoding.EncodeToString(b)
	sum := sha256.Sum256([]byte(secret))
	return secret, role.String() + " " + name + " " + hex.EncodeToString(sum[:]) + "\n"
}

// Token returns who has a secret, or the zero Identity if it is unknown.
func (k *Keys) Token(secret string) Identity {
	return k.current.Load().tokens[sha256.Sum256([]byte(secret))]
}

// parseTokens returns the owners in the file tokens, by the SHA-256 of their secrets.
func parseTokens(b []byte, cluster string) (map[[sha256.Size]byte]Identity, error) {
	lines, err := keyfile.Tokens(b, GoodName)
	if err != nil {
		return nil, err
	}
	tokens := map[[sha256.Size]byte]Identity{}
	for sum, t := range lines {
		role, err := ParseRole(t.Role)
		if err != nil {
			return nil, err
		}
		tokens[sum] = Identity{Cluster: cluster, Role: role, Name: t.Name}
	}
	return tokens, nil
}
