package lookup

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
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
	servers, search         []string
	ndots, attempts         int
	timeout                 time.Duration
	rotate, inTurn, onlyTCP bool
}

// readConf reads resolv.conf. With an error, it returns the defaults.
func (f Files) readConf() (*conf, error) {
	c := &conf{ndots: 1, attempts: attemptsDefault, timeout: timeoutDefault}
	host, _ := os.Hostname() // without one, there is no default domain
	if _, domain, _ := strings.Cut(host, "."); domain != "" {
		c.search = []string{domain}
	}
	var servers []netip.Addr
	lines, err := readWords(f.Conf)
	for _, words := range lines {
		switch words[0] {
		case "nameserver":
			if ip, err := netip.ParseAddr(words[1]); err == nil && len(servers) < serversMax {
				servers = append(servers, ip)
			}
		case "domain", "search":
			c.search = words[1:]
		case "options":
			for _, option := range words[1:] {
				c.set(option)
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

func (c *conf) set(option string) {
	name, value, _ := strings.Cut(option, ":")
	switch number, _ := strconv.Atoi(value); name {
	case "ndots":
		c.ndots = number
	case "attempts":
		c.attempts = min(max(number, 1), attemptsMax)
	case "timeout":
		c.timeout = time.Duration(max(number, 1)) * time.Second
	case "rotate":
		c.rotate = true
	case "single-request", "single-request-reopen":
		c.inTurn = true
	case "use-vc", "usevc", "tcp":
		c.onlyTCP = true
	}
}

// names returns the full names that a name may stand for, in the order in which they are tried.
func (c *conf) names(name string) (all []string) {
	if strings.HasSuffix(name, ".") {
		return []string{name}
	}
	for _, domain := range c.search {
		if full := name + "." + strings.TrimSuffix(domain, ".") + "."; isName(full) {
			all = append(all, full)
		}
	}
	if strings.Count(name, ".") >= c.ndots {
		return slices.Insert(all, 0, name+".")
	}
	return append(all, name+".")
}

// readHosts returns the addresses that the hosts file has for a name.
func (f Files) readHosts(name string) (addrs []netip.Addr, err error) {
	same := func(other string) bool {
		return strings.EqualFold(strings.TrimSuffix(other, "."), strings.TrimSuffix(name, "."))
	}
	lines, err := readWords(f.Hosts)
	for _, words := range lines {
		if !slices.ContainsFunc(words[1:], same) {
			continue
		}
		ip, err := netip.ParseAddr(words[0])
		if err != nil { // the other lines would be a part of the listing
			return nil, fmt.Errorf("%s has %q for the name %s, which is no IP address", f.Hosts, words[0], name)
		}
		addrs = append(addrs, ip.Unmap())
	}
	return addrs, err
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
