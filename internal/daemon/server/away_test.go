package server

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/internal/consensus/progress"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// away returns a change after which the member sends its clients to the others.
func away(cause progress.Cause) func(*fakeNode) {
	return func(n *fakeNode) {
		own := progress.Finding{Member: testMember, Cause: cause, Waited: 3 * raft.Second}
		n.status.Verdict = progress.Verdict{Own: own, Findings: []progress.Finding{own}, Relieved: true, Away: true}
	}
}

func errorOf[T any](_ T, err error) error { return err }

// endOf returns the error with which a stream ends.
func endOf[T any](stream interface{ Recv() (T, error) }, err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

// everyKind returns a request of each kind that can wait at a member.
func everyKind(ctx context.Context, r *rig) map[string]func() error {
	key := []byte("k")
	return map[string]func() error{
		"put":       func() error { return errorOf(r.kv.Put(ctx, &pb.PutRequest{Key: key})) },
		"get":       func() error { return errorOf(r.kv.Range(ctx, &pb.RangeRequest{Key: key})) },
		"local get": func() error { return errorOf(r.kv.Range(ctx, &pb.RangeRequest{Key: key, Serializable: true})) },
		"lock": func() error {
			return errorOf(v3lockpb.NewLockClient(r.conn).Lock(ctx, &v3lockpb.LockRequest{Name: key}))
		},
		"observer": func() error {
			return endOf(v3electionpb.NewElectionClient(r.conn).Observe(ctx, &v3electionpb.LeaderRequest{Name: key}))
		},
		"watch": func() error {
			stream, err := pb.NewWatchClient(r.conn).Watch(ctx)
			if err == nil { // Recv reports a failure
				_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}})
			}
			return endOf(stream, err)
		},
		"renewal": func() error {
			stream, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(ctx)
			if err == nil { // as above
				_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: 1})
			}
			return endOf(stream, err)
		},
	}
}

func asGoClient(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataClientAPIVersionKey, "3.7")
}

const hungMachine = "this member is stuck: its state machine has made no progress for 3 s"

// Goal: what waits for a hung state machine ends with the verdict if it requires a leader, and etcd's Go client does
// not take a write as not executed.
func TestAway_EndsWhatIsPending(t *testing.T) {
	for kind := range everyKind(t.Context(), nil) {
		withRig(t, nil, func(t *testing.T, r *rig) {
			r.put("k", "v")
			r.node.stuck.Lock()
			defer r.node.stuck.Unlock()
			began := time.Now()
			time.AfterFunc(time.Second, func() { r.node.change(away(progress.Machine)) })
			err := everyKind(withLeader(asGoClient(r.context())), r)[kind]()
			if took := time.Since(began); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), hungMachine) ||
				kind == "put" && !strings.Contains(err.Error(), "unknown") || took > 1200*time.Millisecond {
				t.Errorf("%s ends after %v with %v", kind, took, err)
			}
		})
	}
}

// Goal: of what requires no leader, the verdict ends only what a client repeats by itself. A write has a bound.
func TestAway_KeepsWhatNoClientRepeats(t *testing.T) {
	const deadline = 20
	for kind, seconds := range map[string]time.Duration{
		"get": 1, "local get": 1, "renewal": 1, "put": 8, "lock": deadline, "observer": deadline, "watch": deadline,
	} {
		withRig(t, nil, func(t *testing.T, r *rig) {
			r.put("k", "v")
			r.node.stuck.Lock()
			defer r.node.stuck.Unlock()
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), deadline*time.Second)
			defer cancel()
			time.AfterFunc(time.Second, func() { r.node.change(away(progress.Machine)) })
			err := everyKind(asGoClient(ctx), r)[kind]()
			if took := time.Since(began); took.Round(time.Second) != seconds*time.Second {
				t.Errorf("%s ends after %v with %v", kind, took, err)
			}
		})
	}
}

