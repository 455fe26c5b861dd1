package lookup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/sys/network"
)

// askBoth asks for the IPv4 and IPv6 addresses of a full name.
func (c *conf) askBoth(ctx context.Context, name string) (four, six half) {
	var first sync.WaitGroup
	if first.Go(func() { four = c.ask(ctx, name, dnsmessage.TypeA) }); c.inTurn {
		first.Wait()
	}
	six = c.ask(ctx, name, dnsmessage.TypeAAAA)
	first.Wait()
	return four, six
}

// ask asks one server after the other, until one has given an answer.
func (c *conf) ask(ctx context.Context, name string, kind dnsmessage.Type) (h half) {
	first := 0
	if c.rotate {
		first = rand.N(len(c.servers))
	}
	for k := range c.attempts * len(c.servers) {
		server, query := c.servers[(first+k)%len(c.servers)], newQuery(name, kind)
		if !c.onlyTCP {
			h = c.exchange(ctx, "udp", server, query)
		}
		if c.onlyTCP || errors.Is(h.err, errCut) {
			h = c.exchange(ctx, "tcp", server, query)
		}
		if h.err == nil {
			break
		}
		if h.err = fmt.Errorf("%s records on %s: %w", strings.TrimPrefix(kind.String(), "Type"), server, h.err); ctx.Err() != nil {
			break
		}
	}
	return h
}

func newQuery(name string, kind dnsmessage.Type) *dnsmessage.Message {
	full, _ := dnsmessage.NewName(name) // Pack fails then
	m := &dnsmessage.Message{
		Header:    dnsmessage.Header{ID: uint16(rand.Uint32()), RecursionDesired: true},
		Questions: []dnsmessage.Question{{Name: full, Type: kind, Class: dnsmessage.ClassINET}},
	}
	if !strings.Contains(os.Getenv("GODEBUG"), "netedns0=0") { // Go's setting for servers that fail on EDNS
		m.Additionals = []dnsmessage.Resource{{Body: &dnsmessage.OPTResource{}}}
		_ = m.Additionals[0].Header.SetEDNS0(offerBytes, dnsmessage.RCodeSuccess, false) // it cannot fail
	}
	return m
}

// isName reports whether a full name fits into a query.
func isName(name string) bool {
	_, err := newQuery(name, dnsmessage.TypeA).Pack()
	return err == nil
}

// exchange sends a query over a connection of its own.
func (c *conf) exchange(ctx context.Context, kind, server string, query *dnsmessage.Message) half {
	packet, err := query.Pack()
	if err != nil {
		return half{err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	conn, err := network.Dial(ctx, kind, server)
	if err != nil {
		return half{err: err}
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	receive := receivePacket
	if kind == "tcp" {
		packet, receive = append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...), receiveFrame
	}
	if _, err := conn.Write(packet); err != nil {
		return half{err: err}
	}
	for {
		if packet, err = receive(conn); err != nil {
			return half{err: err}
		}
		if h := judge(query, packet); !errors.Is(h.err, errStray) {
			return h
		}
	}
}

func receivePacket(conn net.Conn) ([]byte, error) {
	packet := make([]byte, packetBytes)
	n, err := conn.Read(packet)
	return packet[:n], err
}

func receiveFrame(conn net.Conn) ([]byte, error) {
	var size uint16
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	packet := make([]byte, size)
	_, err := io.ReadFull(conn, packet)
	return packet, err
}
