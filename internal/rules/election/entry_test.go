package election

import "testing"

// The keys of a queue in which the steward under test waits behind another one.
var (
	otherKey = Candidate{Key: "job/2", Value: "b", Token: 5, Lease: 2}
	ownKey   = Candidate{Key: "job/1", Value: "a", Token: 6, Lease: 1}
)

// entered returns a steward that was told the token of ownKey, and has seen no queue yet.
// repeated means that its request was sent more than once.
func entered(t *testing.T, repeated bool) *Steward {
	t.Helper()
	s := NewSteward(0, Config{TTL: 2000 * ms, Grace: 200 * ms})
	if err := s.Campaign("job", "a"); err != nil {
		t.Fatal(err)
	}
	s.Step(0)
	s.Answered(ms, Answer{Request: Request{Kind: Grant, Lease: 1}})
	enter := s.Step(ms).Requests[0]
	enter.Token = ownKey.Token
	s.Answered(2*ms, Answer{Request: enter, Repeated: repeated})
	return s
}

// withdraw has a steward that waits leave the queue, and answers the deletion of its key.
func withdraw(t *testing.T, s *Steward) {
	t.Helper()
	s.Seen("job", 6, []Candidate{otherKey, ownKey})
	s.Withdraw("job")
	out := s.Step(3 * ms)
	expect(t, out, nil, Remove)
	s.Answered(4*ms, Answer{Request: out.Requests[0]})
}

// Goal: a candidate enters again if its key is deleted before it has seen that key, even if no other key is ahead.
func TestEntry_IsNotElectedWithoutItsKey(t *testing.T) {
	s := entered(t, false)
	s.Seen("job", 7, nil)
	expect(t, s.Step(3*ms), nil, Enter)
}

// Goal: a candidate waits for an older key with its own value, since its predecessor's job may still run.
func TestEntry_WaitsForItsPredecessor(t *testing.T) {
	s, predecessor := entered(t, false), otherKey
	predecessor.Value = ownKey.Value
	s.Seen("job", 6, []Candidate{predecessor, ownKey})
	expect(t, s.Step(3*ms), nil)
	s.Seen("job", 7, []Candidate{ownKey})
	expect(t, s.Step(4*ms), []NoticeKind{Elected})
}

// Goal: a key whose deletion is under way is not elected. Method: the steward is unfit for a moment.
func TestEntry_IsNotElectedDuringItsDeletion(t *testing.T) {
	s := entered(t, false)
	s.Seen("job", 6, []Candidate{otherKey, ownKey})
	s.SetFit(false)
	out := s.Step(3 * ms)
	expect(t, out, nil, Remove)
	s.SetFit(true)
	s.Seen("job", 7, []Candidate{ownKey})
	expect(t, s.Step(4*ms), nil)
	s.Answered(5*ms, Answer{Request: out.Requests[0]})
	expect(t, s.Step(5*ms), nil, Enter)
}

// Goal: a new campaign is not elected by an old view, which still has the key of the campaign before.
func TestEntry_IsNotElectedByAnOldView(t *testing.T) {
	s := entered(t, false)
	withdraw(t, s)
	expect(t, s.Step(4*ms), []NoticeKind{Unwatch})
	if err := s.Campaign("job", "a"); err != nil {
		t.Fatal(err)
	}
	s.Seen("job", 7, []Candidate{ownKey})
	expect(t, s.Step(5*ms), []NoticeKind{Watch}, Enter)
}

// Goal: a steward that has left a queue deletes a key that a late copy of its request creates there.
func TestEntry_DeletesAKeyThatAppearsLate(t *testing.T) {
	s, late := entered(t, true), ownKey
	withdraw(t, s)
	expect(t, s.Step(4*ms), nil)
	late.Token = 8
	s.Seen("job", 8, []Candidate{otherKey, late})
	expect(t, s.Step(5*ms), nil, Remove)
}
