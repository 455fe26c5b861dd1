package etcd

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Goal: locks and elections in JSON answer as etcd's do, errors and revisions included.
// Method: the same requests in the same order to the members of a cluster of each, in turn;
// only ids and terms are masked.
func TestLock_AnswersAsEtcd(t *testing.T) {
	t.Parallel()
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	leader := func(rev, lease int) string {
		return fmt.Sprintf(`"leader":{"name":"%s","key":"%s","rev":"%d","lease":"%d"}`, b64("e"), b64("e/4e"), rev, lease)
	}
	name := func(s string) string { return `{"name":"` + b64(s) + `"` }
	script := [][2]string{
		{"lease/grant", `{"ID":"78","TTL":"100"}`},
		{"lease/grant", `{"ID":"-5","TTL":"100"}`},
		{"lock/lock", name("l") + `,"lease":"78"}`}, // revision 2
		{"lock/lock", name("l") + `,"lease":"78"}`},
		{"lock/lock", name("m") + `,"lease":"-5"}`},
		{"lock/lock", name("l") + `,"lease":"77"}`},
		{"lock/lock", `{"lease":"78"}`},
		{"kv/range", `{"key":"` + b64("l") + `","range_end":"` + b64("n") + `"}`},
		{"lock/unlock", `{"key":"` + b64("l/4e") + `"}`},
		{"lock/unlock", `{"key":"` + b64("l/4e") + `"}`},
		{"lock/unlock", `{}`},
		{"election/leader", name("e") + `}`},
		{"election/campaign", name("e") + `,"lease":"78","value":"` + b64("1") + `"}`}, // revision 6
		{"election/campaign", name("e") + `,"lease":"78","value":"` + b64("1") + `"}`},
		{"election/campaign", name("e") + `,"lease":"78","value":"` + b64("2") + `"}`},
		{"election/campaign", name("e") + `,"lease":"79"}`},
		{"election/leader", name("e") + `}`},
		{"election/proclaim", `{` + leader(6, 78) + `,"value":"` + b64("3") + `"}`},
		{"election/proclaim", `{` + leader(5, 78) + `,"value":"` + b64("4") + `"}`},
		{"election/proclaim", `{` + leader(6, 79) + `,"value":"` + b64("4") + `"}`},
		{"election/proclaim", `{"leader":{}}`},
		{"election/proclaim", `{}`},
		{"election/leader", name("e") + `}`},
		{"election/resign", `{` + leader(5, 78) + `}`},
		{"election/resign", `{` + leader(6, 78) + `}`},
		{"election/resign", `{` + leader(6, 78) + `}`},
		{"election/resign", `{}`},
		{"election/leader", name("e") + `}`},
		{"lease/revoke", `{"ID":"-5"}`},
		{"election/campaign", `{`},
	}
	masked := regexp.MustCompile(`"(cluster_id|member_id|raft_term)":"\d+"`)
	twice := regexp.MustCompile(`"error":"(\\.|[^"\\])*",`) // the text of an error, which only Veche has also here
	answers := map[string][]string{}
	for _, kind := range []string{"veche", "etcd"} {
		c := start(t, kind)
		for i, q := range script {
			res, err := http.Post("http://"+c.endpoints[i%members]+"/v3/"+q[0], "application/json", strings.NewReader(q[1]))
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err != nil {
				t.Fatal(err)
			}
			text := strings.NewReplacer(`": `, `":`, `, "`, `,"`, `}, {`, `},{`).Replace(strings.TrimSpace(string(body)))
			text = twice.ReplaceAllString(text, "")
			answers[kind] = append(answers[kind], fmt.Sprint(res.StatusCode, " ", masked.ReplaceAllString(text, `"$1":…`)))
		}
	}
	for i, q := range script {
		if v, e := answers["veche"][i], answers["etcd"][i]; v != e {
			t.Errorf("%s %s\nVeche: %s\netcd:  %s", q[0], q[1], v, e)
		}
	}
}

