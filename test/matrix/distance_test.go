//go:build matrix && linux

package matrix

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/child"
	"veche/internal/dev/load"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// The packets between members pass through a TUN device, behind which a process holds them. Unlike with a proxy,
// TCP then sees the distance. Many kernels lack netem, which would do the same.
const (
	device        = "far"
	packetBytes   = 9000
	packetsOnLink = 1 << 14
)

func ip(t *testing.T, format string, args ...any) {
	t.Helper()
	child.Start(t, exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...)).MustExit(0)
}

// prepareNetwork lets rules send packets for 127.0.0.1 through a device.
func prepareNetwork(t *testing.T) {
	if must(net.InterfaceByName("lo")).Flags&net.FlagUp != 0 {
		t.Fatal("this changes routes, and so needs a new network namespace; run make bench-matrix")
	}
	for name, value := range map[string]string{"all/route_localnet": "1", "all/accept_local": "1", "all/rp_filter": "0", "default/rp_filter": "0"} {
		testenv.Check(t, os.WriteFile("/proc/sys/net/ipv4/conf/"+name, []byte(value), 0))
	}
	ip(t, "link set lo up")
	ip(t, "rule add pref 100 lookup local")
	ip(t, "rule del pref 0")
}

// moveApart delays all packets to and from the members' peer ports, until the test ends.
func moveApart(t *testing.T, trip time.Duration, members []*testbed.Member) {
	if trip == 0 {
		return
	}
	child.Start(t, exec.Command(testenv.Self(t), "link", (trip/2).String())).Out.Await("ready")
	ip(t, "link set %s up mtu %d txqueuelen %d", device, packetBytes, packetsOnLink)
	ip(t, "route add default dev %s src 127.0.0.1 table 1 congctl cubic", device)
	ip(t, "rule flush table 1")
	for _, m := range members {
		_, port, _ := net.SplitHostPort(m.PeerAddr())
		ip(t, "rule add pref 1 iif lo dport %s lookup 1", port)
		ip(t, "rule add pref 1 iif lo sport %s lookup 1", port)
	}
	began := time.Now()
	if _, err := net.Dial("tcp", members[0].PeerAddr()); !errors.Is(err, unix.ECONNREFUSED) || time.Since(began) < trip {
		t.Fatalf("a closed port has answered after %v: %v", time.Since(began), err)
	}
}

// runLink makes the device, and returns each packet to it after a delay.
func runLink(args []string) {
	runtime.GOMAXPROCS(1)
	delay, fd, request := must(time.ParseDuration(args[0])), must(unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK, 0)), must(unix.NewIfreq(device))
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	testenv.Must(unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	type packet struct {
		due  time.Time
		data []byte
	}
	tun, held, timer := os.NewFile(uintptr(fd), device), make(chan packet, packetsOnLink), must(load.NewTimer())
	go func() {
		for buffer := make([]byte, packetBytes); ; {
			n := must(tun.Read(buffer))
			held <- packet{time.Now().Add(delay), bytes.Clone(buffer[:n])}
		}
	}()
	fmt.Println("ready")
	for p := range held {
		testenv.Must(timer.Await(p.due))
		must(tun.Write(p.data))
	}
}
