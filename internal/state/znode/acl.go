package znode

import (
	"slices"
	"strconv"
	"strings"

	"veche/internal/state/zkwire"
)

// The schemes of identities. Super passes every ACL, and is in none.
const (
	SchemeIP, SchemeDigest, SchemeSuper = "ip", "digest", "super"
	SchemeSASL, SchemeX509              = "sasl", "x509"
	schemeCaller                        = "auth"
)

var (
	anyone = zkwire.Identity{Scheme: "world", ID: "anyone"}
	open   = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: anyone}}
)

// An ACL is a list of ACLs as the wire has it. It is empty for the usual list, which allows everything to everybody.
type ACL string

func packACL(list []zkwire.ACL) ACL {
	if slices.Equal(list, open) {
		return ""
	}
	var w zkwire.Writer
	w.ACLs(list)
	return ACL(w.Bytes)
}

// List returns the entries. The caller must not change them.
func (a ACL) List() []zkwire.ACL {
	if a == "" {
		return open
	}
	return (&zkwire.Reader{Rest: []byte(a)}).ACLs()
}

// Allows reports whether a client with some identities has one of some rights.
func (a ACL) Allows(who []zkwire.Identity, perms zkwire.Perms) bool {
	if a == "" || slices.ContainsFunc(who, func(id zkwire.Identity) bool { return id.Scheme == SchemeSuper }) {
		return true
	}
	six := a.HasIPv6()
	includes := func(granted, id zkwire.Identity) bool { return means(granted, id) || six && means6(granted, id) }
	return slices.ContainsFunc(a.List(), func(e zkwire.ACL) bool {
		return e.Perms&perms != 0 && (e.Identity == anyone || slices.ContainsFunc(who, func(id zkwire.Identity) bool { return includes(e.Identity, id) }))
	})
}

// saslSuper is the user whom every entry of the scheme sasl includes, as in ZooKeeper.
const saslSuper = "super"

// means reports whether the identity in an ACL includes that of a client.
func means(granted, id zkwire.Identity) bool {
	switch {
	case granted.Scheme != id.Scheme:
		return false
	case id.Scheme == SchemeSASL && id.ID == saslSuper:
		return true
	case id.Scheme != SchemeIP:
		return granted.ID == id.ID
	}
	first, bits, valid := network(granted.ID) // it may be of IPv6
	address, _, ok := network(id.ID)
	return valid && ok && (first^address)>>(32-bits) == 0
}

// network reads ADDRESS or ADDRESS/BITS of IPv4.
func network(text string) (address, bits uint64, ok bool) {
	dotted, length, hasLength := strings.Cut(text, "/")
	if !hasLength {
		length = "32"
	}
	bits, err := strconv.ParseUint(length, 10, 8)
	parts := strings.Split(dotted, ".")
	ok = err == nil && bits <= 32 && len(parts) == 4
	for _, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		address, ok = address<<8|n, ok && err == nil
	}
	return address, min(bits, 32), ok
}

// aclBytesMax limits an ACL once the caller's identities are filled in. It is the default frame, so that clients can read it, and no setting changes it.
const aclBytesMax = zkwire.FrameMax

// resolveACL checks a client's list, removes its duplicates, and replaces the scheme auth by the client's users.
func (c *Command) resolveACL(list []zkwire.ACL) (ACL, zkwire.Code) {
	if slices.Equal(list, open) {
		return "", zkwire.OK
	}
	var resolved []zkwire.ACL
	seen, bytes := map[zkwire.ACL]bool{}, 0
	for _, e := range list {
		if seen[e] {
			continue
		}
		seen[e] = true
		ids := grantees(e.Identity, c.Who)
		if isIPv6(e) && !c.NoIPv6 {
			ids = []zkwire.Identity{e.Identity}
		}
		for _, e.Identity = range ids {
			resolved, bytes = append(resolved, e), bytes+12+len(e.Scheme)+len(e.ID)
		}
		if len(ids) == 0 || bytes > aclBytesMax {
			return "", zkwire.InvalidACL
		}
	}
	if len(resolved) == 0 {
		return "", zkwire.InvalidACL
	}
	return ACLOf(resolved), zkwire.OK
}

// grantees returns whom the identity in a client's ACL stands for. If that is nobody, it is invalid.
func grantees(id zkwire.Identity, who []zkwire.Identity) []zkwire.Identity {
	switch _, _, isNetwork := network(id.ID); {
	case id.Scheme == schemeCaller:
		return slices.DeleteFunc(slices.Clone(who), func(own zkwire.Identity) bool { return own.Scheme == SchemeIP || own.Scheme == SchemeSuper })
	case id == anyone, id.Scheme == SchemeIP && isNetwork, id.Scheme == SchemeSASL && isPrincipal(id.ID), id.Scheme == SchemeX509 && IsSubject(id.ID),
		id.Scheme == SchemeDigest && strings.Count(strings.TrimRight(id.ID, ":"), ":") == 1:
		return []zkwire.Identity{id}
	}
	return nil
}

// isPrincipal reports whether a name has no realm, or has the form NAME[/HOST]@REALM.
func isPrincipal(text string) bool {
	name, realm, hasRealm := strings.Cut(text, "@")
	return !hasRealm || strings.Count(name, "/") <= 1 && !strings.ContainsAny(realm, "/@")
}

// subjectKeywords are the names of attributes that Java reads.
var subjectKeywords = strings.Fields("CN C L S ST O OU T IP STREET DC DNQUALIFIER DNQ SURNAME GIVENNAME INITIALS GENERATION EMAIL EMAILADDRESS UID SERIALNUMBER")

// IsSubject reports whether a text has the form of a certificate's subject, KEYWORD=VALUE with separators. Unlike Java, it does not look into the values.
func IsSubject(text string) bool {
	start, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == ';' || c == '+'):
			if !isAttribute(text[start:i]) {
				return false
			}
			start = i + 1
		}
	}
	return text == "" || !quoted && isAttribute(text[start:])
}

func isAttribute(text string) bool {
	keyword, _, found := strings.Cut(text, "=")
	keyword = strings.ToUpper(strings.Trim(keyword, " \n"))
	number := strings.TrimPrefix(keyword, "OID.")
	return found && (slices.Contains(subjectKeywords, keyword) || strings.Contains(number, ".") && strings.Trim(number, "0123456789.") == "")
}
