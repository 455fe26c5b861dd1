package znode

import (
	"fmt"
	"net/netip"
	"testing"

	"veche/internal/state/zkwire"
)

func forIP(id string) []zkwire.ACL {
	return []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: SchemeIP, ID: id}}}
}

func admits(a ACL, address string) bool {
	return a.Allows([]zkwire.Identity{{Scheme: SchemeIP, ID: address}}, zkwire.PermRead)
}

func TestIPv6_Spellings(t *testing.T) {
	for id, valid := range map[string]bool{
		"::": true, "::/0": true, "::1/128": true, "1::": true, "0:0:0:0:0:0:0:1": true, "2001:0DB8::a/33": true, "1:2:3:4:5:6:7::": true,
		"": false, ":": false, ":::": false, "1::2::3": false, "1:2:3:4:5:6:7": false, "1:2:3:4:5:6:7:8:9": false, "1:2:3:4::5:6:7:8": false, "::1:": false,
		"::00001": false, "::g": false, "::/129": false, "::/": false, "::/-1": false, "[::1]": false, "fe80::1%eth0": false, "::ffff:10.0.0.1": false,
	} {
		if Serves(forIP(id)[0]) != valid || admits(ACLOf(forIP(id)), "0.0.0.0") {
			t.Errorf("whether %q is valid is not %v, or it includes a client of IPv4", id, valid)
		}
	}
}

// Goal: a network includes the same addresses as in package netip. Method: each length of a prefix, and each bit changed.
func TestIPv6_Networks(t *testing.T) {
	base := netip.MustParseAddr("2001:db8::ff00:42")
	for bits := range 129 {
		acl := ACLOf(forIP(fmt.Sprint(base, "/", bits)))
		for bit := range 128 {
			b := base.As16()
			b[bit/8] ^= 0x80 >> (bit % 8)
			if other := netip.AddrFrom16(b); admits(acl, other.String()) != netip.PrefixFrom(base, bits).Contains(other) {
				t.Fatalf("%v is wrong about %v", acl.List(), other)
			}
		}
	}
}

// Goal: an entry that an earlier release has imported still grants nothing, whatever the end of its list.
func TestIPv6_EarlierImportsStayClosed(t *testing.T) {
	for _, last := range []string{"10.0.0.1", ipv6Mark} {
		if list := append(forIP("::1"), forIP(last)...); admits(packACL(list), "::1") || !admits(ACLOf(list), "::1") {
			t.Errorf("%v grants a right without the mark, or none with it", list)
		}
	}
}
