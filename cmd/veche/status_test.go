package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// fakePort serves HTTP on a further machine, and returns the address.
func fakePort(c *testbed.Cluster, handler http.HandlerFunc) string {
	m := c.Add("fake")
	l, err := m.Sockets().Listen(m.ClientAddr())
	testenv.Check(c, err)
	go func() { _ = http.Serve(l, handler) }() // until the listener is closed
	c.Cleanup(func() { l.Close() })
	return m.ClientAddr()
}

// fakeMember answers as a member's client port does.
func fakeMember(c *testbed.Cluster, r *server.StatusReport) string {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /veche/v1/status", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(r)
	})
	return fakePort(c, mux.ServeHTTP)
}

// deadEndpoint is an address where nobody listens.
func deadEndpoint(c *testbed.Cluster) string { return c.Add("dead").ClientAddr() }

// threeMembers are a healthy cluster of three, led by the first, and the
// addresses where they answer. change may spoil them before they do.
func threeMembers(c *testbed.Cluster, change func([]*server.StatusReport)) []string {
	c.Helper()
	reports := make([]*server.StatusReport, 3)
	for i := range reports {
		reports[i] = &server.StatusReport{Name: "n" + string(rune('1'+i)), ID: server.ID(0xa1 + i), Role: view.RoleFollower, Term: 4,
			Leader: server.Named{ID: 0xa1, Name: "n1"}, Commit: 100, Applied: 100, LastContactMS: 12}
	}
	reports[0].Role, reports[0].Confirmed = view.RoleLeader, true
	reports[0].Peers = []server.PeerReport{{ID: 0xa2, Name: "n2", LastContactMS: 7}, {ID: 0xa3, Name: "n3", LastContactMS: 30}}
	change(reports)
	var endpoints []string
	var members []server.MemberReport
	for _, r := range reports {
		addr := deadEndpoint(c)
		if r.Role != "" {
			addr = fakeMember(c, r)
		}
		endpoints = append(endpoints, addr)
		members = append(members, server.MemberReport{ID: r.ID, Name: r.Name, Client: addr})
	}
	for _, r := range reports {
		r.Members = members
	}
	return endpoints
}

func TestStatus_ExitCodesTellHowTheClusterIs(t *testing.T) {
	// Each state of a cluster, played by fake members, gives its own exit code
	// and sentence; only one endpoint is named, the others are discovered.
	for _, x := range []struct {
		name   string
		change func([]*server.StatusReport)
		code   int
		want   string
	}{
		{"healthy", func([]*server.StatusReport) {}, statusHealthy, "n1 leads in term 4; 3 of 3 members answer"},
		{"one down", func(r []*server.StatusReport) { r[2].Role = "" }, statusDegraded, "not all is well; 2 of 3"},
		{"a lag that does not last", func(r []*server.StatusReport) {
			r[0].Commit, r[0].Progress, r[1].Progress, r[2].Progress = 5000, &api.ProgressReport{}, &api.ProgressReport{}, &api.ProgressReport{}
		}, statusHealthy, "n1 leads in term 4; 3 of 3"},
		{"one is cut off", func(r []*server.StatusReport) { r[2].Leader = server.Named{} }, statusDegraded,
			"in term 4, but n3 knows no leader; 3 of 3"},
		{"one is stuck and cut off", func(r []*server.StatusReport) {
			r[2].Leader, r[2].Progress = server.Named{}, &api.ProgressReport{Blocked: true, Findings: []api.FindingReport{{Member: api.Named{ID: 0xa3}}}}
		}, statusDegraded, "in term 4, but n3 is stuck; 3 of 3"},
		{"only the leader hears one", func(r []*server.StatusReport) {
			r[2].Role, r[0].Progress = "", &api.ProgressReport{Findings: []api.FindingReport{{Member: api.Named{ID: 0xa3}, Cause: "behind"}}}
		}, statusDegraded, "but n3 is behind; 2 of 3"},
		{"one halted", func(r []*server.StatusReport) { r[2].Fault = "commit is beyond the log" }, statusDegraded, "not all is well"},
		{"one waits", func(r []*server.StatusReport) { r[2].Held, r[2].Applied = 98, 97 }, statusDegraded, "n3 waits before entry 98"},
		{"two refuse puts", func(r []*server.StatusReport) { r[0].NoSpace, r[2].NoSpace = true, true }, statusDegraded, "no space for puts on n1, n3:"},
		{"one says why it refuses puts", func(r []*server.StatusReport) { r[0].NoSpace, r[0].NoSpaceCause = true, "a full log" }, statusDegraded, "no space for puts on n1: a full log\n"},
		{"one is of an older term", func(r []*server.StatusReport) { r[2].Term = 3 }, statusDegraded, "not all is well"},
		{"one has other data", func(r []*server.StatusReport) {
			r[0].Differences = []server.DifferenceReport{{Member: server.Named{ID: 0xa3, Name: "n3"}, Index: 99, Part: "state"}}
			r[1].Differences = r[0].Differences
		}, statusDegraded, "replace n3: its data differ from the majority's at entry 99 (state)\n"},
		{"two have other data", func(r []*server.StatusReport) {
			r[0].Differences = []server.DifferenceReport{{Member: server.Named{ID: 0xa2, Name: "n2"}, From: server.Named{ID: 0xa1, Name: "n1"}, Index: 99, Part: "log"}}
		}, statusDegraded, "the data of n2 and n1 differ at entry 99 (log), and there is no majority to decide which is right"},
		{"nobody leads", func(r []*server.StatusReport) { r[0].Role = view.RoleFollower; r[0].Leader = server.Named{} }, statusNoLeader, "no leader"},
		{"nobody sets the quota", func(r []*server.StatusReport) {
			r[0].Role, r[0].Leader = view.RoleFollower, server.Named{}
			r[0].Limits = []api.LimitReport{{Name: "quota", Used: 1 << 20, Max: 2 << 20}}
		}, statusNoLeader, "quota limit: 1.0 MiB of 2.0 MiB used\n"},
		{"a leader without majority", func(r []*server.StatusReport) { r[1].Role, r[2].Role = "", "" }, statusNoLeader, "no leader"},
		{"an unconfirmed leader", func(r []*server.StatusReport) { r[0].Confirmed = false }, statusNoLeader, "no leader"},
	} {
		t.Run(x.name, func(t *testing.T) {
			testbed.Virtual(t, 0, func(c *testbed.Cluster) {
				endpoints := threeMembers(c, x.change)
				var out, errs bytes.Buffer
				code := run(c.Context(), []string{"status", "--endpoints", endpoints[0]}, &out, &errs)
				if code != x.code || !strings.Contains(out.String(), x.want) || errs.Len() > 0 {
					c.Fatalf("exit code %d, want %d\n%s%s", code, x.code, out.String(), errs.String())
				}
			})
		})
	}
}

