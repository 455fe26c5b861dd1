//go:build system

package lifelane

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
	"veche/transport"
)

// serve starts a server of lanes, which reports for each whether its holders have died.
func serve(t *testing.T) (address string, died <-chan bool) {
	l, err := transport.Listen("127.0.0.1:0")
	testenv.Must(err)
	results := make(chan bool, 1)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lease, died := Await(t.Context(), w, r)
		results <- died && lease == 7
	})}}
	s.Start()
	t.Cleanup(s.Close)
	return l.Addr().String(), results
}

// Goal: the death of all holders is proven only if the lanes were armed at that moment. Method: all
// descriptors of a lane are closed, as the kernel would do.
func TestLanes_OnlyArmedOnesProveADeath(t *testing.T) {
	for _, settings := range [][]bool{{false}, {true}, {true, false}, {true, false, true}} {
		address, died := serve(t)
		l, err := New(slog.New(slog.DiscardHandler))
		testenv.Must(err)
		conn, tcp, err := open(t.Context(), ClientPorts(nil), address, 7)
		testenv.Must(err)
		p := l.pockets[0]
		testenv.Must(p.put(tcp))
		for _, armed := range settings {
			l.Arm(armed)
		}
		testenv.Must(errors.Join(conn.Close(), unix.Close(p.lane), unix.Close(p.in), unix.Close(p.out)))
		if got := <-died; got != settings[len(settings)-1] {
			t.Errorf("after Arm with %v, the death is proven: %v", settings, got)
		}
	}
}

// elsewhere makes the socket that open asks for, but sends the request over another one, as a proxy does.
type elsewhere struct{ ClientPorts }

func (elsewhere) Dial(ctx context.Context, address string) (net.Conn, error) {
	first, err := network.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer first.Close()
	return net.Dial("tcp", address)
}

// Goal: a server refuses a lane that has the signs of another connection. Method: see elsewhere.
func TestAwait_RefusesAProxy(t *testing.T) {
	address, _ := serve(t)
	conn, _, err := open(t.Context(), elsewhere{}, address, 7)
	if err == nil {
		conn.Close()
	}
	if _, refused := errors.AsType[refusal](err); !refused {
		t.Errorf("the lane was not refused: %v", err)
	}
}
