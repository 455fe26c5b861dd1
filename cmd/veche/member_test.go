package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/server"
)

// town is a cluster of real processes that others join.
type town struct {
	*cluster.Cluster
	t       *testing.T
	ctx     context.Context
	clients *cluster.Clients
}

// newTown starts the founders. The other nodes join when they are started.
func newTown(t *testing.T, founders, nodes int, serve ...string) *town {
	t.Helper()
	w := idleTown(t, founders, nodes, serve...)
	for i := range founders {
		w.launch(i)
	}
	w.until("the founders follow one leader", func(v []view.Member) bool { return view.AllFollow(v[:founders]) })
	return w
}

// idleTown starts no node.
func idleTown(t *testing.T, founders, nodes int, serve ...string) *town {
	t.Helper()
	return townOf(t, testCluster(t, cluster.Options{Nodes: nodes, Founders: founders, Serve: serve}))
}

// townOf returns the town of a cluster.
func townOf(t *testing.T, c *cluster.Cluster) *town {
	t.Helper()
	ctx, cancel := context.WithTimeout(c.Context(t.Context()), 5*time.Minute)
	t.Cleanup(cancel)
	w := &town{Cluster: c, t: t, ctx: ctx}
	var err error
	if w.clients, err = cluster.Dial(c.Context(t.Context()), c.Endpoints()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.clients.Close)
	return w
}

func (w *town) launch(i int) {
	w.t.Helper()
	if err := w.Start(i); err != nil {
		w.t.Fatal(err)
	}
}

func (w *town) until(what string, ok func([]view.Member) bool) []view.Member {
	w.t.Helper()
	v, err := w.Await(w.ctx, what, ok)
	if err != nil {
		w.t.Fatal(err)
	}
	return v
}

// veche runs a subcommand against a node, and gives the exit code and all that
// it said.
func (w *town) veche(i int, args ...string) (int, string) {
	var out bytes.Buffer
	code := run(w.ctx, append(args, "--endpoints", w.Nodes[i].Client), &out, &out)
	return code, out.String()
}

// must is veche, and the end of the test when that fails.
func (w *town) must(i int, args ...string) string {
	w.t.Helper()
	code, text := w.veche(i, args...)
	if code != cli.OK {
		w.t.Fatalf("veche %s ended with %d: %s", strings.Join(args, " "), code, text)
	}
	return text
}

// votes says whether a node believes of itself that it votes.
func votes(v view.Member) bool {
	if v.Err != "" {
		return false
	}
	for _, m := range v.Members {
		if m.ID == v.ID {
			return !m.Learner
		}
	}
	return false
}

// ended waits for the end of a node's process, and gives its exit code and last
// words.
func (w *town) ended(i int) (int, string) {
	w.t.Helper()
	code, err := w.Ended(w.ctx, i)
	if err != nil {
		w.t.Fatal(err)
	}
	return code, lastLine(w.Log(i))
}

func (w *town) put(i int, key string) {
	w.t.Helper()
	mustPut(w.t, w.ctx, w.clients.KV[i], key, "1")
}

func (w *town) has(i int, key string) bool {
	r, err := cluster.RetryRead(w.ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
		return w.clients.KV[i].Range(ctx, &pb.RangeRequest{Key: []byte(key)})
	})
	return err == nil && len(r.Kvs) == 1
}

func TestJoin_OneCommandMakesAVoter(t *testing.T) {
	// A server that is started with --join gets the data and comes to vote, in an
	// idle cluster too; the same command starts it again; after its removal it
	// stops with a code of its own and a sentence, and says so again.
	w := newTown(t, 1, 3)
	w.put(0, "before")
	for i := 1; i < 3; i++ {
		w.launch(i)
		w.until("it votes", func(v []view.Member) bool { return votes(v[i]) && v[i].Applied >= v[0].Commit })
	}
	if !w.has(2, "before") {
		t.Error("the newcomer lacks what was there before it")
	}
	w.Kill(0)
	w.until("the newcomers elect one of themselves", func(v []view.Member) bool { return view.AgreedLeader(v, 2) > 0 })
	w.put(2, "without the founder")
	w.Kill(2)
	w.launch(0)
	w.launch(2)
	w.until("all three follow", func(v []view.Member) bool { return view.AgreedLeader(v, 3) >= 0 })
	if !w.has(0, "without the founder") {
		t.Error("a write is lost")
	}
	w.must(0, "member", "remove", "n3")
	for range 2 {
		if code, last := w.ended(2); code != daemon.ExitRemoved || !strings.Contains(last, "n3 was removed from the cluster") {
			t.Fatalf("the removed server ended with %d and %q", code, last)
		}
		w.launch(2)
	}
}

