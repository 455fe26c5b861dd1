package zoocfg

import (
	"cmp"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"veche/internal/daemon/cli"
)

// A server is a line server.ID=HOST:PORT:PORT[:ROLE][;CLIENTS[;CLIENTS WITH TLS]].
type server struct {
	id, peer string
	observer bool
	clients  [2]string // each [HOST:]PORT, or empty
}

var (
	peerAddress = regexp.MustCompile(`^(\[[^\]]+\]|[^:]+):\d+`)
	hostName    = regexp.MustCompile(`^[\w.:%-]*$`)
)

func serversOf(values map[string]string) (all []server) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		number, ok := strings.CutPrefix(key, "server.")
		if id, err := strconv.ParseInt(number, 10, 64); ok && err == nil {
			parts := strings.Split(strings.Join(strings.Fields(values[key]), "")+";;", ";")
			all = append(all, server{strconv.FormatInt(id, 10), peerAddress.FindString(parts[0]), strings.Contains(strings.ToLower(parts[0]), ":observer"), [2]string(parts[1:])})
		}
	}
	return all
}

// Voters returns the myids of the voters that the settings list.
func (s *Settings) Voters() (ids []string) {
	for _, m := range serversOf(s.values) {
		if !m.observer {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// members describes the ensemble, and returns its servers. stored is the list in the data.
func (a *advice) members(stored string) []server {
	all := serversOf(a.values)
	if a.lacksServers || a.config == "" {
		values := map[string]string{}
		for line := range strings.Lines(stored) {
			key, value, _ := strings.Cut(line, "=")
			values[key] = value
		}
		all = serversOf(values)
	}
	var voters []string
	for _, m := range all {
		if a.take("server." + m.id); m.observer {
			a.say(differs, "server.%s: an observer is not imported. Let it join afterwards, with --join and --learner", m.id)
		} else if host, port, err := net.SplitHostPort(m.peer); err == nil && cli.EveryAddress(host) {
			voters = append(voters, "n"+m.id+"=HOST:"+port)
		} else {
			voters = append(voters, "n"+m.id+"="+cmp.Or(m.peer, "HOST:PORT"))
		}
	}
	if len(voters) > 0 {
		a.say(differs, "server.N: the members are those that this command was given. ZooKeeper's voters would be --initial-cluster=%s, each with its address as --listen-peer", cli.Word(strings.Join(voters, ",")))
	}
	return all
}

func (a *advice) ports(stored, myID string) {
	all := a.members(stored)
	own, unguarded := server{}, false
	if i := slices.IndexFunc(all, func(m server) bool { return m.id == myID }); i >= 0 {
		own = all[i]
	} else if len(all) == 1 {
		own = all[0]
	}
	if a.config == "" {
		if own.clients[0] != "" {
			a.say(needed, "ZooKeeper served its clients at %s. A wider address in --listen-zookeeper lets more of them in", own.clients[0])
		}
		return
	}
	if own.id == "" && (a.lacksServers || slices.ContainsFunc(all, func(m server) bool { return m.clients != [2]string{} })) {
		a.say(needed, "the address for clients may be in a line server.N, and this member's line is not known, so the flags have none. Name it with --listen-zookeeper, or import with the file myid")
		for _, key := range []string{"clientPort", "clientPortAddress"} {
			a.take(key)
		}
	} else if address := a.address("clientPort", own.clients[0]); address != "" {
		a.flag("listen-zookeeper", address)
		a.plain, unguarded = true, !isLocal(address)
	}
	if address := a.address("secureClientPort", own.clients[1]); address != "" {
		a.flag("listen-zookeeper-tls", address)
		a.keys()
		unguarded = unguarded || !isLocal(address) && !a.certifies
	}
	if unguarded {
		a.flags = append(a.flags, "--insecure-i-understand")
		a.say(opens, "as in ZooKeeper, other machines can connect without a certificate. That needs --insecure-i-understand, which also stops the server from refusing its other ports without TLS")
	}
}

func isLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address) // it was joined
	return cli.Loopback(host)
}

// address returns where a port listens, or "". Of its own keys and the part of a line server.N, the narrower address counts.
func (a *advice) address(key, listed string) string {
	host, port := strings.Trim(a.take(key+"Address"), "[]"), a.take(key)
	if listedHost, listedPort, err := net.SplitHostPort(listed); err != nil {
		port = cmp.Or(listed, port)
	} else if port = listedPort; cli.EveryAddress(host) {
		host = listedHost
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(port, "+"), 10, 16)
	switch {
	case host+port == "":
		return ""
	case err != nil || n == 0 || !hostName.MatchString(host):
		a.say(needed, "%s: %q is no address with a port, so the flags lack it", key, host+":"+port)
		return ""
	case cli.EveryAddress(host) && a.isOn("java.net.preferIPv4Stack"):
		a.say(opens, "java.net.preferIPv4Stack: Veche also takes clients of IPv6 at the port %d, unless you name one address", n)
	}
	return net.JoinHostPort(cmp.Or(host, "0.0.0.0"), strconv.FormatUint(n, 10))
}

// keys translates the settings of the port with TLS.
func (a *advice) keys() {
	own := a.pemFile("ssl.keyStore", "server.crt and server.key")
	a.flag("cert-file", cmp.Or(own, "server.crt"))
	a.flag("key-file", cmp.Or(own, "server.key"))
	mode := strings.ToLower(a.take("ssl.clientAuth"))
	if a.certifies = mode != "none"; a.certifies {
		a.flag("trusted-ca-file", cmp.Or(a.pemFile("ssl.trustStore", "ca.crt"), "ca.crt"))
	}
	if mode == "want" {
		a.say(differs, "ssl.clientAuth: a certificate is required instead of wanted, so clients without one are refused at the port with TLS")
	}
	if a.take("ssl.enabledProtocols") != "TLSv1.3" {
		a.flag("tls-min-version", "TLS1.2")
	}
	if oldTLS.MatchString(a.values["ssl.enabledProtocols"] + "," + a.take("ssl.protocol")) {
		a.say(differs, "ssl.enabledProtocols, ssl.protocol: clients without TLS 1.2 or 1.3 are refused")
	}
}

var oldTLS = regexp.MustCompile(`TLSv1(\.1)?(,|$)`)

// pemFile returns the path of a store that Veche can read. For any other, it asks for some files and returns "".
func (a *advice) pemFile(store, files string) string {
	path, format := a.take(store+".location"), a.take(store+".type")
	locked := a.take(store+".password")+a.take(store+".passwordPath") != ""
	if path != "" && !locked && (strings.EqualFold(format, "PEM") || format == "" && strings.HasSuffix(path, ".pem")) {
		return a.find(path)
	}
	a.say(needed, "%s.location: convert that store into the PEM of %s, without a password; see docs/zookeeper/clients.md#tls-and-sasl", store, files)
	return ""
}