// Goal: a lock has one holder at a time, each with a greater revision, and the key exists as
// long as it is held; every client gets its turns although the leader dies, and nothing is
// left in the queue. Method: generated clients at all members. A third of them waits; a third
// gives up all the time and asks the next member with the same lease; a third has no lease.
// Each writes only if its key exists.
func TestLock_OutlivesTheLeader(t *testing.T) {
	const clients, turns = 3 * members, 40
	c := start(t, "veche")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	victim := c.Leader()
	conns := []*grpc.ClientConn{c.dial(victim)}
	for _, m := range c.Others(victim) {
		conns = append(conns, c.dial(m))
	}
	kill := victim.Process().Kill // which any goroutine may call
	var mu sync.Mutex             // guards: holder, last, taken, gaveUp
	holder, last, taken, gaveUp := -1, int64(0), 0, 0
	killed := make(chan struct{})
	begin := func(client int, revision int64) {
		mu.Lock()
		defer mu.Unlock()
		if holder >= 0 || revision <= last {
			t.Errorf("client %d has the lock at revision %d, client %d at %d", client, revision, holder, last)
		}
		holder, last = client, revision
		if taken++; taken == clients*turns/2 {
			go func() { defer close(killed); kill() }()
		}
	}
	run := func(client int) error {
		at, lease, patience := client, int64(client+1), 2*time.Minute
		// ask repeats a request at the next member while its server is gone, or if it takes too long.
		ask := func(patience time.Duration, do func(context.Context, grpc.ClientConnInterface) error) error {
			for {
				brief, cancel := context.WithTimeout(ctx, patience)
				err := do(brief, conns[at%members])
				cancel()
				if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded || ctx.Err() != nil {
					return err
				}
				at++
				patience += patience / 8 // so that a slow machine answers in the end
				mu.Lock()
				gaveUp++
				mu.Unlock()
			}
		}
		switch client / members {
		case 1:
			patience = 20 * time.Millisecond
		case 2: // at a member that stays: else its key keeps the others out until its lease ends
			at, lease = 1+client%2, 0
		}
		if lease != 0 {
			if err := ask(time.Minute, func(ctx context.Context, conn grpc.ClientConnInterface) error {
				_, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 300})
				return err
			}); err != nil {
				return err
			}
		}
		for range turns {
			var res *v3lockpb.LockResponse
			if err := ask(patience, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
				res, err = v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: lease})
				return err
			}); err != nil {
				return err
			}
			begin(client, res.Header.Revision)
			if err := ask(time.Minute, func(ctx context.Context, conn grpc.ClientConnInterface) error {
				exists := &pb.Compare{Key: res.Key, Target: pb.Compare_CREATE, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_CreateRevision{}}
				put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("protected")}}}
				txn, err := pb.NewKVClient(conn).Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{exists}, Success: []*pb.RequestOp{put}})
				if err == nil && !txn.Succeeded {
					t.Errorf("client %d has lost the lock of revision %d", client, res.Header.Revision)
				}
				return err
			}); err != nil {
				return err
			}
			mu.Lock()
			holder = -1
			mu.Unlock()
			if err := ask(time.Minute, func(ctx context.Context, conn grpc.ClientConnInterface) error {
				_, err := v3lockpb.NewLockClient(conn).Unlock(ctx, &v3lockpb.UnlockRequest{Key: res.Key})
				return err
			}); err != nil {
				return err
			}
		}
		return nil
	}
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			if err := run(client); err != nil {
				t.Errorf("client %d: %v", client, err)
			}
		})
	}
	all.Wait()
	if t.Failed() {
		return
	}
	<-killed
	t.Logf("%d turns of %d clients, who gave up %d times", taken, clients, gaveUp)
	for { // what was given up is removed in the background
		res, err := pb.NewKVClient(conns[1]).Range(ctx, &pb.RangeRequest{Key: []byte("lock/"), RangeEnd: []byte("lock0")})
		if err != nil {
			t.Fatalf("%d keys are left: %v", len(res.GetKvs()), err)
		}
		if len(res.Kvs) == 0 {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Goal: leaders follow each other while servers die, and an observer learns each. Method:
// clients campaign at every member; the leader of the election resigns when it is observed,
// and in the middle the cluster's leader is killed.
func TestElection_OutlivesTheLeader(t *testing.T) {
	t.Parallel()
	c := start(t, "veche")
	victim := c.Leader()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stay := c.Others(victim)
	watcher := stay[0].Conn()
	stream, err := v3electionpb.NewElectionClient(watcher).Observe(ctx, &v3electionpb.LeaderRequest{Name: []byte("e")})
	if err != nil {
		t.Fatal(err)
	}
	const candidates = 12
	won := make(chan *v3electionpb.LeaderKey, candidates)
	for i := range candidates {
		client := v3electionpb.NewElectionClient(stay[i%2].Conn())
		go func() {
			res, err := client.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("e"), Value: fmt.Append(nil, i)})
			if err != nil {
				t.Errorf("candidate %d: %v", i, err)
			}
			won <- res.GetLeader()
		}()
	}
	last := int64(0)
	for i := range candidates {
		leader := <-won
		seen, err := stream.Recv()
		if err != nil || leader == nil || string(seen.Kv.Key) != string(leader.Key) || leader.Rev <= last {
			t.Fatalf("%v leads, and the observer sees %v, %v", leader, seen, err)
		}
		last = leader.Rev
		if i == candidates/2 {
			victim.Kill()
		}
		for {
			_, err := v3electionpb.NewElectionClient(watcher).Resign(ctx, &v3electionpb.ResignRequest{Leader: leader})
			if err == nil {
				break
			}
			if status.Code(err) != codes.Unavailable {
				t.Fatal(err)
			}
		}
	}
}
