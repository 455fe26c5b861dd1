package etcd

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"

	"veche/internal/dev/testbed"
)

// member is one of etcdctl's list.
type member struct {
	ID      uint64   `json:"ID"`
	Name    string   `json:"name"`
	Peers   []string `json:"peerURLs"`
	Learner bool     `json:"isLearner"`
}

// list asks the first member of a cluster for all.
func (c *cluster) list(t *testing.T) []member {
	t.Helper()
	a := c.ctl(c.n1, "", "member", "list", "-w", "json")
	var out struct {
		Members []member `json:"members"`
	}
	if err := json.Unmarshal([]byte(a.out), &out); err != nil {
		t.Fatalf("%s: %v in %q, %q", c.kind, err, a.out, a.err)
	}
	return out.Members
}

// id finds a member by the peer address or the name that it has in both
// clusters; the argument itself when there is none.
func (c *cluster) id(t *testing.T, what string) string {
	t.Helper()
	for _, m := range c.list(t) {
		if m.Name == what || slices.Contains(m.Peers, "http://"+what) {
			return fmt.Sprintf("%x", m.ID)
		}
	}
	return what
}

// initialCluster is a line whose parts stand in the order of ids.
var initialCluster = regexp.MustCompile(`(?m)^ETCD_INITIAL_CLUSTER="(.*)"$`)

// ids are padded to 16 digits, and one of 15 is as good.
var (
	padding = regexp.MustCompile(`  +([0-9a-f]{13,16})\b`)
	fieldID = regexp.MustCompile(`(?m)^"ID" : \d+$`)
)

// evened puts the parts of that line in order, and hides how ids are printed.
func (a answer) evened() answer {
	a.out = fieldID.ReplaceAllString(padding.ReplaceAllString(a.out, " $1"), `"ID" : N`)
	a.out = initialCluster.ReplaceAllStringFunc(a.out, func(line string) string {
		parts := strings.Split(initialCluster.FindStringSubmatch(line)[1], ",")
		slices.Sort(parts)
		return `ETCD_INITIAL_CLUSTER="` + strings.Join(parts, ",") + `"`
	})
	return a
}

// pair is both clusters, and what was compared.
type pair struct {
	t           *testing.T
	veche, etcd *cluster
	lines       []string // that were compared, each once
	different   map[string]bool
}

// both runs one etcdctl against both clusters and compares. %NAME% stands for
// the id of the member of that name or peer address. at gives the member to ask.
func (p *pair) both(at func(*cluster) *testbed.Member, line string) {
	p.t.Helper()
	run := func(c *cluster) answer {
		var args []string
		all := c.list(p.t)
		for _, w := range strings.Fields(line) {
			if strings.HasPrefix(w, "%") {
				w = c.id(p.t, strings.Trim(w, "%"))
			}
			w = strings.ReplaceAll(w, "URL-OF-n1", all[slices.IndexFunc(all, func(m member) bool { return m.Name == "n1" })].Peers[0])
			args = append(args, w)
		}
		return c.ctl(at(c), "", args...).evened()
	}
	a, b := run(p.veche), run(p.etcd)
	differ := compare(a, b, strings.HasPrefix(line, "member "))
	if differ != "" {
		p.t.Errorf("etcdctl %s\n%s", line, differ)
	}
	if !slices.Contains(p.lines, line) {
		p.lines = append(p.lines, line)
	}
	p.different[line] = p.different[line] || differ != ""
}

// print shows what was compared.
func (p *pair) print() {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "etcdctl …\tsame as etcd 3.7.5")
	for _, line := range p.lines {
		fmt.Fprintf(w, "%s\t%v\n", line, !p.different[line])
	}
	w.Flush()
}

// fixed chooses the same member of either cluster.
func fixed(i int) func(*cluster) *testbed.Member {
	return func(c *cluster) *testbed.Member { return c.Members[i] }
}

// Goal: whoever changes the members with etcdctl cannot tell the difference.
// Method: the real etcdctl against every member of a cluster of Veche and of the
// real etcd: members that never start, mistakes of every kind, a learner that
// runs and is promoted, and leadership that moves.
func TestEtcdctl_ChangesMembersAsWithEtcd(t *testing.T) {
	t.Parallel()
	p := &pair{t: t, veche: start(t, "veche"), etcd: start(t, "etcd"), different: map[string]bool{}}
	defer p.print()
	p.awaitHealthy()
	for m := range members {
		p.unstarted(m)
	}
	p.learner()
	p.moveLeader()
}

// awaitHealthy waits until etcd has seen its members for as long as it wants to
// before it takes another one.
func (p *pair) awaitHealthy() {
	p.etcd.says(p.etcd.n1, "", "member", "add", "early", "--learner", "--peer-urls=http://127.0.0.1:9")
	p.etcd.ctl(p.etcd.n1, "", "member", "remove", p.etcd.id(p.t, "127.0.0.1:9"))
}

