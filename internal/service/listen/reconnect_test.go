package listen

import (
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

// Goal: the 100 attempts of etcd's Go client last for the 15 minutes that the manual names.
func TestNextHold_StretchesAHundredAttempts(t *testing.T) {
	var hold, sum time.Duration
	for range 99 {
		hold = nextHold(hold)
		sum += hold
	}
	if sum < 15*time.Minute || hold >= 20*time.Second {
		t.Errorf("they last for %v, and the last one for %v", sum, hold)
	}
}

func TestReconnects_MatchOnlyTheirAddress(t *testing.T) {
	var b reconnects
	ip, now := netip.MustParseAddr("10.0.0.1"), time.Unix(1, 0)
	b.expect(reconnect{ip: ip, since: now})
	_, other := b.take(ip.Next(), now)
	_, own := b.take(ip, now)
	if _, again := b.take(ip, now); other || !own || again {
		t.Errorf("another address: %v; its own: %v; again: %v", other, own, again)
	}
}

// Goal: a connection is held only if it soon follows one that was sent away, and waits for a server that is of no use.
func TestSendAway_HoldsOnlyAReconnect(t *testing.T) {
	for name, x := range map[string]struct {
		pause, useless, want time.Duration
		sends                string
	}{
		"a reconnect":       {useless: time.Hour, want: holdMin, sends: "settings"},
		"a later client":    {useless: time.Hour, pause: 2 * reconnectWithin},
		"a proxy":           {useless: time.Hour, sends: strings.Repeat("r", 200)},
		"the server is fit": {useless: holdCheck / 2, want: holdCheck},
	} {
		synctest.Test(t, func(t *testing.T) {
			on := memnet.Loopback(t)
			l, err := on.Listen("127.0.0.1:0")
			testenv.Check(t, err)
			m := NewMux(l, NewSlots(100, NewMemory(0)), time.Second)
			go func() { _ = m.Serve() }()
			defer m.Close()
			connect := func() *Conn {
				near, err := on.Dialer(0)(t.Context(), "tcp", l.Addr().String())
				testenv.Check(t, err)
				_, err = io.WriteString(near, preface+x.sends)
				testenv.Check(t, err)
				far, err := m.GRPC().Accept()
				testenv.Check(t, err)
				near.Close()
				defer far.Close()
				if got, _ := io.ReadAll(far); string(got) != preface+x.sends {
					t.Errorf("%s: gRPC reads %q", name, got)
				}
				return far.(*Conn)
			}
			began := time.Now()
			connect().SendAway(func() bool { return time.Since(began) < x.useless })
			<-time.After(x.pause)
			connect()
			if held := time.Since(began) - x.pause; held.Round(10*time.Millisecond) != x.want {
				t.Errorf("%s: the connection is held for %v", name, held)
			}
		})
	}
}
