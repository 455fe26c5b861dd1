package daemon_test

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"veche/internal/dev/testenv"
)

// dnsServer is the address of the only name server that these tests ask.
var dnsServer atomic.Value

func TestMain(m *testing.M) {
	testenv.Isolate()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		address, _ := dnsServer.Load().(string) // the dial fails if there is none
		return new(net.Dialer).DialContext(ctx, "udp", address)
	}}
	os.Exit(m.Run())
}
