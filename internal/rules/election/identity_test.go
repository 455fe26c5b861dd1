package election

import "testing"

func TestIdentity_Check(t *testing.T) {
	const own, restored, other = 0xa_00000001, 0xb_00000001, 0xa_00000002
	id := Identity{Endpoints: 2, Wait: 100}
	for i, c := range []struct {
		name string
		now  Time
		h    Header
		want Verdict
	}{
		{"a server that is not founded yet", 1, Header{0, 0, 1, 0}, Accepted},
		{"the first cluster", 1, Header{0, own, 22, 0}, Accepted},
		{"a member that lags", 2, Header{1, own, 20, 0}, Accepted},
		{"data that went back", 3, Header{1, own, 21, 22}, Behind},
		{"another cluster that is further", 4, Header{1, other, 500, 22}, Foreign},
		{"an empty server", 4, Header{1, 0, 1, 22}, Foreign},
		{"a restore that was not raised", 5, Header{1, restored, 21, 22}, Behind},
		{"a restore at one endpoint", 10, Header{1, restored, 900, 22}, Rival},
		{"the old cluster runs", 20, Header{0, own, 23, 22}, Accepted},
		{"so the wait begins again", 110, Header{1, restored, 900, 23}, Rival},
		{"and lasts", 209, Header{1, restored, 900, 23}, Rival},
		{"until it is over", 210, Header{1, restored, 900, 23}, Followed},
		{"the old cluster returns", 211, Header{0, own, 24, 900}, Behind},
		{"a second restore at one endpoint", 212, Header{0, own + 5<<32, 1000, 900}, Rival},
		{"and at all", 213, Header{1, own + 5<<32, 1000, 900}, Followed},
	} {
		if got := id.Check(c.now, c.h); got != c.want {
			t.Fatalf("step %d, %s: got verdict %d, want %d", i, c.name, got, c.want)
		}
	}
	if want := (Known{own + 5<<32, 1000}); id.Known != want {
		t.Errorf("it knows %v, want %v", id.Known, want)
	}
}

// Goal: a steward that has only been given the id does not take a copy that answers before the cluster.
func TestIdentity_WaitsBesideACopyFromTheStart(t *testing.T) {
	id := Identity{Known: Known{Cluster: 0xa_00000001}, Endpoints: 2, Wait: 100}
	if got := id.Check(1, Header{1, 0xb_00000001, 900, 0}); got != Rival {
		t.Errorf("got verdict %d", got)
	}
}

// Goal: two restored clusters that run at the endpoints do not pass for one.
func TestIdentity_FollowsNeitherOfTwoCopies(t *testing.T) {
	id := Identity{Known: Known{Cluster: 0xa_00000001}, Endpoints: 2, Wait: 100}
	for now := range Time(300) {
		if got := id.Check(now, Header{int(now % 2), 0xb_00000001 + uint64(now%2)<<32, 900, 0}); got != Rival {
			t.Fatalf("at %d: got verdict %d", now, got)
		}
	}
}

func TestParseKnown(t *testing.T) {
	for word, want := range map[string]Known{
		"00f818194e3a8c32@22":              {0xf818194e3a8c32, 22},
		"f818194e3a8c32":                   {0xf818194e3a8c32, 0}, // as etcdctl prints it
		"00F818194E3A8C320123456789abcdef": {0xf818194e3a8c32, 0},
		"":                                 {}, "cdf81819": {}, "0000000000000000": {}, "cdf818194e3a8c32@": {}, "cdf818194e3a8c32@-1": {}, "cdf818194e3a8c3201": {},
		"cdf818194e3a8c32012345678_abcdef": {},
	} {
		got, err := ParseKnown(word)
		if got != want || (err == nil) != (want != Known{}) {
			t.Errorf("%q: got %v, %v", word, got, err)
		}
		if again, _ := ParseKnown(got.String()); again != got {
			t.Errorf("%v is read back as %v", got, again)
		}
	}
}
