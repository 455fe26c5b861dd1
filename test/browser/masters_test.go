//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// awaitMasters waits until the masters with a crown, and then the changes of master, match a pattern.
func (b *tab) awaitMasters(pattern string) {
	b.t.Helper()
	await(b.t, "the masters match "+pattern, 3*shownMax, func() (bool, string) {
		seen := js[string](b, `["#queues .rules td:is(:nth-child(2), :nth-child(3))", "#changes p"]
			.map((s) => [...document.querySelectorAll(s)].map((e) => e.textContent).join("|")).join("\n")`)
		return regexp.MustCompile(pattern).MatchString(seen), seen
	})
}

// Goal: the crown follows the master, and the history says why. Method: two stewards of a real cluster, of which
// the first leaves, beside a queue that has no steward.
func TestPage_CrownsTheMaster(t *testing.T) {
	c := steady().Processes(t, members)
	at, origin := "--endpoints="+testbed.Endpoints(c.Members...), "http://"+c.Members[0].HTTPAddr()
	stand(t, c, "group", "member", 7)
	first := c.Add("app1").Elect(at, "--ttl=10m").Work("job")
	first.NextToken()
	c.Add("app2").Elect(at, "--ttl=10m").Work("job")
	b := open(t)
	b.visit(origin + "/")
	b.awaitMasters(`^app1\|20[-\d]+ [:\d]+ [-+][:\d]+\napp1 became master of job with token \d+\.$`)
	b.awaitHealth("good", "app2", "Raft’s leader")
	first.Leave()
	b.awaitMasters(`^app2\|20[-\d]+ [:\d]+ [-+][:\d]+\napp2 became master of job with token \d+\..*The term of app1 ended: \w`)
	if js[bool](b, `document.getElementById("figure5").textContent.includes("♛")`) {
		t.Error("Raft's leader has a crown")
	}
	b.checkConsole(artifacts(t), "masters")
	b.quiet(origin)
}

// Goal: an election's row says why its master has changed, however many locks follow, and the filter applies to the
// list of changes. Method: the master leaves, and then another one holds 30 more elections.
func TestPage_KeepsTheReasonInTheRow(t *testing.T) {
	c := steady().Processes(t, 1)
	at := "--endpoints=" + testbed.Endpoints(c.Members...)
	first := c.Add("app1").Elect(at, "--ttl=10m").Work("job")
	first.NextToken()
	second := c.Add("app2").Elect(at, "--ttl=10m").Work("job")
	first.Leave()
	second.NextToken()
	locks := c.Add("app3").Elect(at, "--ttl=10m")
	for k := range 30 {
		locks.Win(fmt.Sprint("lock/", k))
	}
	b := open(t)
	b.visit("http://" + c.Members[0].HTTPAddr() + "/")
	b.mustSay("#changes", "lock/29")
	b.mustSay("#queues", `^job\s+app2.*\n.*The term of app1 ended: \w`)
	if strings.Contains(b.text("#changes"), "master of job") {
		t.Fatal("the locks have not displaced the change")
	}
	b.checkConsole(artifacts(t), "reason")
	js[bool](b, `document.getElementById("filter").focus(), true`)
	b.key("lock/28")
	b.mustSay("#changes", `^[^\n]*\s*app3 became master of lock/28 with token \d+\.\s*$`)
}

// Goal: a master that may be stale has no crown, and its name is text. Method: stage each doubt in turn.
func TestPage_CrownsNoStaleMaster(t *testing.T) {
	testenv.Parallel(t)
	type frame = []api.FrameMember
	ruled := func(m frame) {
		for k := range m {
			m[k].Look.Queues = []api.QueueReport{{Name: "job", Value: "<i>a", Master: true}}
			m[k].Look.MasterChanges = []api.MasterChange{
				{AtMS: 1, Election: "<i>job", To: "<i>a", Token: 3, From: "<i>b", Reason: "new", Detail: "<i>why"}}
		}
	}
	const change = `\n<i>a became master of <i>job with token 3. The term of <i>b ended: new \(<i>why\).$`
	url, show := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	for _, doubt := range []func(frame){
		unled,
		func(m frame) { silence(&m[0], 900, "no_answer") },
		func(m frame) { m[0].Look.Status.Confirmed = false },
		func(m frame) { m[0].Look.Status.Witness = &api.WitnessReport{Holder: "n1"} },
		func(m frame) { m[1].Look.Status.Term++ },
	} {
		show(scene(ruled))
		b.awaitMasters(`^<i>a\|` + change)
		show(scene(func(m frame) { ruled(m); doubt(m) }))
		b.awaitMasters(`^` + change)
	}
}