// Goal: a member refuses new requests, and tells of itself, without its state machine.
func TestAway_RefusesAllButQuestionsAboutItself(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		revision, ctx := r.put("k", "v"), r.context()
		r.node.stuck.Lock()
		r.node.change(away(progress.Machine))
		<-time.After(time.Second)
		kinds, maintenance := everyKind(ctx, r), pb.NewMaintenanceClient(r.conn)
		kinds["login"] = func() error { return errorOf(pb.NewAuthClient(r.conn).Authenticate(ctx, &pb.AuthenticateRequest{})) }
		kinds["backup"] = func() error { return endOf(maintenance.Snapshot(ctx, &pb.SnapshotRequest{})) }
		for kind, ask := range kinds {
			if err := ask(); status.Code(err) != codes.Unavailable || rpctypes.ErrorDesc(err) != "veche: "+hungMachine+"; ask another member" {
				t.Errorf("%s: %v", kind, err)
			}
		}
		st, err1 := maintenance.Status(ctx, &pb.StatusRequest{})
		health, err2 := healthpb.NewHealthClient(r.conn).Check(ctx, &healthpb.HealthCheckRequest{})
		_, err3 := maintenance.Alarm(ctx, &pb.AlarmRequest{})
		r.node.stuck.Unlock()
		testenv.Check(t, errors.Join(err1, err2, err3))
		if st.Header.Revision != revision || strings.Join(st.Errors, "") != "veche: "+hungMachine || health.Status != healthpb.HealthCheckResponse_NOT_SERVING {
			t.Errorf("the status is %v, and the health %v", st, health)
		}
		r.node.change(away(progress.Deleted))
		if err := kinds["backup"](); err.Error() != "EOF" {
			t.Errorf("the backup of a deleted directory ends with %v", err)
		}
		r.node.change(func(n *fakeNode) { n.status.Verdict = progress.Verdict{} })
		r.put("k", "again")
	})
}

// Goal: a leader that is away ends client leases until it has given way, and lets an operator move its leadership.
func TestAway_LeaderDoesItsDuties(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		testenv.Check(t, errorOf(pb.NewLeaseClient(r.conn).LeaseGrant(r.context(), &pb.LeaseGrantRequest{TTL: 2})))
		r.node.change(away(progress.Disk))
		<-time.After(4 * time.Second)
		if n := r.s.service.Stats().Expired; n != 1 {
			t.Errorf("%d leases have expired", n)
		}
		testenv.Check(t, errorOf(pb.NewMaintenanceClient(r.conn).MoveLeader(r.context(), &pb.MoveLeaderRequest{TargetID: 0xa2})))
	})
}

// Goal: what outlasts a stall ends at a member that has paused, but only once the others have gone on for 4 s.
func TestAway_LastingPauseEndsAll(t *testing.T) {
	const deadline, second, third = 20, 0xa2, 0xa3
	pause := func(leader raft.NodeID, own, ofThird raft.Room) func(*fakeNode) {
		return func(n *fakeNode) {
			n.status.NoRoom, n.status.Leader = true, leader
			n.status.Rooms = map[raft.NodeID]raft.Room{testMember: own, third: ofThird}
			n.status.Config = raft.Configuration{Voters: []raft.NodeID{testMember, second, third}}
		}
	}
	var sound raft.Room
	full, silent := raft.Room{Paused: 9}, raft.Room{Silent: true}
	alone, both := pause(second, full, sound), pause(second, full, full)
	resume := func(n *fakeNode) { n.status.NoRoom, n.status.Verdict = false, progress.Verdict{} }
	type changes map[time.Duration]func(*fakeNode) // by the second at which they happen
	for name, x := range map[string]struct {
		changes
		seconds time.Duration
	}{
		"pause":               {changes{1: alone}, 5},
		"after a stall":       {changes{1: away(progress.Link), 2: resume, 3: alone}, 7},
		"with a new leader":   {changes{1: alone, 3: pause(0, full, sound), 4: pause(third, full, sound)}, 6},
		"damaged and needed":  {changes{1: pause(second, raft.Room{Paused: 9, Damaged: true}, silent)}, 5},
		"brief":               {changes{1: alone, 4: resume, 5: alone, 8: resume}, deadline},
		"brief, ends a stall": {changes{1: away(progress.Link), 7: alone, 9: resume}, deadline},
		"no leader":           {changes{1: pause(0, full, sound)}, deadline},
		"still the leader":    {changes{1: pause(testMember, full, sound)}, deadline},
		"two are full":        {changes{1: both}, deadline},
		"one is silent":       {changes{1: pause(second, full, silent)}, deadline},
		"freed in turn":       {changes{1: both, 10: alone, 12: resume}, deadline},
	} {
		for _, kind := range []string{"lock", "observer", "watch"} {
			withRig(t, nil, func(t *testing.T, r *rig) {
				r.put("k", "v")
				r.node.stuck.Lock()
				defer r.node.stuck.Unlock()
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), deadline*time.Second)
				defer cancel()
				for at, change := range x.changes {
					time.AfterFunc(at*time.Second, func() { r.node.change(change) })
				}
				err := everyKind(asGoClient(ctx), r)[kind]()
				if took := time.Since(began); took.Round(time.Second) != x.seconds*time.Second {
					t.Errorf("%s: %s ends after %v with %v", name, kind, took, err)
				}
			})
		}
	}
}
