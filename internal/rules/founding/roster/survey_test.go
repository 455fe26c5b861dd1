package roster

import (
	"strings"
	"testing"

	"veche/raft"
)

// silence returns the Survey of a, in which the only voter b and the spare c have not answered.
func silence() *Survey {
	s := &Survey{Roster: Roster{Epoch: b.ID, Voters: []Voter{b}}, Self: a.Instance, Answers: []Answer{{Voter: a}}}
	for _, v := range []Voter{a, b, c} {
		s.Pods = append(s.Pods, Pod{InstanceID: v.Instance, Addr: v.Addr, Machine: "m", Template: "t", Marked: true})
	}
	return s
}

// Goal: each kind of evidence counts for what it shows, and an Obstacle names the pods to look at.
func TestObstacle_NamesItsPods(t *testing.T) {
	type facts []func(*Survey)
	says := func(x Answer) func(*Survey) { return func(s *Survey) { s.Answers = append(s.Answers, x) } }
	blank := func(s *Survey) { s.Roster = Roster{} }
	ended := func(s *Survey) { s.Pods[1].Ended = true }
	rolled := func(s *Survey) { s.Pods[2].Template = "other" }
	restarted := says(Answer{Voter: Voter{99, "[fd00::2]:1", b.Instance}})
	for name, row := range map[string]struct {
		facts facts
		cause Cause
		pods  string
	}{
		"silent":                    {nil, Majority, "b"},
		"being deleted":             {facts{func(s *Survey) { s.Pods[1].Leaving = true }}, Majority, "b"},
		"ended":                     {facts{ended}, None, ""},
		"ended, but answers":        {facts{ended, says(Answer{Voter: b})}, Majority, "b"},
		"its name is used again":    {facts{func(s *Survey) { s.Pods[1].UID = "new" }}, None, ""},
		"restarted at a new IP":     {facts{restarted}, None, ""},
		"another port of its pod":   {facts{says(Answer{Voter: Voter{99, "b:2", b.Instance}})}, Majority, "b"},
		"another pod at its IP":     {facts{says(Answer{Voter: Voter{99, b.Addr, c.Instance}})}, Majority, "b"},
		"its pod is unknown":        {facts{func(s *Survey) { s.Roster.Voters[0].Instance = InstanceID{} }}, Majority, ""},
		"closed":                    {facts{func(s *Survey) { s.Roster.Closed = true }}, None, ""},
		"in both sets":              {facts{func(s *Survey) { s.Roster.Next = []Voter{b, c} }}, Majority, "b c"},
		"half of the voters":        {facts{ended, func(s *Survey) { s.Roster.Voters = []Voter{b, c} }}, None, ""},
		"a live cluster":            {facts{ended, says(Answer{Voter: c, Live: true})}, Live, "c"},
		"a learner is left":         {facts{ended, says(Answer{Voter: c, Seated: true})}, None, ""},
		"other settings":            {facts{ended, func(s *Survey) { s.Foreign = []string{b.Addr, c.Addr} }}, Foreign, "c"},
		"another template":          {facts{ended, rolled}, Silent, "c"},
		"that beside a voter's pod": {facts{restarted, rolled}, None, ""},
		"no templates":              {facts{ended, func(s *Survey) { s.Pods[0].Template, s.Pods[2].Template = "", "" }}, Silent, "c"},
		"blank":                     {facts{blank}, Silent, "b c"},
		"blank, with a seat":        {facts{blank, ended, says(Answer{Voter: c, Seated: true})}, Seated, "c"},
		"blank, without stewards":   {facts{blank, func(s *Survey) { s.Pods[1].Marked, s.Pods[2].Machine = false, "" }}, None, ""},
	} {
		s := silence()
		for _, fact := range row.facts {
			fact(s)
		}
		_, founds := s.Found(a, 1, 0, 0)
		if o := s.Obstacle(); o.Cause != row.cause || strings.Join(o.Pods, " ") != row.pods || founds != (row.cause == None) {
			t.Errorf("%s: %+v, and Found reports %v", name, o, founds)
		}
	}
}

// Goal: a pledge that is only considered is no evidence.
func TestWithout_LeavesTheSurvey(t *testing.T) {
	s := silence()
	s.Answers = append(s.Answers, Answer{Voter: b, Seated: true})
	with, other := s.Without([]raft.NodeID{b.ID}).Obstacle(), s.Without([]raft.NodeID{a.ID}).Obstacle()
	if with.Cause != None || other.Cause != Majority || s.Obstacle().Cause != Majority {
		t.Errorf("with the voter's pledge %+v, with another %+v, with none %+v", with, other, s.Obstacle())
	}
	s.Roster, s.Pods = Roster{}, s.Pods[:2]
	if with := s.Without([]raft.NodeID{b.ID}).Obstacle(); with.Cause != None || s.Obstacle().Cause != Seated {
		t.Errorf("on a blank Roster, with the member's pledge %+v, with none %+v", with, s.Obstacle())
	}
}

// Goal: a founder waits no longer than it must, and begins above all that it knows of.
func TestFound_WaitsAndBeginsAbove(t *testing.T) {
	for name, row := range map[string]struct {
		read           Roster
		own            Answer
		revision, date int64
		wait           Seconds
		floor          int64
	}{
		"first start":          {own: Answer{Fresh: true}, date: 50, floor: 50},
		"after other settings": {own: Answer{Fresh: true, Wary: true}, date: day, wait: TTLMax, floor: day},
		"after a reset":        {revision: 70, date: 50, wait: 2, floor: 71 + revisionMargin},
		"after a kill": {
			read: Roster{Epoch: 9, TTL: 3, Revision: 80}, revision: 70, wait: 3, floor: 81 + revisionMargin,
		},
		"killed in a wait": {read: Roster{Epoch: 9, TTL: 3, Wait: 4}, date: day, wait: 4, floor: day},
		"closed":           {read: Roster{Epoch: 9, Closed: true, Revision: 80}, floor: 81},
	} {
		s := Survey{Roster: row.read, Answers: []Answer{row.own}}
		if r, ok := s.Found(a, 2, row.revision, row.date); !ok || r.Wait != row.wait || r.Floor != row.floor || r.TTL != 2 {
			t.Errorf("%s: %+v, %v", name, r, ok)
		}
	}
}
