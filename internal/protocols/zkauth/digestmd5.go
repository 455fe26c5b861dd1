package zkauth

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the mechanism prescribes it
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"
)

// A digestServer is the server of DIGEST-MD5 (RFC 2831) without integrity or privacy, which ZooKeeper does not have either.
// Its realm is its host.
type digestServer struct {
	protocol, host string
	users          map[string]string
}

// responseBytesMax limits a client's response (§2.1.2).
const responseBytesMax = 4095

var (
	errMalformed   = errors.New("its response for SASL is malformed")
	errChallenge   = errors.New("its response for SASL is not one to this challenge")
	errOtherServer = errors.New("its response for SASL is for another service than zookeeper/zk-sasl-md5")
	errOtherUser   = errors.New("it asks SASL to act for another user")
	errUnknownUser = errors.New("its user for SASL is unknown")
	errPassword    = errors.New("its password for SASL is wrong")
)

// challenge returns the first message (§2.1.1). The nonce must need no escapes.
func (s *digestServer) challenge(nonce string) []byte {
	return []byte(`realm="` + s.host + `",nonce="` + nonce + `",qop="auth",algorithm=md5-sess,charset=utf-8`)
}

// verify checks the response to a challenge, and returns the proof that the server knows the password too (§2.1.3).
// It returns a user that exists also with an error.
func (s *digestServer) verify(nonce string, response []byte) (proof []byte, user string, err error) {
	d, ok := directives(string(response))
	authzid, acts := d["authzid"]
	switch {
	case !ok || len(response) > responseBytesMax || d["cnonce"] == "" || cmp.Or(d["qop"], "auth") != "auth":
		return nil, "", errMalformed
	case d["nonce"] != nonce || d["nc"] != "00000001":
		return nil, "", errChallenge
	case d["realm"] != s.host || !strings.EqualFold(d["digest-uri"], s.protocol+"/"+s.host):
		return nil, "", errOtherServer
	}
	user = fromLatin1(d["username"])
	password, known := s.users[user] // an unknown user takes the same steps
	session := ":" + d["nonce"] + ":" + d["cnonce"]
	if acts {
		session += ":" + authzid
	}
	// The RFC hashes in Latin-1 what fits into that, and so does Java. kazoo hashes UTF-8.
	for _, secret := range [...]string{toLatin1(user) + ":" + s.host + ":" + toLatin1(password), user + ":" + s.host + ":" + password} {
		key := md5.Sum([]byte(secret)) //nolint:gosec // as above
		a1 := string(key[:]) + session
		if subtle.ConstantTimeCompare([]byte(responseValue(d, a1, "AUTHENTICATE:")), []byte(d["response"])) == 1 {
			proof = []byte("rspauth=" + responseValue(d, a1, ":"))
		}
	}
	switch {
	case !known:
		return nil, "", errUnknownUser
	case proof == nil:
		return nil, user, errPassword
	case authzid != "" && authzid != user:
		return nil, user, errOtherUser
	}
	return proof, user, nil
}

// responseValue returns the hash of §2.1.2.1. The two sides differ in how A2 begins.
func responseValue(d map[string]string, a1, method string) string {
	return hexMD5(hexMD5(a1) + ":" + d["nonce"] + ":" + d["nc"] + ":" + d["cnonce"] + ":auth:" + hexMD5(method+d["digest-uri"]))
}

func hexMD5(s string) string {
	sum := md5.Sum([]byte(s)) //nolint:gosec // as above
	return hex.EncodeToString(sum[:])
}

// directives reads a list of NAME=VALUE (§7), and reports whether it is well formed and has no name twice.
func directives(text string) (all map[string]string, ok bool) {
	const space = " \t\r\n"
	all = map[string]string{}
	for text = strings.TrimLeft(text, space+","); text != ""; text = strings.TrimLeft(text, space+",") {
		name, rest, found := strings.Cut(text, "=")
		name, rest = strings.ToLower(strings.TrimRight(name, space)), strings.TrimLeft(rest, space)
		if _, twice := all[name]; !found || twice || name == "" || strings.ContainsAny(name, space+`,"`) {
			return nil, false
		}
		if !strings.HasPrefix(rest, `"`) {
			rest, text, _ = strings.Cut(rest, ",")
			all[name] = strings.TrimRight(rest, space)
			continue
		}
		all[name], text, found = unquote(rest)
		if text = strings.TrimLeft(text, space); !found || text != "" && text[0] != ',' {
			return nil, false
		}
	}
	return all, true
}

// unquote reads the quoted string with which a text begins.
func unquote(text string) (value, rest string, closed bool) {
	var b []byte
	for i := 1; i < len(text); i++ {
		if text[i] == '"' {
			return string(b), text[i+1:], true
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		b = append(b, text[i])
	}
	return "", "", false
}

// toLatin1 returns a text in Latin-1 if that has all its characters, and otherwise as it is.
func toLatin1(text string) string {
	var b []byte
	for _, r := range text {
		if r > 0xff {
			return text
		}
		b = append(b, byte(r))
	}
	return string(b)
}

// fromLatin1 returns a text in UTF-8, unless it is that already. Not every client that sends UTF-8 says so.
func fromLatin1(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	return latin1([]byte(text))
}

func latin1(b []byte) string {
	runes := make([]rune, len(b))
	for i, c := range b {
		runes[i] = rune(c)
	}
	return string(runes)
}
