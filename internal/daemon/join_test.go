package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/server"
	"veche/internal/dev/memnet"
	"veche/internal/sys/network"
)

// Goal: a server that takes the place of a lost one is not sent away because a member lags
// behind. Method: two members, of which the first does not know yet that it was added.
func TestJoin_AsksWhoKnowsMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		members := []server.MemberReport{{ID: 5, Name: "n5", Peer: "10.0.0.5:2380", Started: true}, {ID: 6, Name: "n5", Peer: "10.0.0.5:2380", Learner: true}}
		report := func(commit uint64, known int) string {
			mux := http.NewServeMux()
			mux.HandleFunc("GET /veche/v1/status", func(w http.ResponseWriter, _ *http.Request) {
				_ = json.NewEncoder(w).Encode(&server.StatusReport{Name: "n1", ID: 1, Cluster: "aaaaaaaa11", Commit: commit, Members: members[:known]})
			})
			return memnet.StartHTTP(t, on, mux).Listener.Addr().String()
		}
		c := NewSetup(&config.Config{Name: "n5", AdvertisePeer: "10.0.0.5:2380", Seeds: []string{report(8, 1), report(9, 2)}})
		_, err := c.tryJoin(network.WithDial(t.Context(), on.Dialer(0)), slog.New(slog.DiscardHandler))
		if _, final := errors.AsType[*cli.Error](err); final || err == nil { // the second one only tells how it stands
			t.Fatalf("it gives up: %v", err)
		}
	})
}

// Goal: the command that is printed to be copied works in a cluster with TLS. Method: join with
// the data directory of a member lost.
func TestJoin_CommandToCopyHasKeys(t *testing.T) {
	lost := NewSetup(&config.Config{Name: "n1", AdvertisePeer: "10.0.0.1:2380", Join: "10.0.0.2:2379", TLS: "n1"})
	_, _, err := lost.joinRequest(&server.StatusReport{Members: []server.MemberReport{{Name: "n1", Peer: lost.AdvertisePeer, Started: true}}})
	if err == nil || !strings.Contains(err.Error(), "veche member replace n1 --detach --endpoints 10.0.0.2:2379 --tls=n1") {
		t.Error(err)
	}
}

// Goal: a server that was added retries while the peer port is silent, and stops if that port refuses it too.
func TestJoin_SilentPeerPortIsNoRefusal(t *testing.T) {
	refusal := rpctypes.ErrGRPCUserNotFound
	for failed, final := range map[error]bool{
		context.DeadlineExceeded:                             false,
		rpctypes.ErrGRPCTimeout:                              false,
		status.Error(codes.DeadlineExceeded, "late"):         false,
		status.Error(codes.PermissionDenied, "not a member"): true,
		status.Error(codes.Unimplemented, "an old release"):  true,
	} {
		if err := failureAtBothPorts(refusal, failed, "n1:2380"); deniesRights(err) != final || !strings.Contains(err.Error(), "user name not found") {
			t.Errorf("after %v: %v", failed, err)
		}
	}
}
