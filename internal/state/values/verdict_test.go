package values

import (
	"testing"

	"veche/raft"
)

// Goal: a value is lost, and an entry stuck, only on the word of every member that may have a copy.
func TestJudge_NeedsEveryMember(t *testing.T) {
	started := func(id raft.NodeID, level raft.Level) raft.Member {
		return raft.Member{ID: id, Incarnation: 1, Level: level}
	}
	stuck := blocked{index: 7, stuck: true}
	for _, c := range []struct {
		name    string
		third   raft.Member // a learner; 1 is this member, and 2 a voter
		waiting blocked
		answers map[raft.NodeID]answer
		want    verdict
	}{
		{"all lack it", started(3, 5), blocked{}, map[raft.NodeID]answer{2: {}, 3: {}}, verdict{noCopy: true, lost: true}},
		{"one is silent", started(3, 5), stuck, map[raft.NodeID]answer{2: {stuck: 7}}, verdict{}},
		{"one cannot be asked", started(3, 4), stuck, map[raft.NodeID]answer{2: {stuck: 7}}, verdict{noCopy: true}},
		{"one has never started", raft.Member{ID: 3}, blocked{}, map[raft.NodeID]answer{2: {}}, verdict{noCopy: true, lost: true}},
		{"all are stuck", started(3, 5), stuck, map[raft.NodeID]answer{2: {stuck: 7}, 3: {stuck: 7}}, verdict{true, true, true}},
		{"one has passed the entry", started(3, 5), stuck, map[raft.NodeID]answer{2: {stuck: 7}, 3: {stuck: 9}}, verdict{noCopy: true, lost: true}},
	} {
		config := raft.Configuration{Members: []raft.Member{started(1, 5), started(2, 5), c.third}, Voters: []raft.NodeID{1, 2}, Learners: []raft.NodeID{3}}
		if got, unheard := judge(&config, 1, c.waiting, c.answers); got != c.want || got.lost != (len(unheard) == 0) {
			t.Errorf("%s: %+v, waiting for %v", c.name, got, unheard)
		}
	}
}

// Goal: an old answer permits no verdict, though its member is not awaited.
func TestJudge_NeedsRecentAnswers(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{{ID: 1}, {ID: 2, Level: raft.LevelNow}}, Voters: []raft.NodeID{1, 2}}
	got, unheard := judge(&config, 1, blocked{index: 7, stuck: true}, map[raft.NodeID]answer{2: {old: true, stuck: 7}})
	if got != (verdict{}) || len(unheard) != 0 {
		t.Errorf("%+v, waiting for %v", got, unheard)
	}
}
