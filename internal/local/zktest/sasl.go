package zktest

import (
	"crypto/md5" //nolint:gosec // the mechanism prescribes it
	"fmt"
	"strings"

	"veche/internal/state/zkwire"
)

// SASLResponse returns a client's response to a challenge of DIGEST-MD5, for a user whose name needs no escapes.
func SASLResponse(challenge []byte, user, password string) []byte {
	_, nonce, _ := strings.Cut(string(challenge), `nonce="`)
	nonce, _, _ = strings.Cut(nonce, `"`)
	hash := func(format string, args ...any) [16]byte { return md5.Sum(fmt.Appendf(nil, format, args...)) } //nolint:gosec // as above
	a1 := hash("%s:%s:c", hash("%s:zk-sasl-md5:%s", user, password), nonce)
	return fmt.Appendf(nil, `username="%s",realm="zk-sasl-md5",nonce="%s",cnonce="c",nc=00000001,qop=auth,digest-uri="zookeeper/zk-sasl-md5",response=%x`,
		user, nonce, hash("%x:%s:00000001:c:auth:%x", a1, nonce, hash("AUTHENTICATE:zookeeper/zk-sasl-md5")))
}

// LogIn logs in by SASL, and returns the last reply.
func (c *Client) LogIn(user, password string) (Reply, error) {
	r, err := c.Do(zkwire.Request{Op: zkwire.OpSASL, Data: []byte{}})
	if err != nil || r.Code != zkwire.OK {
		return r, err
	}
	return c.Do(zkwire.Request{Op: zkwire.OpSASL, Data: SASLResponse(r.Buffer(), user, password)})
}
