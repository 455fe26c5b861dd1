//go:build system

package elect

import (
	"slices"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/loopback"
	"veche/internal/dev/testbed"
)

// expectBoth fails unless the next two lines are a and b, in any order.
func (s *shell) expectBoth(p *child.Process, a, b string) {
	s.Helper()
	if got := []string{p.Out.Await(), p.Out.Await()}; !slices.Contains(got, a) || !slices.Contains(got, b) {
		s.Fatalf("got the lines %q, want %q and %q", got, a, b)
	}
}

// Goal: an application without a lease, and veche elections --watch, say once that their views are
// stale, and show the unchanged views afterwards. Method: each case takes their server's majority away.
func TestViews_AreStaleWithoutAMajority(t *testing.T) {
	for name, fault := range map[string]func(s *shell, p *loopback.Proxy) (heal func()){
		"majority killed": func(s *shell, _ *loopback.Proxy) func() {
			s.Members[1].Kill()
			s.Members[2].Kill()
			return s.Members[1].Start
		},
		"member cut off": func(s *shell, _ *loopback.Proxy) func() { s.Members[0].Cut(s.Members[1:]...); return s.Heal },
		"server frozen": func(s *shell, _ *loopback.Proxy) func() {
			s.Members[0].Pause()
			return s.Members[0].Resume
		},
		"connection silent": func(_ *shell, p *loopback.Proxy) func() {
			p.Cut(loopback.Link{From: "client", To: "server"})
			p.Cut(loopback.Link{From: "server", To: "client"})
			return p.HealAll
		},
	} {
		t.Run(name, func(t *testing.T) {
			// The election timeout is fixed, since on a busy machine it would grow beyond the TTL.
			s := newShell(t, 3, testbed.Options{Proxied: true, Flags: []string{"--election-timeout=300ms-600ms"}})
			s.elect("job", "--name=a", "--", "sh", "-c", "echo runs; read line").Out.Expect("runs")
			s.run("put", "--endpoints", s.endpoints, "key", "v")
			address, network := s.proxy()
			s.endpoints = address
			a := s.application(short)
			a.Say("observe job\nfollow key")
			s.expectBoth(a, "members job 2 a", "value key v")
			one := s.start(s.veche, "elections", "job", "--watch", "-o", "json", "--endpoints", address)
			all := s.start(s.veche, "elections", "--watch", "--endpoints", address)
			before := one.Out.Await(`"value":"a"`)
			all.Out.Await("job       a")

			heal := fault(s, network)
			s.expectBoth(a, "stale observe job", "stale follow key")
			a.Say("observe job")
			a.Out.Expect("stale observe job")
			one.Out.Await(`[{"name":"job","queue":[],"stale":true}]`)
			all.Out.Await("The masters are unknown")

			heal()
			s.expectBoth(a, "members job 2 a", "value key v")
			one.Out.Expect(before)
			all.Out.Await("job       a")
		})
	}
}
