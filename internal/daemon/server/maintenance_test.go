package server

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: HashKV tells whether two members have the same keys at a revision. Method: more
// keys than are read at a time; the hash must stay when they are overwritten, deleted and
// compacted later, and differ for another value.
func TestHashKV_IsThatOfARevision(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		hash := func(rev int64) *pb.HashKVResponse {
			t.Helper()
			res, err := pb.NewMaintenanceClient(r.conn).HashKV(r.context(), &pb.HashKVRequest{Revision: rev})
			testenv.Check(t, err)
			return res
		}
		if h := hash(0); h.CompactRevision != -1 || h.HashRevision != 1 {
			t.Errorf("of an empty store: %v", h)
		}
		for i := range 8 {
			r.put(fmt.Sprint("k", i), strings.Repeat("x", 1<<20))
		}
		before := hash(0)
		r.put("k3", "new")
		r.delete("k5", "")
		if h := hash(before.HashRevision); h.Hash != before.Hash || h.Header.Revision != 11 || h.HashRevision != 9 {
			t.Errorf("%v after two writes, want %v", h, before)
		}
		if _, err := r.kv.Compact(r.context(), &pb.CompactionRequest{Revision: 9}); err != nil {
			t.Fatal(err)
		}
		if h := hash(9); h.Hash != before.Hash || h.CompactRevision != 9 {
			t.Errorf("%v after a compaction, want %v", h, before)
		}
		if hash(10).Hash == before.Hash {
			t.Error("another value has the same hash")
		}
		for rev, want := range map[int64]error{8: rpctypes.ErrGRPCCompacted, 12: rpctypes.ErrGRPCFutureRev} {
			if _, err := pb.NewMaintenanceClient(r.conn).HashKV(r.context(), &pb.HashKVRequest{Revision: rev}); err == nil || err.Error() != want.Error() {
				t.Errorf("at %d: %v, want %v", rev, err, want)
			}
		}
	})
}

// Goal: a member whose data differ is an alarm, which ends only with its cause. Method: a
// status that names one; list, filter and end the alarms as etcd's clients do.
func TestAlarm_TellsOfDifferentData(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		m := pb.NewMaintenanceClient(r.conn)
		ask := func(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType) int {
			t.Helper()
			res, err := m.Alarm(r.context(), &pb.AlarmRequest{Action: action, Alarm: kind})
			testenv.Check(t, err)
			for _, a := range res.Alarms {
				if a.MemberID != 0xa2 || a.Alarm != pb.AlarmType_CORRUPT {
					t.Errorf("the alarm is %v", a)
				}
			}
			return len(res.Alarms)
		}
		if n := ask(pb.AlarmRequest_GET, pb.AlarmType_NONE); n != 0 {
			t.Errorf("%d alarms of a healthy cluster", n)
		}
		r.node.change(func(n *fakeNode) { n.status.Differences = []raft.Difference{{Member: 0xa2, Index: 42}} })
		for kind, want := range map[pb.AlarmType]int{pb.AlarmType_NONE: 1, pb.AlarmType_CORRUPT: 1, pb.AlarmType_NOSPACE: 0} {
			if n := ask(pb.AlarmRequest_GET, kind); n != want {
				t.Errorf("%d alarms of type %v, want %d", n, kind, want)
			}
		}
		if n := ask(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT); n != 0 {
			t.Errorf("%d alarms ended by hand", n)
		}
		st, err := m.Status(r.context(), &pb.StatusRequest{})
		if err != nil || len(st.Errors) != 1 || st.Errors[0] != "memberID:162 alarm:CORRUPT" {
			t.Errorf("the errors of the status are %q, %v", st.GetErrors(), err)
		}
		if _, err := m.Defragment(r.context(), &pb.DefragmentRequest{}); err != nil || !strings.Contains(r.log.String(), "never needed") {
			t.Errorf("defragment: %v; the log does not say that it is never needed", err)
		}
	})
}
