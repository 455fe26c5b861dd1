package dnstest

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// A Reply begins as an authoritative one without records.
type Reply struct {
	dnsmessage.Message
	Name string          // in the query
	Type dnsmessage.Type // in the query
	TCP  bool            // the query has come that way
	Cut  int             // how many bytes to leave off its end
	Drop bool            // it is not sent
}

// Add adds a record to the answers.
func (r *Reply) Add(body dnsmessage.ResourceBody) {
	r.Answers = append(r.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: r.Questions[0].Name, Class: dnsmessage.ClassINET}, Body: body})
}

// List adds those of some IP addresses that the query asks for.
func (r *Reply) List(addrs ...string) {
	for _, addr := range addrs {
		if ip := netip.MustParseAddr(addr); ip.Is4() && r.Type == dnsmessage.TypeA {
			r.Add(&dnsmessage.AResource{A: ip.As4()})
		} else if ip.Is6() && r.Type == dnsmessage.TypeAAAA {
			r.Add(&dnsmessage.AAAAResource{AAAA: ip.As16()})
		}
	}
}

// Serve answers queries by UDP and TCP until the test ends, and returns its address. It calls fill concurrently.
func Serve(t testing.TB, fill func(*Reply)) string {
	addr, err := ServeAt(t, "127.0.0.1:0", fill)
	for errors.Is(err, syscall.EADDRINUSE) { // the port was free only for TCP
		addr, err = ServeAt(t, "127.0.0.1:0", fill)
	}
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// ServeAt is Serve at a given address.
func ServeAt(t testing.TB, addr string, fill func(*Reply)) (string, error) {
	streams, err := net.Listen("tcp", addr)
	if err != nil {
		return "", err
	}
	packets, err := net.ListenPacket("udp", streams.Addr().String())
	if err != nil {
		return "", errors.Join(err, streams.Close())
	}
	t.Cleanup(func() { _, _ = streams.Close(), packets.Close() })
	go func() {
		for {
			query := make([]byte, 1500)
			n, from, err := packets.ReadFrom(query)
			if err != nil {
				return
			}
			go Answer(query[:n], &Reply{}, fill, func(reply []byte) { _, _ = packets.WriteTo(reply, from) })
		}
	}()
	go func() {
		for conn, err := streams.Accept(); err == nil; conn, err = streams.Accept() {
			var size uint16
			_ = binary.Read(conn, binary.BigEndian, &size) // a broken query gets no reply
			query, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
			Answer(query, &Reply{TCP: true}, fill, func(reply []byte) {
				_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
			})
			_ = conn.Close()
		}
	}()
	return streams.Addr().String(), nil
}

// Answer has fill complete r for a query, and sends it.
func Answer(query []byte, r *Reply, fill func(*Reply), send func([]byte)) {
	if r.Unpack(query) != nil || len(r.Questions) != 1 {
		return
	}
	r.Name, r.Type = r.Questions[0].Name.String(), r.Questions[0].Type
	r.Response, r.Authoritative, r.Additionals = true, true, nil
	fill(r)
	if reply, err := r.Pack(); err == nil && !r.Drop {
		send(reply[:len(reply)-r.Cut])
	}
}
