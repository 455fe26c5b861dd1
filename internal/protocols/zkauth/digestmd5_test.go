package zkauth

import (
	"strings"
	"testing"

	"veche/internal/local/zktest"
)

// The first example of RFC 2831 §4.
const (
	rfcNonce    = "OA6MG9tEQGm2hh"
	rfcResponse = `charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",nc=00000001,cnonce="OA6MHXh6VqTrRk",` +
		`digest-uri="imap/elwood.innosoft.com",response=d388dad90d4bbd760a152321f2143af7,qop=auth`
)

var rfcServer = digestServer{protocol: "imap", host: "elwood.innosoft.com", users: map[string]string{"chris": "secret", "eve": "other"}}

// Goal: the messages are those of both examples in the RFC.
func TestDigestMD5_ExamplesOfTheRFC(t *testing.T) {
	if got := string(rfcServer.challenge(rfcNonce)); got != `realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth",algorithm=md5-sess,charset=utf-8` {
		t.Errorf("the challenge is %s", got)
	}
	if proof, user, err := rfcServer.verify(rfcNonce, []byte(rfcResponse)); string(proof) != "rspauth=ea40f60335c427b5527b84dbabcdfffd" || user != "chris" || err != nil {
		t.Errorf("IMAP: %s, %s, %v", proof, user, err)
	}
	acap := rfcServer
	acap.protocol = "acap"
	proof, _, err := acap.verify("OA9BSXrbuRhWay", []byte(`charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="OA9BSXrbuRhWay",nc=00000001,`+
		`cnonce="OA9BSuZWMSpW8m",digest-uri="acap/elwood.innosoft.com",response=6084c6db3fede7352c551284490fd0fc,qop=auth`))
	if string(proof) != "rspauth=2f0b3d7c3c2e486600ef710726aa2eae" || err != nil {
		t.Errorf("ACAP: %s, %v", proof, err)
	}
}

// Goal: a response may be spelled in any way that the RFC allows, and is refused for each thing that is wrong with it.
func TestDigestMD5_ChangedResponses(t *testing.T) {
	for _, c := range []struct {
		old, changed string
		want         error
	}{
		{`,username="chris",`, " ,,\r\n UserName = \"ch\\ris\" ,", nil},
		{",qop=auth", `,maxbuf=65536,other="a,b=\""`, nil},
		{"nc=00000001", `nc="00000001"`, nil},
		{"d388", "d389", errPassword},
		{"d388dad90d4bbd760a152321f2143af7", `""`, errPassword},
		{"chris", "eve", errPassword},
		{"chris", "nobody", errUnknownUser},
		{"OA6MG9", "OA6MG8", errChallenge},
		{"00000001", "00000002", errChallenge},
		{"imap/", "acap/", errOtherServer},
		{`realm="e`, `realm="`, errOtherServer},
		{"qop=auth", "qop=auth-conf", errMalformed},
		{`cnonce="OA6MHXh6VqTrRk",`, "", errMalformed},
		{"qop=auth", `username="eve"`, errMalformed},
		{"qop=auth", `qop="auth`, errMalformed},
		{"qop=auth", `qop="auth"x=y`, errMalformed},
		{"qop=auth", "qop", errMalformed},
		{"qop=auth", "x=" + strings.Repeat("x", responseBytesMax), errMalformed},
	} {
		if proof, _, err := rfcServer.verify(rfcNonce, []byte(strings.Replace(rfcResponse, c.old, c.changed, 1))); err != c.want || (proof == nil) != (err != nil) {
			t.Errorf("with %.50q: got %q and %v, want %v", c.changed, proof, err, c.want)
		}
	}
}

// Goal: a user who knows its own password cannot act for another one. Method: the hashes were computed with Python's hashlib.
func TestDigestMD5_ActsOnlyForItself(t *testing.T) {
	for authzid, c := range map[string]struct {
		hash string
		want error
	}{"chris": {"b1b19eb65cf78f4fa5b9fc515757b655", nil}, "eve": {"6def4a16a503fff05d203981056d592e", errOtherUser}} {
		response := strings.Replace(rfcResponse, "d388dad90d4bbd760a152321f2143af7", c.hash+",authzid="+authzid, 1)
		if _, user, err := rfcServer.verify(rfcNonce, []byte(response)); err != c.want || user != "chris" {
			t.Errorf("for %s: %s, %v", authzid, user, err)
		}
	}
}

// Goal: names and passwords beyond ASCII work in both encodings that clients hash.
func TestDigestMD5_Encodings(t *testing.T) {
	s := digestServer{protocol: "zookeeper", host: "zk-sasl-md5", users: map[string]string{"zoë": "süß", "ann": "пароль"}}
	for _, c := range [][3]string{{"zoë", "süß", "zoë"}, {"zo\xeb", "s\xfc\xdf", "zoë"}, {"ann", "пароль", "ann"}} {
		if _, user, err := s.verify("n", zktest.SASLResponse(s.challenge("n"), c[0], c[1])); user != c[2] || err != nil {
			t.Errorf("%q: %q, %v", c, user, err)
		}
	}
}

// Goal: no response crashes the server, and none logs in without the hash that only the password gives.
func FuzzDigestMD5(f *testing.F) {
	f.Add(rfcResponse)
	f.Add(`a="\`)
	f.Fuzz(func(t *testing.T, response string) {
		proof, user, err := rfcServer.verify(rfcNonce, []byte(response))
		if d, _ := directives(response); err == nil && (user != "chris" || proof == nil || d["response"] != "d388dad90d4bbd760a152321f2143af7") {
			t.Errorf("%q has logged in", user)
		}
	})
}
