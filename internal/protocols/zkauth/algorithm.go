package zkauth

import (
	"cmp"
	"crypto"
	_ "crypto/md5"  //nolint:gosec // an ensemble may have chosen it
	_ "crypto/sha1" //nolint:gosec // ZooKeeper's default
	_ "crypto/sha256"
	_ "crypto/sha3"
	_ "crypto/sha512"
	"encoding/base64"
	"strings"
)

// Algorithms are the hashes that the scheme digest can use. Of those with one size, the most common is first.
var Algorithms = []crypto.Hash{
	crypto.SHA1, crypto.SHA224, crypto.SHA256, crypto.SHA384, crypto.SHA512,
	crypto.SHA3_224, crypto.SHA3_256, crypto.SHA3_384, crypto.SHA3_512, crypto.SHA512_224, crypto.SHA512_256, crypto.MD5,
}

// Algorithm returns the hash with one of Java's names, and whether it is served. The empty name selects SHA-1.
func Algorithm(name string) (crypto.Hash, bool) {
	name = strings.ToUpper(strings.ReplaceAll(name, "-", ""))
	for _, h := range Algorithms {
		if name == strings.ReplaceAll(h.String(), "-", "") {
			return h, true
		}
	}
	return crypto.SHA1, name == "" || name == "SHA"
}

// Digest returns the identity NAME:HASH of the credentials NAME:PASSWORD, by SHA-1.
func Digest(credentials string) string { return new(Rules).digest(credentials) }

func (r *Rules) digest(credentials string) string {
	name, _, _ := strings.Cut(credentials, ":")
	h := cmp.Or(r.Algorithm, crypto.SHA1).New()
	h.Write([]byte(credentials)) // it never fails
	return name + ":" + base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// HashSize returns the number of bytes in the hash of an identity NAME:HASH, or 0 if it has none.
func HashSize(id string) int {
	_, hash, _ := strings.Cut(id, ":")
	sum, err := base64.StdEncoding.DecodeString(hash)
	if err != nil {
		return 0
	}
	return len(sum)
}

// AlgorithmsOf returns the names of the hashes with a size.
func AlgorithmsOf(size int) string {
	var names []string
	for _, h := range Algorithms {
		if h.Size() == size {
			names = append(names, h.String())
		}
	}
	return strings.Join(names, " or ")
}
