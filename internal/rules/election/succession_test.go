package election

import "testing"

// Goal: a candidate enters its queue when a restored cluster has served for 1.25 TTLs, and not sooner. Members of
// groups, and candidates of other clusters, do not wait.
func TestSuccession_CandidatesWaitOutTheOldCluster(t *testing.T) {
	const first, restored, unrelated = 1<<32 | 7, 2<<32 | 7, 2<<32 | 8
	for name, tc := range map[string]struct {
		cluster uint64
		grant   Answer
		enters  Time
	}{
		"never restored":          {first, Answer{}, 0},
		"just restored":           {first, Answer{Successor: true}, 2500 * ms},
		"restored a second ago":   {first, Answer{Successor: true, Age: 1000 * ms}, 1500 * ms},
		"restored long ago":       {first, Answer{Successor: true, Age: 9000 * ms}, 0},
		"followed without an age": {restored, Answer{}, 2500 * ms},
		"ephemeral, begun again":  {unrelated, Answer{}, 0},
	} {
		s := NewSteward(0, Config{TTL: 2000 * ms, Command: true})
		s.SetCluster(first)
		s.SetCluster(tc.cluster)
		_, _ = s.Campaign("job", "a"), s.Join("group", "a")
		s.Step(0)
		tc.grant.Request = Request{Kind: Grant, Lease: 1}
		s.Answered(0, tc.grant)
		entered := map[string]Time{}
		for now := Time(0); now < 5000*ms; now = s.Step(now).Wake {
			for _, r := range s.Step(now).Requests {
				if r.Kind == Enter {
					entered[r.Election] = now
				} else {
					s.Answered(now, Answer{Request: r, Sent: now})
				}
			}
		}
		if len(entered) != 2 || entered["group"] != 0 || entered["job"] != tc.enters {
			t.Errorf("%s: entered at %v, want the job at %d", name, entered, tc.enters)
		}
	}
}
