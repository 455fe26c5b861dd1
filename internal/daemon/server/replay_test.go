package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/host"
	"veche/internal/dev/testenv"
)

// A member whose replay is held before an entry shows clients no past, but counts as alive, so
// that veche skip can reach it.
func TestReplay_HeldMemberShowsNoPast(t *testing.T) {
	withRig(t, func(*Config) {}, func(t *testing.T, r *rig) {
		for _, replaying := range []bool{true, false} {
			r.node.change(func(n *fakeNode) { n.status.Replaying, n.fail = replaying, &host.HeldError{Index: 9} })
			_, rangeErr := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte("a"), Serializable: true})
			w, err := pb.NewWatchClient(r.conn).Watch(r.context())
			testenv.Check(t, err)
			_ = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{}}}) // Recv has the error
			_, watchErr := w.Recv()
			for _, err := range []error{rangeErr, watchErr} {
				if replaying && !strings.Contains(fmt.Sprint(err), "veche skip 9") || !replaying && err != nil {
					t.Errorf("replaying is %v: %v", replaying, err)
				}
			}
			if res, text := r.ask("GET", r.clientURL("/livez"), ""); res.StatusCode != http.StatusOK {
				t.Errorf("/livez: %s", text)
			}
		}
	})
}
