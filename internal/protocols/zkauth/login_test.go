package zkauth

import (
	"bytes"
	"encoding/asn1"
	"slices"
	"strings"
	"testing"

	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

func id(scheme, name string) zkwire.Identity { return zkwire.Identity{Scheme: scheme, ID: name} }

func newLogin() *Login {
	return &Login{Who: []zkwire.Identity{id("ip", "127.0.0.1")}, Rules: &Rules{
		Required: true, Users: map[string]string{"ann": "1", "root": "2", "CN=root": "3"},
		Supers: []zkwire.Identity{id("digest", Digest("root:4")), id("sasl", "root"), id("x509", "CN=root")},
	}}
}

func bySASL(user, password string) func(*Login) error {
	return func(l *Login) error {
		challenge, _, err := l.SASL(nil, "first")
		if err == nil {
			_, _, err = l.SASL(zktest.SASLResponse(challenge, user, password), "second")
		}
		return err
	}
}

func byToken(token string) func(*Login) error {
	return func(l *Login) error { _, _, err := l.SASL([]byte(token), "first"); return err }
}

func byAuth(scheme, credentials string) func(*Login) error {
	return func(l *Login) error { return l.Auth(scheme, []byte(credentials)) }
}

func byCertificate(name string) func(*Login) error {
	return func(l *Login) error { return l.Certify(nameOf(text(commonName, asn1.TagUTF8String, name))) }
}

// Goal: each login gives exactly its identities, and only one that proves something admits a client where that is required.
func TestLogin_WhatEachProves(t *testing.T) {
	super := id("super", "")
	for name, c := range map[string]struct {
		login  func(*Login) error
		err    error
		gives  []zkwire.Identity
		proves bool
	}{
		"an address":                    {login: byAuth("ip", "10.0.0.1")},
		"any digest":                    {login: byAuth("digest", "root:5"), gives: []zkwire.Identity{id("digest", Digest("root:5"))}},
		"the super digest":              {login: byAuth("digest", "root:4"), gives: []zkwire.Identity{super, id("digest", Digest("root:4"))}, proves: true},
		"a user":                        {login: bySASL("ann", "1"), gives: []zkwire.Identity{id("sasl", "ann")}, proves: true},
		"a super user":                  {login: bySASL("root", "2"), gives: []zkwire.Identity{super, id("sasl", "root")}, proves: true},
		"a user named as a subject":     {login: bySASL("CN=root", "3"), gives: []zkwire.Identity{id("sasl", "CN=root")}, proves: true},
		"a certificate":                 {login: byCertificate("ann"), gives: []zkwire.Identity{id("x509", "CN=ann")}, proves: true},
		"the super certificate":         {login: byCertificate("root"), gives: []zkwire.Identity{super, id("x509", "CN=root")}, proves: true},
		"half of a login":               {login: byToken("")},
		"a wrong password":              {login: bySASL("ann", "2"), err: errPassword},
		"no user and no password":       {login: bySASL("nobody", ""), err: errUnknownUser},
		"Kerberos":                      {login: byToken("\x60\x82"), err: errKerberos},
		"PLAIN":                         {login: byToken("\x00ann\x001"), err: errMechanism},
		"a response without challenge":  {login: byToken(string(zktest.SASLResponse(nil, "ann", "1"))), err: errMechanism},
		"a claim of a certificate":      {login: byAuth("x509", "CN=root"), err: errNoCertificate},
		"a claim of a user":             {login: byAuth("sasl", "root:2"), err: errScheme},
		"a claim to be super":           {login: byAuth("super", ""), err: errScheme},
		"a digest that is too long":     {login: byAuth("digest", strings.Repeat("x", IdentityBytesMax)), err: errTooMany},
		"a subject that is too long":    {login: byCertificate(strings.Repeat("x", IdentityBytesMax)), err: errTooMany},
		"a subject that cannot be read": {login: func(l *Login) error { return l.Certify([]byte{0x30}) }, err: errSubject},
	} {
		l, want := newLogin(), zkwire.AuthRequired
		if c.proves {
			want = zkwire.OK
		}
		if err := c.login(l); err != c.err || !slices.Equal(l.Who[1:], c.gives) || l.Refusal(zkwire.OpGet) != want {
			t.Errorf("%s: %v; the client is %v, and a read gets %d", name, err, l.Who, l.Refusal(zkwire.OpGet))
		}
	}
}

// Goal: a response that was overheard is of no use on another connection, nor again on its own.
func TestLogin_NoReplay(t *testing.T) {
	first, second := newLogin(), newLogin()
	challenge, _, _ := first.SASL(nil, "one")
	other, _, _ := second.SASL(nil, "two")
	response := zktest.SASLResponse(challenge, "ann", "1")
	_, _, own := first.SASL(response, "")
	_, _, again := first.SASL(response, "")
	if _, _, replayed := second.SASL(response, ""); own != nil || again != errAgain || replayed != errChallenge || bytes.Equal(challenge, other) {
		t.Errorf("its own: %v; again: %v; elsewhere: %v", own, again, replayed)
	}
}

// Goal: a stranger can only log in, and a reader can do all but write. Method: every operation.
func TestLogin_Refusals(t *testing.T) {
	stranger, free, reader := newLogin(), &Login{Rules: &Rules{}}, newLogin()
	if reader.ReadOnly = true; byCertificate("root")(reader) != nil || byAuth("x509", "")(reader) != nil {
		t.Fatal("the reader is refused")
	}
	for op := zkwire.OpUnserved; op <= zkwire.OpWhoAmI; op++ {
		logsIn, changes := op == zkwire.OpAuth || op == zkwire.OpSASL, op.Writes() && op != zkwire.OpClose
		if (stranger.Refusal(op) == zkwire.OK) != logsIn || free.Refusal(op) != zkwire.OK || (reader.Refusal(op) == zkwire.OK) == changes {
			t.Errorf("operation %d: the codes are %d, %d and %d", op, stranger.Refusal(op), free.Refusal(op), reader.Refusal(op))
		}
	}
	if err := bySASL("ann", "1")(free); err != errNoUsers {
		t.Errorf("without users: %v", err)
	}
}

var commonName = asn1.ObjectIdentifier{2, 5, 4, 3}

func text(oid asn1.ObjectIdentifier, tag int, value string) attributeSET {
	return attributeSET{{oid, asn1.RawValue{Tag: tag, Bytes: []byte(value)}}}
}

func nameOf(sets ...attributeSET) []byte {
	der, _ := asn1.Marshal(sets) // Subject refuses nil
	return der
}

// Goal: subjects are printed as by Java. TestJava_Logins in test/zookeeper compares random ones with Java itself.
func TestSubject_AsInJava(t *testing.T) {
	organization, email := asn1.ObjectIdentifier{2, 5, 4, 10}, asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}
	ann := text(commonName, asn1.TagPrintableString, "ann")
	for want, der := range map[string][]byte{
		"":                                 nameOf(),
		`CN=ann,O=A\, Inc.`:                nameOf(text(organization, asn1.TagUTF8String, "A, Inc."), ann),
		`CN=ann+O=Acme`:                    nameOf(append(text(organization, asn1.TagUTF8String, "Acme"), ann...)),
		`CN=\ \ a\=\+\<\>\#\;\"\\ \00é\ `:  nameOf(text(commonName, asn1.TagUTF8String, "  a=+<>#;\"\\ \x00é ")),
		"1.2.840.113549.1.9.1=#1603614062": nameOf(text(email, asn1.TagIA5String, "a@b")),
		"CN=#120131":                       nameOf(text(commonName, asn1.TagNumericString, "1")),
		"CN=я,CN=é":                        nameOf(text(commonName, asn1.TagT61String, "\xe9"), text(commonName, asn1.TagBMPString, "\x04\x4f")),
	} {
		if got, err := Subject(der); got != want || err != nil || !znode.IsSubject(got) {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}

// Goal: no subject crashes the server, and a common name cannot pose as several attributes.
func FuzzSubject(f *testing.F) {
	f.Add(nameOf(text(commonName, asn1.TagBMPString, "\x00a")))
	f.Add([]byte(`a\,O=b`))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = Subject(b)
		got, err := Subject(nameOf(text(commonName, asn1.TagUTF8String, string(b))))
		if bare := strings.NewReplacer(`\\`, "", `\,`, "", `\+`, "").Replace(got); err != nil || !znode.IsSubject(got) || strings.ContainsAny(bare, ",+") {
			t.Errorf("got %q and %v", got, err)
		}
	})
}