func TestStatus_WrongCallsAndSilenceAreCode3(t *testing.T) {
	// A script must tell "no leader" from "asked wrongly" and "nothing there".
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		for _, args := range []string{
			"status --endpoints nonsense", "status --timeout 0s", "status -o xml", "status --nonsense",
			"status 10.0.0.1:2379",
			"status --endpoints " + deadEndpoint(c),
			"status --endpoints " + fakePort(c, http.NotFound),
		} {
			var out, errs bytes.Buffer
			if code := run(c.Context(), strings.Fields(args), &out, &errs); code != statusNoAnswer {
				c.Errorf("%s: exit code %d, want %d", args, code, statusNoAnswer)
			}
			if out.Len()+errs.Len() == 0 {
				c.Errorf("%s: nothing was said", args)
			}
		}
	})
}

func TestStatus_TableIsAligned(t *testing.T) {
	// The whole table against a golden text, with a member that is down. The
	// survey is made by hand, so that addresses are fixed.
	s := &statusSurvey{leader: 0, members: []view.Member{
		{Endpoint: "127.0.0.1:1", Name: "n1", ID: "a1", Role: view.RoleLeader, Confirmed: true, Term: 12, LeaderID: "a1", LeaderName: "n1",
			Commit: 1234, Applied: 1234, Voters: 3, LastContact: 7e6, Peers: []view.Peer{{Name: "n2", LastContact: 7e6}, {Name: "n3", LastContact: -1}}},
		{Endpoint: "127.0.0.1:2", Name: "n2", ID: "a2", Role: view.RoleFollower, Term: 12, LeaderID: "a1", LeaderName: "n1", Commit: 1230, Applied: 1229, LastContact: 45e6},
		{Endpoint: "127.0.0.1:3", Name: "n3", ID: "a3", Err: "nobody listens there"},
	}}
	var out bytes.Buffer
	if err := s.writeText(&out, false); err != nil {
		t.Fatal(err)
	}
	want := `NAME  ID  ROLE      TERM  LEADER  COMMIT  APPLIED  LAG  LAST-CONTACT  SEES    ENDPOINT
n1    a1  leader      12  n1        1234     1234    0           7ms  1 of 2  127.0.0.1:1
n2    a2  follower    12  n1        1230     1229    5          45ms  n1      127.0.0.1:2
n3    a3  —            —  —            —        —    —             —  —       127.0.0.1:3  nobody listens there
n1 leads in term 12, and not all is well; 2 of 3 members answer
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestStatus_FactsThatNoTableHolds(t *testing.T) {
	// What is under way, what is set and what is not well is said below the table,
	// also in JSON; a damaged member is not healthy.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		endpoints := threeMembers(c, func(r []*server.StatusReport) {
			r[0].Level, r[0].ElectionTimeoutMS, r[0].HeartbeatMS, r[0].AutoTiming, r[0].LeaseReads, r[0].Lease = 1, [2]int64{40, 80}, 13, true, true, true
			r[0].Peers[0].OtherTiming, r[0].Realtime, r[1].Realtime = true, true, true
			r[0].Changing = &server.ChangingReport{Old: []server.Named{{ID: 0xa1, Name: "n1"}, {ID: 0xa2, Name: "n2"}}, New: []server.Named{{ID: 0xa1, Name: "n1"}, {ID: 0xa3}}}
			r[1].Standing = "damaged"
			r[2].Learner, r[2].Fetching = true, &server.FetchReport{From: server.Named{ID: 0xa1, Name: "n1"}, Bytes: 3 << 20, Total: 1 << 30}
		})
		var out, errs bytes.Buffer
		if code := run(c.Context(), []string{"status", "--endpoints", endpoints[0]}, &out, &errs); code != statusDegraded {
			c.Errorf("exit code %d", code)
		}
		for _, want := range []string{
			"  learner  ", "\nn2 lost entries that its disk had confirmed", "\nn3 receives a snapshot of n1: 3.0 MiB of 1.0 GiB\n",
			"\nthe election timeouts of n2 differ", "\nn3 has no real-time priority, unlike others", "\nthe voters change from n1, n2 to n1, a3; until",
			"\nelection timeout 40-80 ms, heartbeat 13 ms (tuned to what is measured), real-time priority; the leader holds a lease for reads; feature level 1\n",
		} {
			if !strings.Contains(out.String(), want) {
				c.Errorf("%q is not in\n%s", want, out.String())
			}
		}
		l := &server.StatusReport{Level: 1, Members: []server.MemberReport{{ID: 1, Name: "n1", Level: 2, Priority: 3}, {ID: 2, Name: "n2", Level: 1}}}
		if got := settingsText(l); !strings.HasSuffix(got, "feature level 1, because of n2; priorities n1 3") {
			c.Error(got)
		}
	})
}

func TestStatus_JSONHasEveryMember(t *testing.T) {
	// A script reads one object with the verdict and a row for each member.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		endpoints := threeMembers(c, func(r []*server.StatusReport) { r[1].Role = "" })
		var out, errs bytes.Buffer
		code := run(c.Context(), []string{"status", "-o", "json", "--endpoints", strings.Join(endpoints, ",")}, &out, &errs)
		var doc statusJSON
		testenv.Check(c, json.Unmarshal(out.Bytes(), &doc))
		if code != statusDegraded || doc.Code != code || doc.Leader != "n1" || doc.Term != 4 || len(doc.Members) != 3 {
			c.Fatalf("exit code %d, %+v", code, doc)
		}
		if m := doc.Members[1]; m.Name != "n2" || m.ID != "a2" || m.Error != "nobody listens there" || m.LastContactMs != -1 {
			c.Errorf("the member that is down is shown as %+v", m)
		}
	})
}

func TestStatus_NothingOfAMemberSteersTheTerminal(t *testing.T) {
	// A member that lies about its name may not move the cursor.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		endpoints := threeMembers(c, func(r []*server.StatusReport) { r[1].Name = "\x1b[2Jn2\u202e" })
		s := survey(c.Context(), endpoints[1:2], time.Second)
		var out bytes.Buffer
		testenv.Check(t, s.writeText(&out, false))
		if strings.ContainsAny(out.String(), "\x1b\u202e") {
			c.Fatalf("the table holds control characters: %q", out.String())
		}
	})
}

// Goal: a rolling restart does not go on while a member catches up by a snapshot, even if its lag is small.
func TestStatus_ASnapshotInTransitIsNotWell(t *testing.T) {
	follower := &api.StatusReport{}
	s := &statusSurvey{members: []view.Member{
		{ID: "a1", Role: view.RoleLeader, Confirmed: true, LeaderID: "a1", Commit: 9, Applied: 9},
		{ID: "a2", Role: view.RoleFollower, LeaderID: "a1", Commit: 5, Applied: 5, Report: follower},
	}}
	for k, r := range []api.StatusReport{{}, {Fetching: &api.FetchReport{}}, {Loading: &api.FetchReport{}}} {
		if *follower = r; s.exitCode() != min(k, statusDegraded) {
			t.Errorf("case %d: the exit code is %d", k, s.exitCode())
		}
	}
}
