package lifelane

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// Servers are those to which a steward may open lanes.
type Servers interface {
	// Addresses returns the present ones, for Dial. Those of peer ports come from api.AtPeerPort.
	Addresses() []string
	// Dial connects to the HTTP of a server. It makes the socket with network.Dial.
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// ClientPorts are the Servers at the addresses that it returns. They are dialed with the keys of the context.
type ClientPorts func() []string

// Addresses implements Servers.
func (c ClientPorts) Addresses() []string { return c() }

// Dial implements Servers.
func (ClientPorts) Dial(ctx context.Context, address string) (net.Conn, error) {
	return secure.FromContext(ctx).URLDialer(network.Dial, "http/1.1")(ctx, "tcp", address)
}

// refusal is the answer of a server that takes no lane.
type refusal string

func (r refusal) Error() string { return string(r) }

// open returns a lane that a server has accepted, and the socket below it. The lane is not armed.
func open(ctx context.Context, servers Servers, address string, lease int64) (net.Conn, *net.TCPConn, error) {
	ctx, cancel := context.WithTimeout(ctx, silenceMax)
	defer cancel()
	var tcp *net.TCPConn
	var signs network.Signs
	conn, err := servers.Dial(network.WithDial(ctx, func(ctx context.Context, kind, addr string) (_ net.Conn, err error) {
		tcp, signs, err = dialTCP(ctx, kind, addr)
		return tcp, err
	}), address)
	if err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	if err = request(ctx, conn, address, fmt.Sprintf("%s?lease=%x&signs=%s", api.LanePath, lease, hex.EncodeToString(signs.Encode()))); !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, tcp, nil
}

// dialTCP returns a socket that ends with a reset.
func dialTCP(ctx context.Context, kind, addr string) (*net.TCPConn, network.Signs, error) {
	if kind != "tcp" {
		return nil, network.Signs{}, refusal(errNotTCP.Error())
	}
	began, segment := time.Now(), network.DrawSegment()
	conn, err := network.NewDialer(silenceMax, segment).DialContext(ctx, kind, addr)
	if err != nil {
		return nil, network.Signs{}, err
	}
	tcp := conn.(*net.TCPConn)
	if err := tcp.SetLinger(0); err != nil {
		tcp.Close()
		return nil, network.Signs{}, err
	}
	return tcp, network.SignsOf(tcp, segment, time.Since(began)), nil
}

// request asks the server to take a connection as a lane.
func request(ctx context.Context, conn net.Conn, address, path string) error {
	r, err := api.NewRequest(ctx, http.MethodPost, address, path, nil)
	if err != nil {
		return err
	}
	if err := r.Write(conn); err != nil {
		return err
	}
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, answerMax)), r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusNoContent:
		return nil
	case http.StatusServiceUnavailable:
		return fmt.Errorf("the server answers %s", answer.Status)
	case http.StatusNotFound:
		return refusal("the server is etcd, or an earlier release")
	}
	text, _ := io.ReadAll(answer.Body) // a part will do
	return refusal(api.CleanText(strings.TrimSpace(string(text)), reasonMax))
}
