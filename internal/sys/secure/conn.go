package secure

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"veche/internal/sys/endpoint"
	"veche/internal/sys/longlock"
)

// Conn is a TLS connection to a member or a client. Its handshake begins with the first Read or
// Write, and obeys their deadlines.
type Conn struct {
	*tls.Conn
	keys      *Keys
	raw       *frugal
	usage     x509.ExtKeyUsage // of the other side's certificate
	least     Role             // that the other side must have
	host      string           // that a dialer with Files expects in the certificate; empty for a socket
	handshake func() error     // done once
	identity  Identity         // set by the handshake
	http1     bool             // set by the handshake: the client has offered HTTP/1.1
	done      atomic.Bool      // the handshake has succeeded

	// Set by the handshake, and then used by Keys.reread only.
	set   *keySet   // that has verified the other side
	until time.Time // when its certificate expires; zero if it has none

	closed bool // guarded by Keys.mu; not to be verified again
}

// conn prepares a connection. least is the role that the other side must have; with Nobody it
// may have no certificate.
func (k *Keys) conn(raw net.Conn, usage x509.ExtKeyUsage, least Role, protocols []string) *Conn {
	return k.connTo("", raw, usage, least, protocols)
}

// connTo is conn for a dialer that may have to compare a host with the certificate.
func (k *Keys) connTo(host string, raw net.Conn, usage x509.ExtKeyUsage, least Role, protocols []string) *Conn {
	set := k.current.Load()
	c := &Conn{keys: k, raw: &frugal{Conn: raw, left: handshakeBytesMax}, usage: usage, least: least, host: host}
	config := &tls.Config{
		Certificates: []tls.Certificate{set.cert},
		MinVersion:   tls.VersionTLS13,
		NextProtos:   protocols,
		// Without tickets each connection is verified by the authorities of its time.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) (err error) {
			c.identity, err = c.verify(k.current.Load(), state.PeerCertificates)
			return err
		},
	}
	open := tls.Server
	if !c.accepted() {
		config.InsecureSkipVerify = true // VerifyConnection does it, by the owner's identity instead of the host's name
		// By default a certificate of an authority that the server does not know is left out,
		// and the server could not say what is wrong.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &set.cert, nil }
		open = tls.Client
	} else {
		config.ClientAuth = tls.RequestClientCert
		if least == Nobody {
			config.ClientCAs = set.roots // browsers offer only matching certificates
			if k.tls12 != nil {
				config.MinVersion, config.CipherSuites = tls.VersionTLS12, k.tls12
			}
			config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				c.http1 = slices.Contains(hello.SupportedProtos, "http/1.1")
				return nil, nil
			}
		}
	}
	if k.files != nil {
		k.files.configure(config, c, set)
	}
	c.Conn = open(c.raw, config)
	c.handshake = longlock.OnceValue(c.shake)
	return c
}

// accepted reports whether the other side has dialed.
func (c *Conn) accepted() bool { return c.usage == x509.ExtKeyUsageClientAuth }

// suites12 are those of TLS 1.2 with authenticated encryption and forward secrecy.
var suites12 = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// verify returns who has shown a chain of certificates to this connection.
func (c *Conn) verify(set *keySet, chain []*x509.Certificate) (i Identity, err error) {
	var until time.Time
	if f := c.keys.files; f != nil {
		if until, err = f.verify(c, set, chain); err == nil {
			c.set, c.until = set, until
		}
		return Identity{}, err
	}
	if len(chain) > 0 || c.least > Nobody {
		i, until, err = set.verify(chain, c.usage, time.Now())
	}
	if err == nil && i.Role < c.least {
		err = fmt.Errorf("%w (it is that of %s)", errNotMember, i)
	}
	if err != nil {
		return Identity{}, err
	}
	c.set, c.until = set, until
	return i, nil
}

// shake does the handshake, and logs why it has failed.
func (c *Conn) shake() error {
	err := c.Handshake()
	if err == nil {
		err = c.keys.checkAccepted(c)
	}
	if err != nil {
		if header, ok := errors.AsType[tls.RecordHeaderError](err); ok && header.Conn != nil && c.least == Nobody && isHTTP(header.RecordHeader) {
			io.WriteString(c.raw, noTLS) // the connection has failed in any case
		}
		otherwise := errOldTLS
		if c.keys.files != nil {
			otherwise = errNothingInCommon
		}
		if err = explainHandshake(err, otherwise); c.keys.shared != nil && errors.Is(err, errNotTLS) {
			err = errSecretNotTLS
		}
		if !silent(err) {
			if c.accepted() { // the dialer has the error
				c.keys.say("no TLS connection", err, c.RemoteAddr().String(), "at", c.LocalAddr().String())
			}
			c.raw.linger()
		}
		return err
	}
	c.raw.left = unlimited
	c.done.Store(true)
	c.keys.mu.Lock()
	defer c.keys.mu.Unlock()
	if !c.closed {
		c.keys.conns[c] = struct{}{}
	}
	return nil
}

// noTLS is the answer to HTTP without TLS.
const noTLS = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n" +
	"this port speaks TLS: use https://, or --tls or VECHE_SECRET with commands of veche\n"

