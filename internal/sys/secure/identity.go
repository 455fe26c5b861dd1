package secure

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"strings"
)

// Role is what a client or server may do. Each may do what the previous ones may.
type Role uint8

// The roles. Nobody is that of clients which have shown neither a certificate nor a token.
const (
	Nobody   Role = iota
	Reader        // reads keys and watches them
	Writer        // writes keys
	Operator      // changes the members and all else
	Member        // is a server of the cluster
	roles
)

var roleNames = [roles]string{"nobody", "reader", "writer", "operator", "member"}

// String returns the name of the role, as in a certificate.
func (r Role) String() string {
	if r >= roles {
		return fmt.Sprintf("role %d", uint8(r))
	}
	return roleNames[r]
}

// ParseRole returns the role with a name.
func ParseRole(name string) (Role, error) {
	for r := Reader; r < roles; r++ {
		if r.String() == name {
			return r, nil
		}
	}
	return Nobody, fmt.Errorf("%q is no role; the roles are %s", clean(name), strings.Join(roleNames[Reader:], ", "))
}

// Identity is the owner of a certificate or token. The zero Identity is that of a client without
// either.
type Identity struct {
	Cluster string // its name, which people chose
	Role    Role
	Name    string
}

const (
	scheme  = "veche"
	nameMax = 249 // bytes, as for veche serve --name
	textMax = 128 // of text of others in an error
)

// GoodName reports whether s may name a cluster, a member or a client: 1 to 249 letters,
// digits, dots, hyphens and underscores, with a letter or digit first and last.
func GoodName(s string) bool {
	letter := func(c byte) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' }
	if s == "" || len(s) > nameMax || !letter(s[0]) || !letter(s[len(s)-1]) {
		return false
	}
	for k := range len(s) {
		if !letter(s[k]) && strings.IndexByte("._-", s[k]) < 0 {
			return false
		}
	}
	return !strings.Contains(s, "..") // a host has no empty part
}

// URI returns the identity as a certificate has it.
func (i Identity) URI() *url.URL {
	return &url.URL{Scheme: scheme, Host: i.Cluster, Path: "/" + i.Role.String() + "/" + i.Name}
}

// String returns the identity for a log.
func (i Identity) String() string {
	if i.Role == Nobody {
		return Nobody.String()
	}
	return i.Role.String() + " " + i.Name
}

// IdentityOf returns who the owner of a certificate is. It does not verify the certificate.
func IdentityOf(cert *x509.Certificate) (Identity, error) {
	var found Identity
	for _, u := range cert.URIs {
		if !strings.EqualFold(u.Scheme, scheme) {
			continue // for others, such as SPIFFE
		}
		if found.Role != Nobody {
			return Identity{}, fmt.Errorf("%w (there are several)", errNoIdentity)
		}
		role, name, _ := strings.Cut(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
		r, err := ParseRole(role)
		i := Identity{Cluster: u.Host, Role: r, Name: name}
		if err != nil || !GoodName(i.Cluster) || !GoodName(i.Name) || u.String() != i.URI().String() {
			return Identity{}, fmt.Errorf("%w (it has %q)", errNoIdentity, clean(u.String()))
		}
		found = i
	}
	if found.Role == Nobody {
		return Identity{}, errNoIdentity
	}
	return found, nil
}

// clean returns text of others for an error: short, and without what could forge a line.
func clean(s string) string {
	if len(s) > textMax {
		s = s[:textMax] + "…"
	}
	return strings.ToValidUTF8(s, "?")
}
