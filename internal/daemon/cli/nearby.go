package cli

import (
	"io"
	"net"
	"os"
	"slices"
	"strings"
)

const (
	defaultEndpoint = "127.0.0.1:2379"
	// nearbyPrefix begins the names of the sockets by which commands find servers. They are
	// in Linux' abstract namespace: no file remains of a server that was killed.
	nearbyPrefix = "@veche/"
)

// Announce makes commands on this machine find the client address of a server until the
// result is closed. Where that is not possible, --endpoints is needed.
func Announce(client string) io.Closer {
	l, err := net.Listen("unix", nearbyPrefix+client)
	if err != nil {
		return io.NopCloser(nil)
	}
	return l
}

// Nearby returns the client addresses of the servers on this machine, or the default one.
func Nearby() []string {
	sockets, _ := os.ReadFile("/proc/net/unix")
	if all := announced(string(sockets)); len(all) > 0 {
		return all
	}
	return []string{defaultEndpoint}
}

// announced returns the addresses in a list of sockets in the form of /proc/net/unix.
func announced(sockets string) (all []string) {
	for line := range strings.Lines(sockets) {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		if addr, ok := strings.CutPrefix(fields[len(fields)-1], nearbyPrefix); ok {
			all = append(all, addr)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), MaxMembers)]
}
