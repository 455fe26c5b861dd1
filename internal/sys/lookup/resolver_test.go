//go:build system

package lookup

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	dns "golang.org/x/net/dns/dnsmessage"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
)

type reply = dnstest.Reply

// resolverOf returns a Resolver with its own files and server. conf comes before the line of that server.
func resolverOf(t *testing.T, name, conf, hosts string, fill func(*reply)) *Resolver {
	dir := t.TempDir()
	f := Files{filepath.Join(dir, "conf"), filepath.Join(dir, "hosts"), netip.MustParseAddrPort(dnstest.Serve(t, fill)).Port()}
	testenv.Check(t, os.WriteFile(f.Conf, []byte("search .\n"+conf+"\nnameserver 127.0.0.1\n"), 0o600))
	testenv.Check(t, os.WriteFile(f.Hosts, []byte(hosts), 0o600))
	return &Resolver{Files: f, Name: name, IsOwn: netip.Addr.IsLoopback}
}

// text returns the addresses, or the error.
func text(addrs []netip.Addr, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(addrs)
}

func alias(r *reply, to string) { r.Add(&dns.CNAMEResource{CNAME: dns.MustNewName(to)}) }

func code(c dns.RCode) func(*reply) { return func(r *reply) { r.RCode, r.Answers = c, nil } }

// flaws spoil a reply that has an alias and two addresses.
var flaws = map[string]func(*reply){
	"FORMERR": code(dns.RCodeFormatError), "SERVFAIL": code(dns.RCodeServerFailure), "NXDOMAIN": code(dns.RCodeNameError),
	"NOTIMP": code(dns.RCodeNotImplemented), "REFUSED": code(dns.RCodeRefused), "NOTAUTH": code(9),
	"an extended code": func(r *reply) {
		r.Additionals = []dns.Resource{{Body: &dns.OPTResource{}}}
		testenv.Must(r.Additionals[0].Header.SetEDNS0(512, 16, false))
	},
	"lame": func(r *reply) { r.Authoritative, r.Answers = false, nil },
	"a referral": func(r *reply) {
		r.Add(&dns.NSResource{NS: dns.MustNewName("ns.test.")})
		r.Authoritative, r.RecursionAvailable, r.Answers, r.Authorities = false, true, nil, r.Answers[3:]
	},
	"cut off":          func(r *reply) { r.Cut = 2 },
	"a short address":  func(r *reply) { r.Add(&dns.UnknownResource{Type: r.Type, Data: []byte{1, 2}}) },
	"truncated by TCP": func(r *reply) { r.Truncated, r.Answers = true, r.Answers[:2] },
	"TCP fails":        func(r *reply) { r.Truncated, r.Drop = true, r.TCP },
	"another id":       func(r *reply) { r.Truncated, r.ID = !r.TCP, r.ID+map[bool]uint16{true: 1}[r.TCP] },
	"another question": func(r *reply) { r.Truncated, r.Questions[0].Type = !r.TCP, dns.TypeMX },
	"another alias":    func(r *reply) { r.Answers = r.Answers[1:]; alias(r, "green.test.") },
}

// spoiled answers with four addresses, and with a flaw for one family in the domain a.test.
func spoiled(kind dns.Type, flaw func(*reply)) func(*reply) {
	return func(r *reply) {
		alias(r, "blue.test.")
		if r.List("127.0.0.2", "127.0.0.3", "::1", "::ffff:127.0.0.4"); r.Type == kind && r.Name == "app.a.test." {
			flaw(r)
		}
	}
}

// Goal: no flaw in either half yields a part of the addresses, those of the next search domain, or those of the hosts file.
func TestFromDNS_IsWholeOrFails(t *testing.T) {
	for name, flaw := range flaws {
		for _, kind := range []dns.Type{dns.TypeA, dns.TypeAAAA, dns.TypeMX} {
			r := resolverOf(t, "app", "search a.test b.test", "10.0.0.1 app", spoiled(kind, flaw))
			if got, err := r.FromDNS(t.Context()); (err == nil) != (kind == dns.TypeMX) || err == nil && len(got) != 4 {
				t.Errorf("%s for %v: got %v, %v", name, kind, got, err)
			}
			if got := text(r.FromHosts()); got != "[]" {
				t.Errorf("%s for %v: the hosts file gives %s", name, kind, got)
			}
		}
	}
}

// Goal: Go's own resolver still cannot replace this package. Method: give it the same flaws.
func TestGoResolver_ReturnsParts(t *testing.T) {
	count := func(name string, flaw func(*reply)) int {
		server := dnstest.Serve(t, spoiled(dns.TypeA, flaw))
		r := &net.Resolver{PreferGo: true, StrictErrors: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, server)
		}}
		got, err := r.LookupNetIP(t.Context(), "ip", name)
		testenv.Check(t, err)
		return len(got)
	}
	for _, name := range []string{"FORMERR", "NXDOMAIN", "NOTIMP", "REFUSED", "lame", "a referral", "cut off", "truncated by TCP"} {
		if count("app.a.test.", flaws[name]) >= count("app.b.test.", nil) {
			t.Errorf("%s: it has returned all addresses", name)
		}
	}
}