// Goal: a server joins although the list names, before a member, an address that
// accepts and says nothing, and the server's own. Method: a real cluster, and such a list.
func TestJoin_GoesOnWhereSeedsAreSilent(t *testing.T) {
	w := newTown(t, 1, 2)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	n := w.Nodes[1]
	ctx, leave := context.WithCancel(w.ctx)
	left := make(chan int, 1)
	var out syncedBuffer
	go func() {
		left <- run(ctx, []string{"serve", "--name", n.Name, "--data-dir", n.Dir, "--cluster-token", cluster.Token,
			"--listen-client", n.Client, "--listen-peer", n.Peer, "--listen-http", n.HTTP, "--advertise-peer", n.Front,
			"--join", strings.Join([]string{silent.Addr().String(), n.Client, w.Nodes[0].Client}, ",")}, &out, &out)
	}()
	w.until("it votes", func(v []view.Member) bool { return v[0].Voters == 2 || len(left) > 0 })
	leave()
	if code := <-left; code != cli.OK {
		t.Errorf("it ended with %d: %s", code, out.String())
	}
}

func TestJoin_WipedDiskDoesNotComeBack(t *testing.T) {
	// A server that joined and lost its disk must not take its old place: the
	// sentence says what to do, and doing it works.
	w := newTown(t, 3, 4)
	w.launch(3)
	w.until("it votes", func(v []view.Member) bool { return votes(v[3]) })
	w.Kill(3)
	if err := os.RemoveAll(w.Nodes[3].Dir); err != nil {
		t.Fatal(err)
	}
	w.launch(3)
	code, last := w.ended(3)
	if code != cli.Failed || !strings.HasPrefix(last, "  veche member replace n4 --detach") {
		t.Fatalf("it ended with %d and %q", code, last)
	}
	if code, text := w.veche(0, "member", "replace", "n3"); code != cli.Usage || !strings.Contains(text, "n3 runs at") {
		t.Errorf("a running member: %d %s", code, text)
	}
	var out bytes.Buffer
	if code := run(w.ctx, strings.Fields(last)[1:], &out, &out); code != cli.OK {
		t.Fatalf("%s ended with %d: %s", last, code, out.String())
	}
	if code, text := w.veche(0, "member", "remove", "n4"); code != cli.Usage || !strings.Contains(text, "name the id") {
		t.Errorf("two members have the name: %d %s", code, text)
	}
	w.launch(3)
	w.until("it has taken the old place", func(v []view.Member) bool {
		if v[0].Err == "" && v[0].Voters < 4 {
			t.Errorf("the cluster has only %d voters", v[0].Voters)
		}
		return votes(v[3]) && len(v[3].Members) == 4 && len(v[0].Members) == 4
	})
}

func TestMember_ReplaceIsOneStep(t *testing.T) {
	// veche member replace, begun before the new server runs: it waits, shows how
	// far it is, and swaps the two at once; also when the one that goes leads.
	w := newTown(t, 3, 4)
	leader, _ := agree(t, w, 3)
	w.put(leader, "k")
	said := make(chan string, 1)
	go func() {
		code, text := w.veche((leader+1)%3, "member", "replace", w.Nodes[leader].Name, w.Nodes[3].Front)
		said <- fmt.Sprint(code, " ", text)
	}()
	w.until("it is added", func(v []view.Member) bool { return len(v[(leader+1)%3].Members) == 4 })
	w.launch(3)
	text := <-said
	want := "n4 has taken the place of " + w.Nodes[leader].Name
	if !strings.HasPrefix(text, "0 ") || !strings.Contains(text, want) || !strings.Contains(text, "waits for its server to be started") {
		t.Fatalf("it said %s", text)
	}
	if code, _ := w.ended(leader); code != daemon.ExitRemoved {
		t.Errorf("the old server ended with %d", code)
	}
	w.until("three follow", func(v []view.Member) bool {
		return view.AgreedLeader(v, 3) >= 0 && votes(v[3]) && len(v[3].Members) == 3
	})
	if !w.has(3, "k") {
		t.Error("the write is lost")
	}
}

// agree waits until founders follow a leader.
func agree(t *testing.T, w *town, n int) (int, view.Member) {
	t.Helper()
	t.Helper()
	v := w.until("they follow one leader", func(v []view.Member) bool { return view.AgreedLeader(v, n) >= 0 })
	i := view.AgreedLeader(v, n)
	return i, v[i]
}

