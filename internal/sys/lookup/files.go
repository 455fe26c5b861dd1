package lookup

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"strings"
)

// Files are the settings of a machine.
type Files struct {
	Conf, Hosts string // the paths
	Port        uint16 // of the servers in Conf
}

// System returns the Files of this machine.
func System() Files { return Files{"/etc/resolv.conf", "/etc/hosts", 53} }

// conf is what resolv.conf says.
type conf struct {
	servers []string
}

// readConf reads resolv.conf. With an error, it returns the defaults.
func (f Files) readConf() (*conf, error) {
	c := &conf{}
	var servers []netip.Addr
	lines, err := readWords(f.Conf)
	for _, words := range lines {
		switch words[0] {
		case "nameserver":
			if ip, err := netip.ParseAddr(words[1]); err == nil && len(servers) < serversMax {
				servers = append(servers, ip)
			}
		}
	}
	if servers == nil {
		servers = []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}
	}
	for _, ip := range servers {
		c.servers = append(c.servers, netip.AddrPortFrom(ip, f.Port).String())
	}
	return c, err
}

// readWords returns the lines of a file that have several words, without comments. A file that is missing or forbidden has none.
func readWords(path string) (lines [][]string, err error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	for line := range strings.FieldsFuncSeq(strings.TrimPrefix(string(text), "\ufeff"), func(r rune) bool { return r == '\n' || r == '\r' }) {
		if at := strings.IndexAny(line, "#;"); at >= 0 {
			line = line[:at]
		}
		if words := strings.Fields(line); len(words) > 1 {
			lines = append(lines, words)
		}
	}
	return lines, nil
}
