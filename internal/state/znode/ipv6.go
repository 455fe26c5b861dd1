package znode

import (
	"slices"
	"strconv"
	"strings"

	"veche/internal/state/zkwire"
)

// Programs below feature level 6 refuse an entry for IPv6 in a request, and one that they have imported grants nothing.
// Their logs and trees must keep that meaning. So such entries count only in an ACL that ends with ipv6Mark, which only a
// command of level 6 or an import stores. The writes of clients with IPv6 need no level of their own.

// ipv6Mark follows the list. Readers of the list ignore it.
const ipv6Mark = "\x06"

// HasIPv6 reports whether the ACL has entries for IPv6 that count.
func (a ACL) HasIPv6() bool {
	if !strings.HasSuffix(string(a), ipv6Mark) {
		return false
	}
	r := zkwire.Reader{Rest: []byte(a)}
	r.ACLs() // its last identity may end with the same byte
	return len(r.Rest) > 0
}

// HasIPv6 reports whether an ACL of the tree has. It visits all nodes.
func (t *Tree) HasIPv6() (found bool) {
	t.nodes.Scan(func(e entry) bool {
		found = e.ACL.HasIPv6()
		return !found
	})
	return found
}

// NameIPv6 reports whether some requests have an entry for IPv6 in an ACL.
func NameIPv6(requests []zkwire.Request) bool {
	for i := range requests {
		if slices.ContainsFunc(requests[i].ACL, isIPv6) || NameIPv6(requests[i].Parts) {
			return true
		}
	}
	return false
}

func isIPv6(e zkwire.ACL) bool {
	if e.Scheme != SchemeIP {
		return false
	}
	_, _, ok := network6(e.ID)
	return ok
}

// means6 is means for IPv6.
func means6(granted, id zkwire.Identity) bool {
	if granted.Scheme != SchemeIP || id.Scheme != SchemeIP {
		return false
	}
	first, bits, valid := network6(granted.ID)
	address, _, ok := network6(id.ID)
	for i := 0; 16*i < bits; i++ {
		ok = ok && (first[i]^address[i])>>max(16*(i+1)-bits, 0) == 0
	}
	return valid && ok
}

// network6 reads ADDRESS or ADDRESS/BITS. As in ZooKeeper, the address has no zone, no brackets and no dotted part.
func network6(text string) (address [8]uint16, bits int, ok bool) {
	text, length, hasLength := strings.Cut(text, "/")
	if !hasLength {
		length = "128"
	}
	before, after, shortened := strings.Cut(text, "::")
	head, headOK := groups(before)
	tail, tailOK := groups(after)
	n, err := strconv.ParseUint(length, 10, 8)
	if missing := len(address) - len(head) - len(tail); err != nil || n > 128 || !headOK || !tailOK || missing < 0 || shortened != (missing > 0) {
		return address, 0, false
	}
	copy(address[:], head)
	copy(address[len(address)-len(tail):], tail)
	return address, int(n), true
}

// groups reads hexadecimal numbers between colons.
func groups(text string) (all []uint16, ok bool) {
	if text == "" {
		return nil, true
	}
	for digits := range strings.SplitSeq(text, ":") {
		n, err := strconv.ParseUint(digits, 16, 16)
		if err != nil || len(digits) > 4 {
			return nil, false
		}
		all = append(all, uint16(n))
	}
	return all, true
}