// syncedBuffer is what a command that runs says meanwhile.
type syncedBuffer struct {
	mu sync.Mutex // guards: b
	b  bytes.Buffer
}

func (s *syncedBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncedBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func TestMember_InterruptedAddSaysHowToGoOn(t *testing.T) {
	// Ctrl-C while the newcomer does not run: what is left is a learner, and the
	// command that is printed goes on with it.
	w := newTown(t, 1, 2)
	ctx, cancel := context.WithCancel(w.ctx)
	var out syncedBuffer
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, []string{"member", "add", w.Nodes[1].Front, "--endpoints", w.Nodes[0].Client}, &out, &out)
	}()
	w.until("it is added", func(v []view.Member) bool { return len(v[0].Members) == 2 })
	for !strings.Contains(out.String(), "waits for its server") && w.ctx.Err() == nil {
		w.Views(w.ctx)
	}
	cancel()
	if c := <-code; c != cli.Failed || !strings.Contains(out.String(), "interrupted") ||
		!strings.Contains(out.String(), "veche member add "+w.Nodes[1].Front+" --endpoints "+w.Nodes[0].Client) || !strings.Contains(out.String(), "veche member remove ") {
		t.Fatalf("it ended with %d and said %s", c, out.String())
	}
	w.launch(1)
	if text := w.must(0, "member", "add", w.Nodes[1].Front); !strings.Contains(text, "is a member already, as learner") || !strings.Contains(text, "n2 has caught up, and votes now") {
		t.Fatalf("going on said %s", text)
	}
	if text := w.must(0, "member", "add", w.Nodes[1].Front); !strings.Contains(text, "votes already") {
		t.Fatalf("once more said %s", text)
	}
}

