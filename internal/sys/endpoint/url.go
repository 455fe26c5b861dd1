package endpoint

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// The schemes of URLs.
const (
	HTTP  = "http"
	HTTPS = "https"
	Unix  = "unix"
	Unixs = "unixs"
)

// A URL is one place at which a server listens.
type URL struct {
	Scheme string // empty if it was given as host:port
	Addr   string // host:port, or the path of a socket
}

// IsSocket reports whether u is a unix socket.
func (u URL) IsSocket() bool { return u.Scheme == Unix || u.Scheme == Unixs }

// IsTLS reports whether the scheme of u asks for TLS.
func (u URL) IsTLS() bool { return u.Scheme == HTTPS || u.Scheme == Unixs }

// Network returns the network of u for package net.
func (u URL) Network() string {
	if u.IsSocket() {
		return "unix"
	}
	return "tcp"
}

// HostPort returns the host and port of u. A socket has neither.
func (u URL) HostPort() (host string, port int) {
	if !u.IsSocket() {
		host, port, _ = SplitAddr(u.Addr) // checked by Parse
	}
	return host, port
}

// WithScheme returns u with https or http if it has no scheme.
func (u URL) WithScheme(tls bool) URL {
	switch {
	case u.Scheme != "":
	case tls:
		u.Scheme = HTTPS
	default:
		u.Scheme = HTTP
	}
	return u
}

// String returns u as Parse reads it.
func (u URL) String() string {
	if u.Scheme == "" {
		return u.Addr
	}
	return u.Scheme + "://" + u.Addr
}

var errForm = errors.New("it must have the form host:port")

// SplitAddr takes host:port apart, with errors for a person.
func SplitAddr(addr string) (host string, port int, err error) {
	host, digits, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, errForm
	}
	port, err = strconv.Atoi(digits)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("%q is not a port; it must be a number from 0 to 65535", digits)
	}
	return host, port, nil
}

// Parse returns the URLs of an address, at least one. It ignores spaces around them, empty
// elements and repetitions.
func Parse(address string) ([]URL, error) {
	var urls []URL
	for text := range strings.SplitSeq(address, ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		u, err := parseURL(text)
		if err != nil && strings.Contains(address, ",") {
			err = fmt.Errorf("%q: %w", text, err)
		}
		if err != nil {
			return nil, err
		}
		if !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	if len(urls) == 0 {
		return nil, errForm
	}
	return urls, nil
}

func parseURL(text string) (URL, error) {
	scheme, rest, found := strings.Cut(text, "://")
	if !found {
		scheme, rest = "", text
		if s, path, _ := strings.Cut(text, ":"); (s == Unix || s == Unixs) && strings.Trim(path, "0123456789") != "" {
			scheme, rest = s, path // as gRPC writes it; unix:2379 is a host
		}
	}
	u := URL{strings.ToLower(scheme), rest}
	switch u.Scheme {
	case Unix, Unixs:
		if rest == "" {
			return u, errors.New("it must name a socket, like unix:///run/veche.sock")
		}
		return u, nil
	case "", HTTP, HTTPS:
		u.Addr = strings.TrimSuffix(rest, "/")
		if strings.ContainsAny(u.Addr, "/?#@ \t") {
			return u, fmt.Errorf("%w, without a path, a user or spaces", errForm)
		}
		_, _, err := SplitAddr(u.Addr)
		return u, err
	}
	return u, fmt.Errorf("the scheme %q is unknown; it must be http, https, unix or unixs", scheme)
}

// Format returns the address that has urls.
func Format(urls []URL) string {
	texts := make([]string, len(urls))
	for k, u := range urls {
		texts[k] = u.String()
	}
	return strings.Join(texts, ",")
}

// Record returns the address that a cluster's configuration has for urls. They are sorted, so that
// equal sets give equal addresses. ownKeys tells whether the cluster uses Veche's own certificates:
// then https is its usual scheme, and otherwise http. A single URL with the usual scheme is
// recorded as host:port, the only form that releases before level 4 can read.
func Record(urls []URL, ownKeys bool) string {
	full := make([]URL, len(urls))
	for k, u := range urls {
		full[k] = u.WithScheme(ownKeys)
	}
	slices.SortFunc(full, func(a, b URL) int { return strings.Compare(a.String(), b.String()) })
	if full = slices.Compact(full); len(full) == 1 && full[0] == (URL{Addr: full[0].Addr}).WithScheme(ownKeys) {
		return full[0].Addr
	}
	return Format(full)
}

// Recorded undoes Record. It returns nil for an empty address.
func Recorded(address string, ownKeys bool) []string {
	switch {
	case address == "":
		return nil
	case !strings.Contains(address, "://"):
		return []string{URL{Addr: address}.WithScheme(ownKeys).String()}
	}
	return strings.Split(address, ",")
}

// First returns the first URL of an address as it is written there.
func First(address string) string {
	first, _, _ := strings.Cut(address, ",")
	return first
}

// Overlap reports whether two addresses have a port or socket in common, whatever their schemes.
func Overlap(a, b string) bool {
	if a == b {
		return a != ""
	}
	these, _ := Parse(a) // what cannot be read has nothing in common
	those, _ := Parse(b)
	return slices.ContainsFunc(these, func(u URL) bool {
		return slices.ContainsFunc(those, func(v URL) bool { return u.Network() == v.Network() && u.Addr == v.Addr })
	})
}
