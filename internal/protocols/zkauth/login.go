package zkauth

import (
	"crypto"
	"crypto/subtle"
	"errors"
	"slices"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// IdentityBytesMax limits the identities of a connection. Each of its writes carries them through the log.
const IdentityBytesMax = 16 << 10

// Rules say who can log in at a member, and who must.
type Rules struct {
	// Required refuses the requests of clients that have proved no identity.
	Required bool
	// Users has the passwords for SASL, by name.
	Users map[string]string
	// Supers are the identities that pass every ACL.
	Supers []zkwire.Identity
	// Algorithm is the hash of the scheme digest; 0 selects SHA-1.
	Algorithm crypto.Hash
}

// A Login has the identities of one connection.
type Login struct {
	Rules *Rules
	// Who has only grown since it was last read.
	Who []zkwire.Identity
	// ReadOnly is set if the client's certificate has the role of a reader.
	ReadOnly bool

	nonce string // of the challenge that SASL has sent
}

// The reasons for which a login fails, besides those of DIGEST-MD5.
var (
	errTooMany       = errors.New("its identities exceed 16 KiB")
	errScheme        = errors.New("it adds an identity of another scheme than digest")
	errNoCertificate = errors.New("it asks for the identity of its certificate, and none was verified")
	errKerberos      = errors.New("it logs in by Kerberos, and SASL is served only with DIGEST-MD5")
	errMechanism     = errors.New("it logs in by another mechanism of SASL than DIGEST-MD5")
	errNoUsers       = errors.New("it logs in by SASL, and this member has no --zookeeper-jaas")
	errAgain         = errors.New("it logs in by SASL for a second time")
)

// Certify adds the identity of a certificate that was verified, given its subject in DER.
func (l *Login) Certify(subject []byte) error {
	name, err := Subject(subject)
	if err != nil {
		return err
	}
	return l.add(zkwire.Identity{Scheme: znode.SchemeX509, ID: name})
}

// Auth handles an OpAuth. Every password of the scheme digest gives some identity.
func (l *Login) Auth(scheme string, credentials []byte) error {
	switch {
	case scheme == znode.SchemeDigest:
		return l.add(zkwire.Identity{Scheme: scheme, ID: l.Rules.digest(string(credentials))})
	case scheme == znode.SchemeX509 && !l.has(scheme):
		return errNoCertificate
	case scheme == znode.SchemeX509, scheme == znode.SchemeIP:
		return nil // the connection has brought it
	}
	return errScheme
}

// gssToken begins the first token of Kerberos (RFC 2743 §3.1).
const gssToken = 0x60

// SASL handles an OpSASL, and returns the token for the client. random must be a text that nobody can guess.
// The protocol names no mechanism, but only DIGEST-MD5 begins with an empty token.
//
// After an error, user is set if the client has named one that exists. Any other name could be a misplaced password.
func (l *Login) SASL(token []byte, random string) (reply []byte, user string, err error) {
	server := digestServer{protocol: "zookeeper", host: "zk-sasl-md5", users: l.Rules.Users}
	switch first := l.nonce == ""; {
	case l.has(znode.SchemeSASL):
		return nil, "", errAgain
	case first && len(token) > 0 && token[0] == gssToken:
		return nil, "", errKerberos
	case first && len(token) > 0:
		return nil, "", errMechanism
	case len(server.users) == 0:
		return nil, "", errNoUsers
	case first:
		l.nonce = random
		return server.challenge(l.nonce), "", nil
	}
	if reply, user, err = server.verify(l.nonce, token); err != nil {
		return nil, user, err
	}
	return reply, user, l.add(zkwire.Identity{Scheme: znode.SchemeSASL, ID: user})
}

func (l *Login) add(id zkwire.Identity) error {
	if slices.Contains(l.Who, id) {
		return nil
	}
	size := len(id.ID)
	for _, other := range l.Who {
		size += len(other.ID)
	}
	if size > IdentityBytesMax {
		return errTooMany
	}
	if !l.has(znode.SchemeSuper) && slices.ContainsFunc(l.Rules.Supers, func(super zkwire.Identity) bool {
		return super.Scheme == id.Scheme && subtle.ConstantTimeCompare([]byte(super.ID), []byte(id.ID)) == 1
	}) {
		l.Who = append(l.Who, zkwire.Identity{Scheme: znode.SchemeSuper})
	}
	l.Who = append(l.Who, id)
	return nil
}

func (l *Login) has(scheme string) bool {
	return slices.ContainsFunc(l.Who, func(id zkwire.Identity) bool { return id.Scheme == scheme })
}

// Due reports whether the client still has to prove an identity. An address or a digest proves none, since everybody can have one.
func (l *Login) Due() bool {
	return l.Rules.Required && !l.has(znode.SchemeSASL) && !l.has(znode.SchemeX509) && !l.has(znode.SchemeSuper)
}

// Refusal returns the code with which an operation is refused whatever its node, or OK.
func (l *Login) Refusal(op zkwire.Op) zkwire.Code {
	switch {
	case op == zkwire.OpAuth || op == zkwire.OpSASL:
		return zkwire.OK
	case l.Due():
		return zkwire.AuthRequired
	case l.ReadOnly && op.Writes() && op != zkwire.OpClose:
		return zkwire.NoAuth
	}
	return zkwire.OK
}
