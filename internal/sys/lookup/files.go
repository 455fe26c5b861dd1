package lookup

import (
	"net/netip"
	"os"
	"strings"
)

// Files are the settings of a machine.
type Files struct {
	Conf string // the path of resolv.conf
	Port uint16 // of the servers in Conf
}

// System returns the Files of this machine.
func System() Files { return Files{"/etc/resolv.conf", 53} }

// servers returns the addresses of the name servers in resolv.conf, or else the defaults.
func (f Files) servers() (addrs []string) {
	text, _ := os.ReadFile(f.Conf) // the defaults will do
	var ips []netip.Addr
	isEnd := func(r rune) bool { return r == '\n' || r == '\r' }
	for line := range strings.FieldsFuncSeq(strings.TrimPrefix(string(text), "\ufeff"), isEnd) {
		if at := strings.IndexAny(line, "#;"); at >= 0 {
			line = line[:at]
		}
		if words := strings.Fields(line); len(words) > 1 && words[0] == "nameserver" {
			if ip, err := netip.ParseAddr(words[1]); err == nil && len(ips) < serversMax {
				ips = append(ips, ip)
			}
		}
	}
	if ips == nil {
		ips = []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}
	}
	for _, ip := range ips {
		addrs = append(addrs, netip.AddrPortFrom(ip, f.Port).String())
	}
	return addrs
}
