package rejoin

import (
	"testing"

	"veche/raft"
)

// Goal: a voter takes a seat only if a voter of its name is silent, and never while its directory is the current one.
func TestNext_TakesOnlyASilentSeat(t *testing.T) {
	old := Member{ID: 1, Name: "a", Started: true, Here: true, Silence: 2000}
	with := func(m Member, change func(*Member)) Member { change(&m); return m }
	heard := func(silence Millis) Member { return with(old, func(m *Member) { m.Silence = silence }) }
	learner := Member{ID: 2, Name: "a", Learner: true, Here: true, Silence: Never}
	stray := with(learner, func(m *Member) { m.Started, m.Silence = true, 2000 })
	for name, c := range map[string]struct {
		voter   Voter
		members []Member
		want    Action
	}{
		"the current directory":     {Voter{ID: 1, Cluster: "x"}, []Member{old}, Stay},
		"a founding is just ending": {Voter{ID: 1, Pledged: true}, []Member{old}, Stay},
		"a first start that is late": {
			Voter{ID: 1}, []Member{with(old, func(m *Member) { m.Started = false })}, Stay,
		},
		"an empty directory":      {Voter{ID: 1}, []Member{old}, Add},
		"a replaced one":          {Voter{ID: 9, Cluster: "x"}, []Member{old}, Add},
		"one of another cluster":  {Voter{ID: 1, Cluster: "y"}, []Member{old}, Add},
		"a refused one":           {Voter{ID: 1, Cluster: "x", Refused: true}, []Member{old}, Add},
		"less than a TTL":         {Voter{}, []Member{heard(1999)}, Wait},
		"a new leader":            {Voter{}, []Member{heard(Never)}, Wait},
		"it has the port":         {Voter{Local: true}, []Member{heard(300)}, Add},
		"but the old one answers": {Voter{Local: true}, []Member{heard(299)}, Wait},
		"it has another port": {Voter{Local: true},
			[]Member{with(heard(300), func(m *Member) { m.Here = false })}, Wait},
		"a new name":               {Voter{}, []Member{{ID: 1, Name: "b", Started: true}}, Add},
		"at a voter's address":     {Voter{}, []Member{with(heard(0), func(m *Member) { m.Name = "b" })}, Wait},
		"only a learner has it":    {Voter{}, []Member{learner}, Adopt},
		"a learner was added":      {Voter{}, []Member{old, learner}, Adopt},
		"that has lost its disk":   {Voter{}, []Member{old, stray}, Clear},
		"that is another's, alive": {Voter{}, []Member{old, with(stray, func(m *Member) { m.Silence = 0 })}, Wait},
	} {
		c.voter.Name, c.voter.TTL = "a", 2000
		if got := c.voter.Next(1, &Report{Cluster: "x", Term: 1, Election: 300, Members: c.members}); got.Action != c.want {
			t.Errorf("%s: the step is %+v, want the action %d", name, got, c.want)
		}
	}
}

// Goal: the silence before a leader's term does not count, and a twin that keeps answering ends the wait.
func TestNext_CountsTime(t *testing.T) {
	v := Voter{Name: "a", TTL: 2000}
	r := &Report{Members: []Member{{ID: 1, Name: "a", Started: true}}}
	for _, c := range []struct {
		now, silence Millis
		term         int
		want         Action
	}{
		{1, Never, 1, Wait}, {2000, Never, 2, Wait}, {3999, Never, 2, Wait}, {4000, Never, 2, Add},
		{5000, 10, 2, Wait}, {9000, 10, 2, Wait}, {9001, 10, 2, Taken},
		{9002, 10, 3, Wait}, {13002, 10, 3, Wait}, {13003, 10, 3, Taken},
	} {
		r.Term, r.Members[0].Silence = raft.Term(c.term), c.silence
		if got := v.Next(c.now, r); got.Action != c.want {
			t.Errorf("%+v: the step is %+v", c, got)
		}
	}
}

// Goal: a voter that stops waits only if the others need it to take an absent one in, and not for long.
func TestWaits_OnlyWhileThatHelps(t *testing.T) {
	here, back := Other{Present: true}, Other{Returning: true, Silence: 60_000}
	stopped, lost := Other{Silence: 100}, Other{Silence: justBefore + 1}
	for name, c := range map[string]struct {
		others []Other
		want   Millis
	}{
		"all are there":          {[]Other{here, here}, 0},
		"one returns":            {[]Other{here, back}, ReturnMax},
		"one has just stopped":   {[]Other{here, stopped}, restartMax},
		"one loads its log":      {[]Other{here, {Mute: true}}, justBefore},
		"one is lost":            {[]Other{here, lost}, 0},
		"there is no majority":   {[]Other{back, stopped}, 0},
		"three of five are left": {[]Other{here, here, here, back}, 0},
		"two of five are left":   {[]Other{here, here, lost, back}, ReturnMax},
	} {
		var l Leaver
		waited := Millis(0)
		for l.Waits(waited, c.others) && waited <= 2*ReturnMax {
			waited += 100
		}
		if waited != c.want {
			t.Errorf("%s: it waits for %d ms, want %d", name, waited, c.want)
		}
	}
}