// isHTTP reports whether a connection that began with head is one of HTTP/1.
func isHTTP(head [5]byte) bool {
	return slices.Contains([]string{"GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "DELET", "PATCH"}, string(head[:]))
}

// recheck returns why the connection may not stay open with a set of keys, or nil.
func (c *Conn) recheck(set *keySet) error {
	if c.set == set && (c.until.IsZero() || time.Now().Before(c.until)) {
		return nil
	}
	_, err := c.verify(set, c.ConnectionState().PeerCertificates)
	return err
}

// Identity returns who is at the other end, or the zero Identity before the handshake is done
// and for clients without a certificate.
func (c *Conn) Identity() Identity {
	if !c.done.Load() {
		return Identity{}
	}
	return c.identity
}

// CommonName returns the common name in the certificate of a client, which may be empty. ok is set
// if Files.ClientAuth is, and the handshake has verified that certificate.
func (c *Conn) CommonName() (name string, ok bool) {
	if f := c.keys.files; f == nil || !f.ClientAuth || !c.accepted() || !c.done.Load() {
		return "", false
	}
	return c.ConnectionState().PeerCertificates[0].Subject.CommonName, true
}

// ClientCertificate returns the certificate of a client, or nil unless the handshake has verified one.
func (c *Conn) ClientCertificate() *x509.Certificate {
	if f := c.keys.files; f != nil && !f.Verifies() || !c.accepted() || !c.done.Load() {
		return nil
	}
	if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
		return chain[0]
	}
	return nil
}

// OfferedHTTP1 reports whether the client has offered HTTP/1.1 in a completed handshake, which
// clients of gRPC do not.
func (c *Conn) OfferedHTTP1() bool { return c.done.Load() && c.http1 }

// HandshakeContext does the handshake as Read does, so only the connection's deadlines end it. An http.Server calls
// it first, and would otherwise bypass the checks and explanations of this package.
func (c *Conn) HandshakeContext(context.Context) error { return c.handshake() }

// Read reads from the connection.
func (c *Conn) Read(p []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(p)
	if err != nil {
		err = explainAlert(err) // a server refuses a certificate after the client's handshake
	}
	return n, err
}

// Write writes to the connection.
func (c *Conn) Write(p []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// NetConn returns the connection below TLS.
func (c *Conn) NetConn() net.Conn { return c.raw.Conn }

// Close closes the connection without waiting for the other side. Clients get a goodbye, by
// which some notice a cut answer.
func (c *Conn) Close() error {
	c.keys.forget(c)
	if c.least != Nobody { // a peer port
		return c.raw.Close()
	}
	go func() {
		defer time.AfterFunc(goodbyeMax, func() { c.raw.Close() }).Stop()
		c.Conn.Close()
	}()
	return nil
}

// frugal is a connection that receives only so much before its handshake is done, since package
// tls would keep 256 KiB for a stranger.
type frugal struct {
	net.Conn
	left int // bytes, or unlimited
}

const unlimited = -1

// NetConn returns the connection below, as that of tls.Conn does.
func (f *frugal) NetConn() net.Conn { return f.Conn }

func (f *frugal) Read(p []byte) (int, error) {
	switch f.left {
	case unlimited:
		return f.Conn.Read(p)
	case 0:
		return 0, errTooLong
	}
	n, err := f.Conn.Read(p[:min(len(p), f.left)])
	f.left -= n
	return n, err
}

// linger waits a moment for the other side to close the connection, which does so once it has
// read why the handshake has failed. Closing a connection with unread bytes resets it, and the
// reason would be lost.
func (f *frugal) linger() {
	if w, ok := f.Conn.(interface{ CloseWrite() error }); ok && w.CloseWrite() == nil && f.SetReadDeadline(time.Now().Add(lingerMax)) == nil {
		io.Copy(io.Discard, io.LimitReader(f.Conn, handshakeBytesMax)) // the connection has failed in any case
	}
}

// listener accepts TLS connections, and those of the plain ports of an endpoint.Listener.
type listener struct {
	net.Listener
	wrap func(net.Conn) *Conn
}

func (l *listener) Accept() (raw net.Conn, err error) {
	plain := false
	if ports, ok := l.Listener.(*endpoint.Listener); ok {
		raw, plain, err = ports.Next()
	} else {
		raw, err = l.Listener.Accept()
	}
	if err != nil || plain {
		return raw, err
	}
	return l.wrap(raw), nil
}

// ListenMembers returns a listener whose connections are from members of this cluster.
// With a secret, it also accepts operators. VerifyMember tells the two apart.
func (k *Keys) ListenMembers(l net.Listener) net.Listener {
	if k == nil {
		return l
	}
	least := Member
	if k.shared != nil {
		least = Operator // as the commands call themselves; whoever has the secret can claim any role
	}
	return &listener{l, func(raw net.Conn) *Conn { return k.conn(raw, x509.ExtKeyUsageClientAuth, least, nil) }}
}

// ListenClients returns a listener for clients and members, with or without a certificate.
// It chooses HTTP/2 only for clients that offer nothing else, as those of gRPC do.
func (k *Keys) ListenClients(l net.Listener) net.Listener {
	return k.listenClients(l, "http/1.1", "h2")
}

// ListenHTTP2 is ListenClients for a server that answers all requests over HTTP/2, which it prefers.
func (k *Keys) ListenHTTP2(l net.Listener) net.Listener { return k.listenClients(l, "h2", "http/1.1") }

func (k *Keys) listenClients(l net.Listener, protocols ...string) net.Listener {
	if k == nil {
		return l
	}
	return &listener{l, func(raw net.Conn) *Conn { return k.conn(raw, x509.ExtKeyUsageClientAuth, Nobody, protocols) }}
}

// VerifyMember returns an error if a connection is not to the member with a name. If the name is
// empty, since it is not known yet, any member will do. Keys without roles cannot tell members apart.
func (k *Keys) VerifyMember(conn net.Conn, name string) error {
	if !k.HasRoles() {
		return nil
	}
	c, ok := conn.(*Conn)
	if !ok {
		return errNoCertificate
	}
	if i := c.Identity(); i.Role != Member || name != "" && i.Name != name {
		return fmt.Errorf("%w (it is that of %s, and not of %s)", errOtherMember, i, cmp.Or(clean(name), "a member"))
	}
	return nil
}