// Goal: the settings of resolv.conf have their usual meaning, and sound replies count. Method: each full name has another address.
func TestFromDNS_FollowsTheSettings(t *testing.T) {
	zone := func(r *reply) {
		switch at := map[string]string{"app.x.": "10.0.0.1", "app.x.a.": "10.0.0.2", "app.b.": "10.0.0.3", "six.": "fd00::1"}[r.Name]; {
		case at != "":
			r.Authoritative, r.RecursionAvailable = false, true
			r.List(at)
		case r.Name == "tcp." && r.TCP:
			r.List("10.0.0.4")
		case r.Name == "many.", r.Name == "oversized.":
			r.Truncated = !r.TCP && r.Name == "many."
			for k := 0; k < 200 && !r.Truncated; k++ {
				r.List(fmt.Sprint("fd00::", k+1))
			}
		case r.Name == "app.refuses.":
			r.RCode = dns.RCodeRefused
		case r.Name == "app.dangles.":
			alias(r, "elsewhere.")
		case r.Name != "app.empty.":
			r.RCode = dns.RCodeNameError
		}
	}
	for _, c := range []struct{ name, conf, want string }{
		{"app", "search a empty b. # c", "[10.0.0.3]"},
		{"app", "search a\ndomain b", "[10.0.0.3]"},
		{"app", "search " + strings.Repeat("x", 64) + " b", "[10.0.0.3]"},
		{"app", "search refuses b", "Refused"},
		{"app", "search dangles b", "neither knows"},
		{"app", "search a\n;search b", "no such host"},
		{"app.x", "search a", "[10.0.0.1]"},
		{"app.x", "search a\noptions ndots:5", "[10.0.0.2]"},
		{"app.x", "search b\noptions ndots:5 single-request", "[10.0.0.1]"},
		{"app.x.", "search a\noptions ndots:5", "[10.0.0.1]"},
		{"six", "nameserver 127.0.0.2\noptions attempts:1 timeout:3", "[fd00::1]"},
		{"six", "nameserver 127.0.0.1\noptions rotate", "[fd00::1]"},
		{"tcp", "options use-vc", "[10.0.0.4]"},
		{"many", "", "fd00::200]"},
		{"oversized", "", "fd00::200]"},
	} {
		if got := text(resolverOf(t, c.name, c.conf, "", zone).FromDNS(t.Context())); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %.200s", c, got)
		}
	}
}

// Goal: a name that DNS forgets for a moment does not come to mean that of the next search domain.
func TestFromDNS_KeepsToItsDomain(t *testing.T) {
	var forgotten atomic.Bool
	r := resolverOf(t, "app", "search a b", "", func(r *reply) {
		if r.List("10.0.0.1"); r.Name == "app.a." && forgotten.Load() {
			code(dns.RCodeNameError)(r)
		}
	})
	for _, gone := range []bool{false, true, false} {
		forgotten.Store(gone)
		if got, err := r.FromDNS(t.Context()); (err != nil) != gone {
			t.Errorf("the name is gone: %v; got %v, %v", gone, got, err)
		}
	}
}

// Goal: no query gets the answer to one that was sent before it. Method: the first one is answered only after the second.
func TestFromDNS_SharesNoAnswer(t *testing.T) {
	var queries atomic.Int32
	arrived := make(chan struct{})
	r := resolverOf(t, "app.test", "", "", func(r *reply) {
		if r.List("127.0.0.2"); r.Type == dns.TypeA && queries.Add(1) == 1 {
			close(arrived)
			<-t.Context().Done()
		}
	})
	go func() { _, _ = r.FromDNS(t.Context()) }()
	<-arrived
	if got := text(r.FromDNS(t.Context())); got != "[127.0.0.2]" || queries.Load() < 2 {
		t.Errorf("got %s after %d queries", got, queries.Load())
	}
}

// Goal: the hosts file stands in for DNS only without a named server, and if it has another candidate or the name is localhost.
func TestFromHosts_NeedsAnotherCandidate(t *testing.T) {
	const hosts = "127.0.0.1 localhost alone\n::1 alone\n127.0.1.1 alone APP\n10.0.0.2 b app. # alone\n"
	for name, want := range map[string]string{"app": "[127.0.1.1 10.0.0.2]", "alone": "only this candidate", "localhost": "[127.0.0.1]", "other": "[]"} {
		r := resolverOf(t, name, "", hosts, code(dns.RCodeNameError))
		if _, err := r.FromDNS(t.Context()); err == nil || !strings.Contains(text(r.FromHosts()), want) {
			t.Errorf("%s: got %s after %v", name, text(r.FromHosts()), err)
		}
		if r.Server = fmt.Sprint("127.0.0.1:", r.Port); text(r.FromHosts()) != "[]" {
			t.Errorf("%s: the file is read beside a server", name)
		}
	}
}

// Goal: FromHosts returns all addresses of the name or none, however the file was saved.
func TestFromHosts_IsWholeOrFails(t *testing.T) {
	const whole = "[10.0.0.1 10.0.0.2]"
	for hosts, want := range map[string]string{
		"\ufeff10.0.0.1 app\r\n10.0.0.2 app\r\n":     whole,
		"10.0.0.1 app # one\r10.0.0.2 app\r":         whole,
		"10.0.0.1 app\n10.0.0 other\n10.0.0.2 app\n": whole,
		"10.0.0.1 app\n10.0.0.02 app\n":              `"10.0.0.02" for the name app`,
	} {
		addrs, err := resolverOf(t, "app", "", hosts, code(dns.RCodeNameError)).FromHosts()
		if got := text(addrs, err); !strings.Contains(got, want) || err != nil && addrs != nil {
			t.Errorf("%q gives %v, %v", hosts, addrs, err)
		}
	}
}
