//go:build zookeeper

package zookeeper

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// varying has the fields whose values differ between any two servers, or on purpose. Their form must still match.
var varying = regexp.MustCompile(`(?m)(version(?:: |=|\t))3\.\d\.\d+-\S+, built on [\d/-]{10} \d\d:\d\d [A-Z]{3}$` +
	`|^(Latency min/avg/max: )\d+/\d+\.\d+/\d+$|^(Proposal sizes last/min/max: )-?\d+/-?\d+/-?\d+$|^(zk_avg_latency\t)\d+\.\d+$` +
	`|^((?:Received|Sent|Connections|Node count|\w+dir_size): )\d+$|(Zxid: |lzxid=)0x[0-9a-f]+|(est=)\d{13}|((?:lresp|lat|serverId)=)\d+` +
	`|^(zk_(?:m.._latency|packets_\w+|num_alive_connections|znode_count|approximate_data_size|uptime|\w+_descriptor_count|quorum_size|learners|synced_followers)\t)\d+$` +
	`|(/127\.0\.0\.1:)\d+|^(os\.arch=)\w+$`)

// connectionSets finds ZooKeeper's buckets of time in dump.
var connectionSets = regexp.MustCompile(`(?m)Sets \(\d+\)|^\d+ expire at \w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}:\n`)

// oneSided has the fields that only one of the servers has.
var oneSided = strings.Fields(`dataDir dataDirSize dataLogDir dataLogSize tickTime initLimit syncLimit electionAlg electionPort quorumPort membership server.* version
	veche.version java.* host.name user.* os.version os.memory.* zk_followers`)

// fieldsOf returns the lines of the answer of a client's server, without what may differ.
func fieldsOf(bed *testbed.Cluster, c client, word string) []string {
	server := c.RemoteAddr().String()
	_, port, _ := strings.Cut(server, ":")
	text := strings.NewReplacer(c.name(), "SESSION", c.address(), "CLIENT", "clientPort="+port, "clientPort=PORT").Replace(fourLetters(bed, "tcp", server, word))
	text = varying.ReplaceAllString(connectionSets.ReplaceAllString(text, ""), "$1$2$3$4$5$6$7$8$9$10$11*")
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool {
		name := line[:strings.IndexAny(line+"=", "=:\t")]
		return slices.ContainsFunc(oneSided, func(pattern string) bool { return must(path.Match(pattern, name)) })
	})
	if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(strings.TrimPrefix(line, "\tip:"), " /") }); i >= 0 {
		slices.Sort(lines[i:min(i+2, len(lines))]) // the two connections have no order
	}
	return lines
}

// Goal: each four-letter answer has ZooKeeper's fields and values, but for the differences that the manual lists.
// Method: the same session at both. A comparison is repeated until it holds, since ZooKeeper counts a packet after sending it.
func TestCommands_MatchZooKeepers(t *testing.T) {
	t.Parallel()
	page := testenv.PageText(t, "../../docs/zookeeper/clients.md#four-letter-commands")
	for _, name := range oneSided {
		if !strings.Contains(page, "`"+name+"`") {
			t.Errorf("the manual lacks %s", name)
		}
	}
	ensemble := originals(t, 2, 1)
	for _, z := range ensemble {
		z.configure("minSessionTimeout=2000", "maxSessionTimeout=600000")
	}
	ports := serve(ensemble...)
	if strings.Contains(zktest.Srvr(ports[0], hang), "Mode: leader") {
		slices.Reverse(ports)
	}
	bed := processes(t, 1, testbed.Options{Flags: []string{"--zookeeper-commands=*", "--zookeeper-session-timeout=2s-10m"}})
	begin := func(address string) client {
		c := must(connect(t, address, zkwire.Hello{Timeout: 600_000}))
		c.expectAll(create("/lock", "", zkwire.Ephemeral), watch("/lock"), zkwire.Request{Op: zkwire.OpChildren, Path: "/", Watch: true})
		return c
	}
	ours, theirs := begin(bed.Members[0].ZooKeeperAddr()), begin(ports[0])
	compare := func(words string) {
		for word := range strings.FieldsSeq(words) {
			bed.Await(func(context.Context) error {
				got, want := fieldsOf(bed, ours, word), fieldsOf(bed, theirs, word)
				if word == "mntr" && len(got) > 20 && len(want) > 20 { // only its first lines have an order, and ZooKeeper has hundreds more
					want = slices.DeleteFunc(want, func(line string) bool { return !slices.Contains(got, line) })
					slices.Sort(got[3:])
					slices.Sort(want[min(3, len(want)):])
				}
				if !slices.Equal(got, want) {
					return fmt.Errorf("%s is answered with\n%q, and by ZooKeeper with\n%q", word, got, want)
				}
				return nil
			})
		}
	}
	compare("dump") // as at a follower
	theirs.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	theirs = begin(ports[1])
	compare("ruok isro srvr stat mntr conf envi cons wchs wchc wchp dirs abcd")
	for _, q := range []zkwire.Request{
		create("/a", "", 0), get("/a"), set("/lock", ""), pingRequest, {Op: zkwire.OpExists, Path: "/a"}, {Op: zkwire.OpSync, Path: "/"},
		{Op: zkwire.OpGetACL, Path: "/a"}, {Op: zkwire.OpSetACL, Path: "/a", ACL: zktest.Open}, {Op: zkwire.OpMulti, Parts: []zkwire.Request{set("/a", "")}},
		{Op: zkwire.OpMultiRead, Parts: []zkwire.Request{get("/a")}}, {Op: zkwire.OpDescendants, Path: "/"}, {Op: zkwire.OpEphemerals, Path: "/"},
		{Op: zkwire.OpWhoAmI}, remove("/a"), {Op: zkwire.OpAddWatch, Path: "/a"},
	} {
		ours.expect(zkwire.OK, q)
		theirs.expect(zkwire.OK, q)
		compare("cons")
	}
	compare("wchs wchc wchp crst cons srst")
	mustAnswer(bed, bed.Members[0], "srvr", "0/0.000/0\nReceived: 0\nSent: 0\nConnections: 1\nOutstanding: 0\n")
}