// unstarted adds, changes and removes members that no server stands behind, by
// asking member m. One that is to vote counts at once in etcd, and in Veche when it has
// caught up; so no more is asked while there is one.
func (p *pair) unstarted(m int) {
	for _, line := range []string{
		"member add n9 --peer-urls=URL-OF-n1 --learner",
		"member add n4 --peer-urls=http://127.0.0.1:1 --learner",
		"member list", "member list -w table", "member list -w json", "member list -w fields",
		"member promote %127.0.0.1:1%",
		"member promote %n1%",
		"member promote 1234",
		"member update %127.0.0.1:1% --peer-urls=http://127.0.0.1:2",
		"member update %127.0.0.1:2% --peer-urls=http://127.0.0.1:2",
		"member update 1234 --peer-urls=http://127.0.0.1:3",
		"member remove %127.0.0.1:2% -w json",
		"member remove 1234",
		"member add n5 --peer-urls=http://127.0.0.1:5",
		"member remove %127.0.0.1:5%",
		"member add n8 --peer-urls=nonsense",
		"member add n8", "member remove", "member remove xyz", "member update", "member promote",
	} {
		// etcd derives an id from the URL and the second, and refuses one that was removed. So each round has its URLs.
		p.both(fixed(m), strings.ReplaceAll(line, "127.0.0.1", "127.0.0."+strconv.Itoa(m+1)))
	}
}

// learner starts a fourth server that was added as a learner, and promotes it.
func (p *pair) learner() {
	for _, c := range []*cluster{p.veche, p.etcd} {
		c.add(p.t)
	}
	at := fixed(members)
	for _, line := range []string{
		"endpoint status -w json", "get a", "get a --consistency=s", "put a b", "del a", "member list",
		"compaction 1", "endpoint health", "alarm list",
	} {
		p.both(at, line)
	}
	for _, c := range []*cluster{p.veche, p.etcd} {
		c.Until("the learner of "+c.kind+" is promoted", func() bool {
			a := c.ctl(c.n2, "", "member", "promote", c.id(p.t, "n4"))
			if a.code != 0 && !strings.Contains(a.err, "in sync with leader") && !strings.Contains(a.err, "not ready") {
				p.t.Fatalf("%s: promote: %s", c.kind, a.err)
			}
			return a.code == 0
		})
	}
	for _, line := range []string{"member list -w json", "member promote %n4%", "put a b", "get a", "member list", "member remove %n4%", "member list"} {
		p.both(fixed(0), line)
	}
}

// moveLeader moves it, from the leader and from elsewhere.
func (p *pair) moveLeader() {
	leader := (*cluster).statusLeader
	other := func(c *cluster) *testbed.Member { return c.Others(c.statusLeader())[0] }
	for _, line := range []string{"move-leader 1234", "move-leader", "move-leader %n1%", "move-leader %n2%", "move-leader %n3%"} {
		p.both(leader, line)
	}
	p.both(other, "move-leader %n1%")
}

// add adds a learner to a cluster and starts its server.
func (c *cluster) add(t *testing.T) {
	t.Helper()
	n := c.Add("n4")
	if a := c.ctl(c.n1, "", "member", "add", n.Name, "--learner", "--peer-urls=http://"+n.PeerAddr()); a.code != 0 {
		t.Fatalf("%s: %s", c.kind, a.err)
	}
	if c.kind == "etcd" {
		n.Flags = []string{"--initial-cluster-state", "existing"}
		n.ServeAsEtcd(c.Members...)
	} else {
		n.Serve("--join", strings.Join(c.endpoints, ","))
	}
	c.says(n, "", "endpoint", "status")
	c.says(n, "", "get", "x", "--consistency=s")
	c.Until("the learner has its name", func() bool { return c.named(t, "n4") })
}

// named says whether the cluster knows a member by that name.
func (c *cluster) named(t *testing.T, name string) bool {
	return slices.ContainsFunc(c.list(t), func(m member) bool { return m.Name == name })
}

// Goal: it does not matter which member has the highest id, and so stands last in a list. Ids are as good as random.
func TestCompare_IgnoresOnlyTheOrderOfMembers(t *testing.T) {
	t.Parallel()
	const (
		voter   = `{"ID":1,"name":"n1","peerURLs":["http://127.0.0.1:1"]}`
		learner = `{"ID":2,"isLearner":true,"peerURLs":["http://127.0.0.2:1"]}`
		moved   = `{"ID":2,"isLearner":true,"peerURLs":["http://127.0.0.2:2"]}`
	)
	list := func(members ...string) answer { return answer{out: `{"members":[` + strings.Join(members, ",") + `]}`} }
	if differ := compare(list(voter, learner), list(learner, voter), true); differ != "" {
		t.Error(differ)
	}
	if compare(list(voter, learner), list(learner, voter), false) == "" {
		t.Error("the order is ignored where it counts")
	}
	if compare(list(voter, learner), list(moved, voter), true) == "" {
		t.Error("another URL is ignored")
	}
}