func TestMember_ListUpdateAndMistakes(t *testing.T) {
	// The small commands on one server, and that what cannot be is told in a
	// sentence with what there is instead.
	w := newTown(t, 1, 2)
	if text := w.must(0, "member", "update", "n1", "--priority", "7"); !strings.Contains(text, "n1 has been updated") {
		t.Error(text)
	}
	w.must(0, "member", "add", "127.0.0.1:9", "--detach", "--name", "late")
	list := w.must(0, "member", "list")
	for _, want := range []string{"n1    ", "voter    yes             7", "learner  no", "127.0.0.1:9", "late"} {
		if !strings.Contains(list, want) {
			t.Errorf("the list lacks %q:\n%s", want, list)
		}
	}
	for _, x := range []struct {
		args, want string
		code       int
	}{
		{"member promote late", "it has not caught up", cli.Failed},
		{"member promote n1", "it is no learner", cli.Failed},
		{"member remove nobody", `no member is called "nobody"; there are `, cli.Usage},
		{"member remove n1", "too few of the voters", cli.Failed},
		{"member add 127.0.0.1", "host:port", cli.Usage},
		{"member add 127.0.0.1:" + strings.Repeat("0", 249) + "1", "at most 259 bytes", cli.Usage},
		{"member add 0.0.0.0:1", "host:port", cli.Usage},
		{"member add 127.0.0.1:8 --name n/1", "cannot be used", cli.Usage},
		{"member update n1", "there is nothing to change", cli.Usage},
		{"member update late --peer " + w.Nodes[0].Front, "another member has that peer address", cli.Failed},
		{"member update late --name n1", "another member is named n1", cli.Failed},
		{"member replace n1 " + w.Nodes[0].Front, "n1 runs at", cli.Usage},
		{"member replace n1 127.0.0.1:7 --detach", "at another one, this command has to wait", cli.Usage},
		{"transfer --to late", "is a learner", cli.Usage},
		{"transfer --to n1", "n1 leads already", cli.OK},
		{"transfer", "did not take over", cli.Failed},
		{"member list -o xml", "text or json", cli.Usage},
	} {
		if code, text := w.veche(0, strings.Fields(x.args)...); code != x.code || !strings.Contains(text, x.want) {
			t.Errorf("veche %s ended with %d and said %q; want %d and %q", x.args, code, text, x.code, x.want)
		}
	}
	// A refusal says nothing about an attempt that had no answer.
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer silent.Close()
	var out bytes.Buffer
	both := silent.Listener.Addr().String() + "," + w.Nodes[0].Client
	if code := run(w.ctx, []string{"member", "remove", "n1", "--endpoints", both}, &out, &out); code != cli.Failed ||
		!strings.Contains(out.String(), "too few of the voters") || !strings.Contains(out.String(), "an earlier attempt had no answer") {
		t.Errorf("with an endpoint that does not answer: %d, %q", code, &out)
	}
	w.must(0, "member", "remove", "late")
	// Each of these changes was made durable, and the metrics tell how long it took.
	resp, err := http.Get("http://" + w.Nodes[0].HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || !regexp.MustCompile(`(?m)^etcd_disk_wal_fsync_duration_seconds_count [1-9]`).Match(text) {
		t.Errorf("no sync was counted (%v)", err)
	}
}

func TestTransfer_MovesLeadership(t *testing.T) {
	// To a named member and to the best one, asked of a follower.
	w := newTown(t, 3, 3)
	leader, _ := agree(t, w, 3)
	to := (leader + 1) % 3
	if text := w.must((leader+2)%3, "transfer", "--to", w.Nodes[to].Name); !strings.Contains(text, "handed over to "+w.Nodes[to].Name) {
		t.Error(text)
	}
	if now, _ := agree(t, w, 3); now != to {
		t.Errorf("%s leads", w.Nodes[now].Name)
	}
	if text := w.must(leader, "transfer"); !strings.Contains(text, w.Nodes[to].Name+" handed over to ") {
		t.Error(text)
	}
}

func TestServe_TimingPriorityAndLeasesAreSeen(t *testing.T) {
	// One of three has other election timing and a higher priority, all have lease
	// reads: it comes to lead, holds a lease, and veche status tells all of that.
	w := newTown(t, 1, 3, "--lease-reads", "--clock-drift", "0.1%")
	w.Nodes[2].Args = []string{"--election-timeout", "200ms-400ms", "--priority", "9"}
	w.launch(1)
	w.launch(2)
	w.until("the preferred one leads, by a lease", func(v []view.Member) bool {
		return view.AgreedLeader(v, 3) == 2 && v[2].Report.Lease
	})
	_, text := w.veche(0, "status")
	for _, want := range []string{"the election timeouts of n1 differ from the leader's", "the leader holds a lease for reads", "priorities n3 9", "election timeout 200-400 ms"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	w.put(1, "k")
	if !w.has(2, "k") || !w.has(0, "k") {
		t.Error("a read upon a lease missed a write that was acknowledged")
	}
}

func TestProgress_TellsHowLong(t *testing.T) {
	// The line of a newcomer from what is known of it, with rates over two looks.
	at := time.Unix(0, 0)
	var r rateMeter
	for _, x := range []struct {
		c     catchUp
		after time.Duration
		want  string
	}{
		{catchUp{}, 0, "waits for its server to be started"},
		{catchUp{started: true}, 0, "there is no leader; waiting"},
		{catchUp{started: true, led: true}, 0, "the leader does not hear it; is its server still running?"},
		{catchUp{started: true, led: true, heard: true, bytes: 1 << 20, total: 10 << 20}, 0, "snapshot, 1.0 MiB of 10.0 MiB"},
		{catchUp{started: true, led: true, heard: true, bytes: 3 << 20, total: 10 << 20}, time.Second, "snapshot, 3.0 MiB of 10.0 MiB, 2.0 MiB/s, 4s left"},
		{catchUp{started: true, led: true, heard: true, match: 1000, last: 12345}, 2 * time.Second, "entry 1_000 of 12_345"},
		{catchUp{started: true, led: true, heard: true, match: 2000, last: 12345}, 3 * time.Second, "entry 2_000 of 12_345, 1_000 entries/s, 10s left"},
		{catchUp{started: true, led: true, heard: true, match: 2000, last: 2000}, 3 * time.Second, "entry 2_000 of 2_000"},
	} {
		if got := x.c.text(&r, at.Add(x.after)); got != x.want {
			t.Errorf("got  %s\nwant %s", got, x.want)
		}
	}
	if got := leftText(1e9); got != "more than a day" {
		t.Error(got)
	}
}

func TestFindMember_NameBeforeIdBeforeAddress(t *testing.T) {
	// A member may be named as another one's id is spelled.
	r := &server.StatusReport{Members: []server.MemberReport{
		{ID: 0xbee, Name: "n1", Peer: "h:1", Client: "h:2"}, {ID: 2, Name: "bee", Peer: "h:3"}, {ID: 3, Peer: "h:4"},
	}}
	for who, want := range map[string]server.ID{"n1": 0xbee, "bee": 2, "0xBEE": 0xbee, "h:2": 0xbee, "http://h:3": 2, "3": 3, "h:4": 3} {
		if m, err := findMember(r, who); err != nil || m.ID != want {
			t.Errorf("%s is %v, %v", who, m, err)
		}
	}
	if _, err := findMember(r, ""); err == nil {
		t.Error("an empty name is somebody's")
	}
}
