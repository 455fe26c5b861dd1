package reach

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"veche/internal/daemon/cli"
	"veche/internal/sys/secure"
)

// These are the constants of veche_cookie.erl and veche_voters.erl, which never change.
const (
	cookieSalt         = "veche: the secret of a cookie, version 1"
	portMin, portCount = 20000, 10000
)

// cookieVariable has the cookie of a mix release.
const cookieVariable = "RELEASE_COOKIE"

// nodeName matches a node. The colon is what remains of an atom of Elixir.
var nodeName = regexp.MustCompile(`^:?(([\w-]+)@([\w.:-]+))$`)

func (s *Setting) findNodes(ctx context.Context, t *Target) (err error) {
	if err := cli.RefuseSecrets(s.nodes); err != nil {
		return cli.Usagef("--nodes: %v", err)
	}
	if t.Endpoints, err = nodeAddresses(s.nodes, s.port); err != nil {
		return err
	}
	if secure.FromContext(ctx) != nil && len(s.given("cookie", "cookie-file")) == 0 {
		return nil // the package too prefers a secret or certificates
	}
	cookie, source, err := s.findCookie()
	if err != nil {
		return cli.Usagef("--nodes needs the cookie in --cookie-file, --cookie or %s, "+
			"or the nodes' secret if they have one: %v", cookieVariable, err)
	} else if cookie == "" {
		return cli.Usagef("the cookie in %s is empty", source)
	}
	t.secret, t.origin = cookieSecret(cookie), "the cookie in "+source
	return nil
}

// findCookie returns the cookie and where it is from. Its last resorts are the two files that Erlang reads.
func (s *Setting) findCookie() (cookie, source string, err error) {
	switch {
	case s.flags.Changed("cookie"):
		return s.cookie, "--cookie", nil
	case s.flags.Changed("cookie-file"):
		cookie, err = readCookie(s.cookieFile)
		return cookie, s.cookieFile, cli.PlainPathError(err) // the name may be the cookie, by mistake
	case os.Getenv(cookieVariable) != "":
		return os.Getenv(cookieVariable), cookieVariable, nil
	}
	home, _ := os.UserHomeDir() // reading fails without it
	settings, _ := os.UserConfigDir()
	for _, dir := range []string{home, filepath.Join(settings, "erlang")} {
		name := filepath.Join("/", dir, ".erlang.cookie")
		cookie, failure := readCookie(name)
		if failure == nil {
			return cookie, name, nil
		}
		err = cmp.Or(err, failure)
	}
	return "", "", err
}

func readCookie(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, cookieFileMax))
	return strings.TrimSpace(string(text)), err
}

func cookieSecret(cookie string) string {
	mac := hmac.New(sha256.New, []byte(cookieSalt))
	mac.Write([]byte(cookie))
	return hex.EncodeToString(mac.Sum(nil))
}

// nodeAddresses returns the addresses of the voters for the package's settings nodes and port.
func nodeAddresses(nodes, port string) ([]string, error) {
	ports, err := parsePorts(port)
	if err != nil {
		return nil, cli.Usagef("--port %v", err)
	}
	var all []string
	for _, item := range items(nodes) {
		m := nodeName.FindStringSubmatch(item)
		if m == nil || strings.Contains(m[3], ":") && net.ParseIP(m[3]) == nil {
			return nil, cli.Usagef("--nodes has %q, which is no node name like app@10.0.0.1; a port belongs in --port", item)
		}
		node, local, host := m[1], m[2], m[3]
		usual := portMin + uint16(crc32.ChecksumIEEE([]byte(local))%portCount)
		all = append(all, address(host, cmp.Or(ports[node], ports[""], usual)))
	}
	if len(all) == 0 || len(all) > cli.MaxMembers {
		return nil, cli.Usagef("--nodes must list 1 to %d nodes, as app@host,…", cli.MaxMembers)
	}
	return all, nil
}

// parsePorts returns the ports by their nodes. The port of all nodes has the key "".
func parsePorts(text string) (map[string]uint16, error) {
	ports := map[string]uint16{}
	for _, item := range items(text) {
		node, digits, named := strings.Cut(item, "=")
		if !named {
			node, digits = "", item
		}
		n, err := strconv.ParseUint(digits, 10, 16)
		if err != nil || n == 0 || named && !nodeName.MatchString(node) {
			return nil, fmt.Errorf("has %q; it must be a number from 1 to 65535, or app@host=port,…", item)
		}
		ports[strings.TrimPrefix(node, ":")] = uint16(n)
	}
	return ports, nil
}

// items splits a list, which may be pasted from a configuration with its brackets and quotes.
func items(list string) []string {
	list = strings.NewReplacer(`"`, "", "'", "").Replace(strings.Trim(list, "[] \n"))
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}
