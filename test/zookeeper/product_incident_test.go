package zookeeper

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

func (c client) name() string    { return api.SessionName(c.Hello.Session) }
func (c client) address() string { return c.LocalAddr().String() }

// mustAnswer returns the answer to a four-letter command, which must have some parts.
func mustAnswer(bed *testbed.Cluster, m *testbed.Member, word string, parts ...string) string {
	bed.Helper()
	answer := fourLetters(bed, "tcp", m.ZooKeeperAddr(), word)
	for _, part := range parts {
		if !strings.Contains(answer, part) {
			bed.Errorf("%s is answered with %.1000q, which lacks %q", word, answer, part)
		}
	}
	return answer
}

// Goal: a member shows sessions and addresses only by the commands that it was given, and no list turns the others off.
func TestCommands_NeedTheAllowList(t *testing.T) {
	virtual(t, 1, testbed.Options{}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		optional := strings.Fields("cons crst dirs dump srst wchc wchp wchs")
		for list, allowed := range map[string][]string{"": nil, "wchs, stat ,dupm,": {"wchs"}, "cons": {"cons"}, "*": optional} {
			n1.Stop()
			n1.Serve("--zookeeper-commands=" + list)
			c := open(bed, n1, patient)
			for _, word := range optional {
				if answer := mustAnswer(bed, n1, word); strings.Contains(answer, "whitelist") == slices.Contains(allowed, word) {
					bed.Errorf("with %q, %s is answered with %q", list, word, answer)
				}
			}
			if stat := mustAnswer(bed, n1, "stat", ", built on "); strings.Contains(stat, c.address()) != slices.Contains(allowed, "cons") {
				bed.Errorf("with %q, stat is answered with %q", list, stat)
			}
			mustAnswer(bed, n1, "conf", "\nserverId=", "secureClientPort=-1\n")
			mustAnswer(bed, n1, "mntr", "zk_avg_latency\t0.000\n")
			if strings.Contains(list, "dupm") {
				n1.MustLog("not served", "dupm")
				n1.MustLog("add dump to --zookeeper-commands")
			}
		}
	})
}

// Goal: long lists are whole, a path forges no line, and readers that stall hold up neither writes nor the next list.
func TestCommands_LongListsAndStalledReaders(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--zookeeper-commands=*"}}, func(bed *testbed.Cluster) {
		const nodes = 2000
		n1, long := bed.Members[0], "/"+strings.Repeat("x", 1000)
		mustAnswer(bed, n1, "dump", "Global Sessions(0)") // there is no tree yet
		c := livelyAt(bed, n1)
		c.expectAll(create("/box", "", zkwire.Container), create("/box/a", "", 0), remove("/box/a"))
		c.expectAll(numbered(nodes, func(n string) zkwire.Request { return create(long+n, "", zkwire.Ephemeral) })...)
		c.expectAll(numbered(nodes, func(n string) zkwire.Request { return watch(long + n) })...)
		c.expect(zkwire.NoNode, watch("/я%s\n0x1\x1b[2J\u202e"))
		var stalled []net.Conn
		for _, word := range slices.Repeat([]string{"dump", "wchc", "wchp", "dump"}, 8) { // which take all turns
			conn := must(network.Dial(bed.Context(), "tcp", n1.ZooKeeperAddr()))
			bed.Cleanup(func() { _ = conn.Close() })
			must(io.WriteString(conn, word))
			must(conn.Read(make([]byte, 1)))
			stalled = append(stalled, conn)
		}
		bed.Pass(time.Second)
		began := time.Now()
		c.expectAll(remove(long + "0"))
		mustAnswer(bed, n1, "wchs", fmt.Sprintf("1 connections watching %d paths\nTotal watches:%[1]d\n", nodes))
		if mustAnswer(bed, n1, "cons", c.name()); time.Since(began) > time.Second {
			bed.Errorf("a write, wchs and cons have taken %v", time.Since(began))
		}
		const escaped = `/я%s\x0a0x1\x1b[2J\xe2\x80\xae` + "\n"
		for word, part := range map[string]string{"dump": "Ephemerals (1):\n" + c.name() + ":\n", "wchc": escaped, "wchp": escaped + "\t" + c.name()} {
			if n := strings.Count(mustAnswer(bed, n1, word, part), long); n != nodes-1 {
				bed.Errorf("%s has %d paths", word, n)
			}
		}
		if !slices.ContainsFunc(stalled, func(conn net.Conn) bool {
			n, _ := io.Copy(io.Discard, conn) // it may be reset
			return n < nodes*3/4*int64(len(long))
		}) {
			bed.Error("no reader has lost its turn")
		}
	})
}

// Goal: a member shows the address behind a node wherever its session is, also once the connection is closed, and names a member that is silent.
func TestSessionsPage_FollowsAClient(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		viewer := bed.Leader()
		first, second := bed.Others(viewer)[0], bed.Others(viewer)[1]
		c := open(bed, first, patient)
		c.expectAll(numbered(7, func(n string) zkwire.Request { return create("/"+n, "", zkwire.Ephemeral) })...)
		shows := func(at *testbed.Member, closed bool, unanswered ...string) {
			bed.Helper()
			bed.Pass(time.Second)
			var p api.SessionPage
			text := pageAt(bed, viewer.HTTPAddr()+"/zookeeper/sessions?from="+c.name())
			testenv.Check(bed, json.Unmarshal([]byte(text), &p))
			if r := p.Rows[0]; r.Member != at.Name || r.Client.Address != c.address() || r.Client.Closed != closed || len(r.Nodes) != 7 || !slices.Equal(p.Unanswered, unanswered) {
				bed.Errorf("for %s at %s the page is %s", c.address(), at, text)
			}
		}
		shows(first, false)
		c = resumeAt(bed, second, c)
		shows(second, false)
		if text := pageAt(bed, first.ClientAddr()+api.VisitsPath+"?id="+c.name()); !strings.Contains(text, `"visits":{}`) {
			bed.Errorf("the first member still has %s", text)
		}
		testenv.Check(bed, c.Close())
		first.Pause()
		shows(second, true, first.Name)
		first.Resume()
	})
}

// Goal: each member logs each expiry once, and the client's member adds the address and the cause. A close and a replay log nothing.
func TestExpiry_IsLoggedWithItsReason(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		const expired, crowd = "a ZooKeeper session has expired", 50
		leader, m := bed.Leader(), bed.Follower()
		open(bed, m, 4*time.Second).expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
		silent, gone := open(bed, m, 4*time.Second), open(bed, m, 8*time.Second)
		silent.expectAll(create("/a", "", zkwire.Ephemeral), create("/b", "", zkwire.Ephemeral))
		testenv.Check(bed, gone.Close())
		for range crowd {
			open(bed, leader, 4*time.Second)
		}
		m.MustLog(expired, silent.name(), silent.address(), "open, but silent", "timeout=4s", `ephemerals=2 paths="/a /b"`)
		m.MustLog(expired, gone.name(), gone.address(), "was closed")

		stranded := open(bed, m, 4*time.Second)
		stranded.KeepAlive(time.Second)
		m.Cut(bed.Others(m)...)
		leader.MustLog(expired, stranded.name(), "no member has renewed it")
		bed.Heal()
		m.MustLog(expired, stranded.name(), stranded.address(), "this member could not renew it")

		m.Kill()
		m.Start()
		open(bed, m, patient)
		bed.Pass(time.Second)
		for _, m := range bed.Members {
			if n := strings.Count(m.Logs(), expired); n != crowd+3 {
				bed.Errorf("%s has logged %d expiries", m, n)
			}
		}
	})
}
