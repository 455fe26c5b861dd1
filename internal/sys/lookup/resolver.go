package lookup

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
)

// A Resolver looks up one name again and again. Its methods may be called concurrently.
type Resolver struct {
	Files
	Name   string
	Server string                // to ask instead of the machine's servers and hosts file; may be empty
	IsOwn  func(netip.Addr) bool // reports whether an address leads to the caller

	found atomic.Value // the full name for which DNS has last shown an address
}

var errNoSuchHost = errors.New("no such host")

// FromDNS returns the addresses that DNS has for the name.
//
// It tries the next search domain only if the name has no address in this one, and has never had one. The next
// domain may have another application of that name.
func (r *Resolver) FromDNS(ctx context.Context) ([]netip.Addr, error) {
	c, err := r.readConf()
	names := c.names(r.Name)
	switch {
	case r.Server != "":
		c.servers, names = []string{r.Server}, []string{strings.TrimSuffix(r.Name, ".") + "."}
	case err != nil:
		return nil, err
	case r.isLocalhost():
		names = nil // RFC 6761, section 6.3
	}
	for _, name := range names {
		four, six := c.askBoth(ctx, name)
		if len(four.addrs)+len(six.addrs) > 0 {
			r.found.Store(name)
		}
		if addrs, err := whole(four, six); err != nil {
			return nil, fmt.Errorf("lookup %s: %w", name, err)
		} else if len(addrs) > 0 {
			return addrs, nil
		}
		if r.found.Load() == name {
			break
		}
	}
	return nil, fmt.Errorf("lookup %s on %s: %w", r.Name, strings.Join(c.servers, ", "), errNoSuchHost)
}

// FromHosts returns the addresses that stand in for those of DNS after FromDNS has failed, or none.
//
// They do so only if DNS has never shown an address. A file that has only the caller is no listing, since
// container runtimes write such a line for each container's host name.
func (r *Resolver) FromHosts() ([]netip.Addr, error) {
	if r.Server != "" || r.found.Load() != nil {
		return nil, nil
	}
	addrs, err := r.readHosts(r.Name)
	if len(addrs) > 0 && !r.isLocalhost() && !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !r.IsOwn(a) }) {
		return nil, fmt.Errorf("%s has only this candidate under the name %s, which does not show that there are no others", r.Hosts, r.Name)
	}
	return addrs, err
}

func (r *Resolver) isLocalhost() bool { return strings.TrimSuffix(r.Name, ".") == "localhost" }
