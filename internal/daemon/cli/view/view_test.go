package view

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/sys/network"
)

// Goal: a member answers under any name of its machine, also one that it does not know. Method:
// look at the name in the request, which a member compares with its own ones.
func TestFetchReport_NamesNoHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		asked := make(chan string, 1)
		s := memnet.StartHTTP(t, on, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { asked <- r.Host }))
		_, err := FetchReport(network.WithDial(t.Context(), on.Dialer(0)), strings.TrimPrefix(s.URL, "http://"))
		if err == nil {
			t.Error("an empty answer is a status")
		}
		if host := <-asked; host != "localhost" {
			t.Errorf("the host is %q", host)
		}
	})
}

func TestAgreedLeader_NeedsConfirmationAndMajority(t *testing.T) {
	// One who says that it leads does not lead yet.
	leading := func(name string, term uint64, confirmed bool) Member {
		return Member{Name: name, ID: name, Role: RoleLeader, Term: term, Confirmed: confirmed, LeaderID: name}
	}
	follow := func(term uint64) Member { return Member{Role: RoleFollower, Term: term, LeaderID: "n1"} }
	for _, c := range []struct {
		name  string
		views []Member
		want  int
	}{
		{"all agree", []Member{follow(3), leading("n1", 3, true), follow(3)}, 1},
		{"one is behind", []Member{follow(2), leading("n1", 3, true), follow(3)}, 1},
		{"alone", []Member{follow(2), leading("n1", 3, true), {Err: "down"}}, -1},
		{"not confirmed", []Member{follow(3), leading("n1", 3, false), follow(3)}, -1},
	} {
		if got := AgreedLeader(c.views, 2); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestMajorityContact_IsTheSlowestThatAMajorityNeeds(t *testing.T) {
	// Of five voters two others are needed; the second newest contact counts.
	v := Member{Voters: 5, Peers: []Peer{{LastContact: 30}, {LastContact: -1}, {LastContact: 10}, {LastContact: 90}}}
	if got := v.majorityContact(); got != 30 {
		t.Errorf("got %d, want 30", got)
	}
	v = Member{Voters: 5, Peers: []Peer{{LastContact: 30}, {LastContact: -1}, {LastContact: -1}, {LastContact: -1}}}
	if got := v.majorityContact(); got >= 0 {
		t.Errorf("got %d without a majority, want never", got)
	}
	if got := (&Member{Voters: 1}).majorityContact(); got != 0 {
		t.Errorf("got %d for a cluster of one, want 0", got)
	}
}

// Goal: a failed TLS connection is not reported as silence. Method: the first of two endpoints wants TLS, and the
// second returns no report.
func TestNoReport_NamesTheFailedTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		var endpoints []string
		for _, text := range []string{"this port needs TLS", ""} {
			s := memnet.StartHTTP(t, on, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, http.StatusBadRequest) }))
			endpoints = append(endpoints, strings.TrimPrefix(s.URL, "http://"))
		}
		err := NoReport(AskAll(network.WithDial(t.Context(), on.Dialer(0)), endpoints, time.Minute))
		if want := "no secure connection to " + endpoints[0] + ": this port needs TLS"; err.Error() != want {
			t.Errorf("it says %q", err)
		}
	})
}
