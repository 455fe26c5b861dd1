package election

import (
	"slices"
	"testing"
)

// Goal: requests grow while the service keeps up, also if it is far away, and shrink and pause under load.
func TestPace_FollowsTheService(t *testing.T) {
	for name, c := range map[string]struct {
		quickest Time
		took     []Time // in milliseconds, as the pauses
		sizes    []int
		pauses   []Time
	}{
		"near":         {1, []Time{5, 5, 5, 5}, []int{8, 16, 32, 32}, []Time{0, 0, 0, 0}},
		"far":          {300, []Time{310, 400}, []int{8, 16}, []Time{0, 0}},
		"under load":   {1, []Time{5, 300, 300, 5000, 5}, []int{8, 4, 2, 2, 4}, []Time{0, 1200, 1200, 4000, 0}},
		"always heavy": {900, []Time{900}, []int{2}, []Time{3600}},
	} {
		p := Pace{TTL: 2000 * Millisecond}
		p.RoundTrip(c.quickest * Millisecond)
		p.RoundTrip(2000 * Millisecond)
		var sizes []int
		var pauses []Time
		for _, took := range c.took {
			pauses = append(pauses, p.Answered(took*Millisecond)/Millisecond)
			sizes = append(sizes, p.Size())
		}
		if !slices.Equal(sizes, c.sizes) || !slices.Equal(pauses, c.pauses) {
			t.Errorf("%s: sizes %v, pauses %v", name, sizes, pauses)
		}
	}
}

// Goal: no key is put under a lease that is likely to lapse, and a slow service is used all the same. Method: answers that take little and much time.
func TestSteward_RenewsALateGrantBeforeItEnters(t *testing.T) {
	const ttl = 2000 * Millisecond
	kinds := func(out Output) (all []RequestKind) {
		for _, r := range out.Requests {
			all = append(all, r.Kind)
		}
		return all
	}
	for took, want := range map[Time][]RequestKind{ttl / 10: {Enter}, ttl / 4: {Renew, Renew, Renew, Renew, Enter}} {
		s := NewSteward(0, Config{TTL: ttl, Grace: ttl / 10, Command: true})
		if err := s.Campaign("job", ""); err != nil {
			t.Fatal(err)
		}
		var got []RequestKind
		out := s.Step(0)
		for now := took; len(out.Requests) == 1 && out.Requests[0].Kind != Enter; now += took {
			s.Answered(now, Answer{Request: Request{Kind: out.Requests[0].Kind, Lease: 7}, Sent: now - took})
			out = s.Step(now)
			got = append(got, kinds(out)[0])
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %d ms: %v, want %v", took/Millisecond, got, want)
		}
	}
}

// Goal: the first steward that returns after an outage enters no queue before it has met the others' load.
// Method: a lease lapses, and the next one is granted at once.
func TestSteward_RenewsBeforeItEntersAfterALapse(t *testing.T) {
	s := elected(t, true)
	s.Done("job", 5)
	expect(t, s.Step(2000*ms), []NoticeKind{LeaseLost, Released}, Grant, Revoke)
	s.Answered(2001*ms, Answer{Request: Request{Kind: Grant, Lease: 2}, Sent: 2000 * ms})
	expect(t, s.Step(2001*ms), nil)
	s.Answered(2401*ms, Answer{Request: s.Step(2400 * ms).Requests[0], Sent: 2400 * ms})
	expect(t, s.Step(2401*ms), nil, Enter)
}

// Goal: an entry that has waited out a restart of the service holds up no other. Lasting load still makes them pause.
func TestPace_TakesAnOutageForNoLoad(t *testing.T) {
	const quick, slow, last = 5, 5000, -5000 // no entry waits behind the last
	for name, c := range map[string]struct {
		took   []Time
		pauses bool
	}{
		"an outage":         {[]Time{quick, slow}, false},
		"two, far apart":    {[]Time{quick, last, slow}, false},
		"load":              {[]Time{quick, slow, slow}, true},
		"under a new lease": {[]Time{slow}, true},
	} {
		p, pause := Pace{TTL: 15_000 * ms}, Time(0)
		for _, took := range c.took {
			pause = p.Entered(max(took, -took)*ms, took > 0)
		}
		if (pause > 0) != c.pauses {
			t.Errorf("%s: the pause is up to %d ms", name, pause/ms)
		}
	}
}
