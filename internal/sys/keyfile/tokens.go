package keyfile

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Token is the owner of a secret.
type Token struct{ Role, Name string }

// Tokens reads lines with a role, a name that goodName accepts, and the SHA-256 of a secret.
// Members need certificates.
func Tokens(file []byte, goodName func(string) bool) (map[[sha256.Size]byte]Token, error) {
	tokens := map[[sha256.Size]byte]Token{}
	for k, line := range strings.Split(string(Text(file)), "\n") {
		f := strings.Fields(line)
		if len(f) == 0 || f[0][0] == '#' {
			continue
		}
		hash, err := hex.DecodeString(f[len(f)-1])
		if err != nil || len(hash) != sha256.Size || len(f) != 3 || !slices.Contains([]string{"reader", "writer", "operator"}, f[0]) || !goodName(f[1]) {
			return nil, fmt.Errorf("line %d is not like \"writer NAME HASH\", for a reader, writer or operator", k+1)
		}
		sum := [sha256.Size]byte(hash)
		if _, twice := tokens[sum]; twice || sum == sha256.Sum256(nil) {
			return nil, fmt.Errorf("line %d has the hash of an empty secret, or that of another line", k+1)
		}
		tokens[sum] = Token{f[0], f[1]}
	}
	return tokens, nil
}
