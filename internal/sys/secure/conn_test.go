//go:build system

package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Goal: if two members do not trust each other, the logs of both say what to do, whichever side
// notices it. Method: two authorities; one member knows both, the other only its own.
func TestConn_BothSidesLearnOfARefusal(t *testing.T) {
	w, other := newWorld(t), newWorld(t)
	dir := w.dir(Member, "n1")
	w.writeFile(dir, "ca.crt", append(w.ca, other.ca...))
	trusting, strict := w.open(dir), other.keys(Member, "n2")
	for range 50 {
		for _, listens := range []*Keys{trusting, strict} {
			dials := map[*Keys]*Keys{trusting: strict, strict: trusting}[listens]
			_, _, err, clientErr := meet(t, listens.ListenMembers, dials.dial)
			for k, err := range map[*Keys]error{listens: err, dials: clientErr} {
				want := "not in ca.crt"
				if k == trusting {
					want = "its log says why"
				}
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Fatalf("the listener %v, the dialer %v", err, clientErr)
				}
			}
		}
	}
}

// Goal: a client that writes before it reads learns why it was refused, and not that the
// connection was reset. Method: a client that writes many times.
func TestConn_WaitsUntilTheReasonWasRead(t *testing.T) {
	w := newWorld(t)
	stranger := program(&tls.Config{})
	_, _, _, err := meet(t, w.keys(Member, "n1").ListenMembers, func(network, addr string) (net.Conn, error) {
		conn, err := stranger(network, addr)
		for k := 0; err == nil && k < 500; k++ {
			_, err = conn.Write([]byte("ping"))
		}
		return conn, err
	})
	if err == nil || !strings.Contains(err.Error(), "remote error") {
		t.Fatal(err)
	}
}

// dialer connects as some program.
type dialer func(network, addr string) (net.Conn, error)

func (k *Keys) dial(network, addr string) (net.Conn, error) {
	return k.Dialer((&net.Dialer{}).DialContext)(context.Background(), network, addr)
}

// program is a client that is not ours.
func program(c *tls.Config) dialer {
	c.InsecureSkipVerify = true
	return func(network, addr string) (net.Conn, error) {
		raw, err := net.Dial(network, addr)
		if err != nil {
			return nil, err
		}
		return tls.Client(raw, c), nil
	}
}

// meet connects two, lets each send a word, and returns what comes of it.
func meet(t testing.TB, accept func(net.Listener) net.Listener, dial dialer) (server, client net.Conn, serverErr, clientErr error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if server, serverErr = accept(l).Accept(); serverErr != nil {
			return
		}
		if _, serverErr = io.ReadFull(server, make([]byte, 4)); serverErr == nil {
			_, serverErr = server.Write([]byte("pong"))
		}
		if serverErr != nil {
			server.Close()
		}
	}()
	if client, err = dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if _, clientErr = client.Write([]byte("ping")); clientErr == nil {
		_, clientErr = io.ReadFull(client, make([]byte, 4))
	}
	if clientErr != nil {
		client.Close()
	}
	<-done
	t.Cleanup(func() { server.Close(); client.Close() })
	return server, client, serverErr, clientErr
}

// Goal: members know each other, and a client is known by its certificate. Method: connect a
// member and a writer to both kinds of listeners.
func TestConn_SaysWhoIsThere(t *testing.T) {
	w := newWorld(t)
	n1, n2, job := w.keys(Member, "n1"), w.keys(Member, "n2"), w.keys(Writer, "job")
	server, client, err, clientErr := meet(t, n1.ListenMembers, n2.dial)
	if err != nil || clientErr != nil {
		t.Fatal(err, clientErr)
	}
	if err := errors.Join(n1.VerifyMember(server, "n2"), n2.VerifyMember(client, "n1"), n1.VerifyMember(server, "")); err != nil {
		t.Fatal(err)
	}
	if err := n1.VerifyMember(server, "n3"); err == nil || !strings.Contains(err.Error(), "own keys") {
		t.Fatalf("n2 may call itself n3: %v", err)
	}
	server, _, err, clientErr = meet(t, n1.ListenClients, job.dial)
	if err != nil || clientErr != nil {
		t.Fatal(err, clientErr)
	}
	if i := server.(*Conn).Identity(); i != (Identity{"prod", Writer, "job"}) {
		t.Fatalf("the client is %v", i)
	}
	if err := n1.VerifyMember(server, ""); err == nil {
		t.Fatal("a writer is taken for a member")
	}
}

// Goal: certificates and programs of others work: certificates with addresses only, or by an
// authority between; clients that name no server or speak TLS 1.2; browsers and curl, which offer
// HTTP/2 and get HTTP/1. Method: clients of package tls that verify the server in the usual way.
func TestConn_SuitsOtherPrograms(t *testing.T) {
	w := newWorld(t)
	dir := t.TempDir()
	ca := template(Identity{Cluster: "prod", Name: "between"}, time.Hour)
	ca.IsCA, ca.BasicConstraintsValid, ca.KeyUsage = true, true, x509.KeyUsageCertSign
	between, cert, key, err := sign(ca, w.authority)
	if err != nil {
		t.Fatal(err)
	}
	p, err := (&Authority{cert, key}).Issue(Identity{"prod", Member, "n1"}, []string{"127.0.0.1"}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	p.Cert = append(p.Cert, between.Cert...)
	w.write(dir, p, w.ca)
	k := w.open(dir)
	k.AllowTLS12()
	own, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(w.ca)
	for _, tt := range []struct {
		offer, get string
		version    uint16
	}{{"h2 http/1.1", "http/1.1", tls.VersionTLS13}, {"h2", "h2", tls.VersionTLS13}, {"http/1.1", "http/1.1", tls.VersionTLS12}, {"", "", tls.VersionTLS12}} {
		server, client, err, clientErr := meet(t, k.ListenClients, func(network, addr string) (net.Conn, error) {
			return tls.Dial(network, addr, &tls.Config{RootCAs: roots, NextProtos: strings.Fields(tt.offer), MaxVersion: tt.version, Certificates: []tls.Certificate{own}})
		})
		if err != nil || clientErr != nil {
			t.Fatal(err, clientErr)
		}
		if i := server.(*Conn).Identity(); i.Name != "n1" {
			t.Errorf("the client is %v", i)
		}
		if got := client.(*tls.Conn).ConnectionState().NegotiatedProtocol; got != tt.get {
			t.Errorf("offered %q, got %q", tt.offer, got)
		}
	}
}

// Goal: a browser or program that speaks HTTP without TLS learns what is wrong. Method: a plain
// request at a port for clients.
func TestListenClients_ExplainsTLS(t *testing.T) {
	w := newWorld(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := http.Server{}
	clients := w.keys(Member, "n1").ListenClients(l)
	go func() { _ = s.Serve(clients) }() // it ends with the test
	defer s.Close()
	r, err := http.Get("http://" + l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if b, err := io.ReadAll(r.Body); r.StatusCode != http.StatusBadRequest || !strings.Contains(string(b), "speaks TLS") {
		t.Errorf("the answer is %s, %q, %v", r.Status, b, err)
	}
}
