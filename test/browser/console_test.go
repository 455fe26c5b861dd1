//go:build browser

package browser

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/consensus/progress"
	"veche/internal/daemon/server"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/raft"
)

// awaitHealth waits until the health has a level, and the console says each of the texts.
func (b *tab) awaitHealth(level string, says ...string) {
	b.t.Helper()
	await(b.t, fmt.Sprintf("the health is %s, with %q", level, says), 3*shownMax, func() (bool, string) {
		seen := js[string](b, `document.getElementById("health").dataset.as + ": " +
			["health", "p-members", "p-leases", "p-space", "p-elections"].map((id) => document.getElementById(id).innerText).join("\n")`)
		ok := strings.HasPrefix(seen, level+": ")
		for _, text := range says {
			ok = ok && strings.Contains(seen, text)
		}
		return ok, seen
	})
}

// checkConsole saves the page at 1280 and 390 pixels, and checks the order and the places of its parts.
func (b *tab) checkConsole(dir, name string) {
	b.t.Helper()
	for _, width := range []int64{1280, 390} {
		b.picture(dir, fmt.Sprintf("console-%s-%d", name, width), "light", width)
		wrong := js[string](b, `(() => {
			const box = (id) => document.getElementById(id).getBoundingClientRect(), wrong = [];
			const order = ["health", "p-leases", "p-space", "p-members", "p-elections", "p-cluster"];
			order.forEach((id, k) => { if (!box(id).height || k && box(id).top < box(order[k - 1]).top) wrong.push(id + " is out of order"); });
			for (const id of innerWidth > 1000 ? order.slice(0, 4) : ["health"]) if (box(id).bottom > innerHeight) wrong.push(id + " is below the first screen");
			for (const e of document.querySelectorAll("#members td:nth-child(3), #queues td, #limits li"))
				if (e.getBoundingClientRect().right > innerWidth) wrong.push(e.textContent + " is beyond the right edge");
			if (document.documentElement.scrollWidth > innerWidth) wrong.push("the page is wider than the window");
			return wrong.join("; ");
		})()`)
		if wrong != "" {
			b.t.Errorf("%s, at %d pixels: %s", name, width, wrong)
		}
	}
}

// Goal: the first screen says how the cluster is, on a desk and on a phone. Method: three real
// servers with a small quota and an election; fill the store, free it, and kill two servers in turn.
func TestConsole_FollowsARealCluster(t *testing.T) {
	c := steady("--quota-backend-bytes", "2MiB").Processes(t, members)
	leader := c.Leader()
	here := c.Others(leader)[0]
	ctx, kv := t.Context(), pb.NewKVClient(here.Conn())
	for i, value := range []string{"app1", "app2", "app3"} {
		stand(t, c, "scheduler", value, 0x694d8f2a51c07b10+int64(i))
	}
	b, dir, origin := open(t), artifacts(t), "http://"+here.HTTPAddr()
	b.visit(origin + "/")
	b.awaitHealth("good", "The cluster is healthy.", "3 of 3", "can lose 1", "app1", "app2, app3", "of 2.0 MiB",
		"became Raft’s leader")
	b.checkConsole(dir, "healthy")

	keys := 0
	await(t, "the store refuses a put", patience, func() (bool, string) {
		keys++
		_, err := kv.Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "fill/%d", keys), Value: make([]byte, 64<<10)})
		return strings.Contains(fmt.Sprint(err), "space exceeded"), fmt.Sprint(err)
	})
	b.awaitHealth("bad", "The store is full.", "(quota)", "veche compact", "--quota-backend-bytes", "of 2.0 MiB: full")
	b.checkConsole(dir, "full")
	deleted, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("fill/"), RangeEnd: []byte("fill0")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kv.Compact(ctx, &pb.CompactionRequest{Revision: deleted.Header.Revision}); err != nil {
		t.Fatal(err)
	}
	b.awaitHealth("good")

	leader.Kill()
	b.awaitHealth("warn", "needs attention", leader.Name+" does not answer.", "2 of 3", "One more failure stops the cluster.", "app1")
	if n := js[int](b, `document.querySelectorAll("#members .role.leader").length`); n > 1 {
		t.Errorf("the members have %d leaders", n)
	}
	b.checkConsole(dir, "member-dead")

	c.Others(leader, here)[0].Kill()
	b.awaitHealth("bad", "No majority is reachable.", "1 of 3", "app1", "last known state")
	await(t, "the page says what to do", 3*shownMax, func() (bool, string) { f := b.facts(); return f["banner"] != "", fmt.Sprint(f) })
	b.checkConsole(dir, "no-majority")
	b.quiet(origin)

	here.Kill()
	b.awaitHealth("unknown", "no current data")
	t.Logf("the pictures are in %s", dir)
}

// Goal: no trouble leaves the health green, and each is named. Method: stage one after another.
func TestConsole_NoTroubleIsGreen(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	b := open(t)
	b.visit(url + "/")
	type frame = []server.FrameMember
	n3 := api.Named{ID: 0xa3, Name: "n3"}
	limit := func(name string, used int64, full bool) func(frame) {
		return func(m frame) {
			m[0].Look.Status.Limits = []api.LimitReport{{Name: name, Used: used << 20, Max: 100 << 20, Member: n3, Full: full}}
		}
	}
	for _, c := range []struct {
		level, says string
		adjust      func(frame)
	}{
		{"good", "can lose 2", nil},
		{"warn", "n3 does not answer.", func(m frame) { silence(&m[2], 300, "no_answer") }},
		{"warn", "n4 has not answered yet.", func(m frame) { m[3].Look = nil }},
		{"warn", "n3 lacks room", func(m frame) { m[2].Look.Status.Paused = true }},
		{"warn", "n2 lacks room", func(m frame) { m[0].Look.Status.Lacking = []api.RoomReport{{Member: api.Named{ID: 0xa2}}} }},
		{"warn", "Too few voters", func(m frame) { m[1].Look.Status.Paused, m[2].Look.Status.Paused, m[3].Look.Status.Held = true, true, 7 }},
		{"warn", "n3 has halted. <i>why", func(m frame) { m[2].Look.Status.Fault = "<i>why" }},
		{"warn", "n3 was removed", func(m frame) { m[2].Look.Status.Removed = true }},
		{"warn", "n3 has lost entries", func(m frame) { m[2].Look.Status.Standing = "damaged" }},
		{"warn", "n3 has an empty disk", func(m frame) { m[2].Look.Status.Standing = "fresh" }},
		{"warn", "n3 is catching up", func(m frame) { m[2].Look.Status.Loading = &api.FetchReport{} }},
		{"warn", "n3 knows no leader", func(m frame) { m[2].Look.Status.Leader = api.Named{} }},
		{"warn", "n3 has damaged values", func(m frame) { m[2].Look.Status.Values = &api.ValuesReport{Damaged: 1} }},
		{"warn", "Start or upgrade n5", func(m frame) {
			m[2].Look.Status.Paused, m[2].Look.Status.Values = true, &api.ValuesReport{Damaged: 1, Awaited: "n5"}
		}},
		{"bad", "2 values are damaged on every member.", func(m frame) { m[2].Look.Status.Values = &api.ValuesReport{Lost: 2} }},
		{"warn", "n3 has no space", func(m frame) { m[2].Look.Status.NoSpace = true }},
		{"warn", "Warning from n3: <b>x", func(m frame) { m[2].Look.Status.Warnings = []string{"<b>x"} }},
		{"good", "89.0 MiB of 100.0 MiB (89%)", limit("memory", 89, false)},
		{"warn", "give n3 more memory", limit("memory", 90, false)},
		{"bad", "give n3 more disk space", limit("disk", 99, true)},
		{"bad", "Remove other files from the disk of n3", func(m frame) {
			m[0].Look.Status.Limits = []api.LimitReport{{Name: "disk", Used: 6 << 20, Max: 1, Member: n3, Full: true, Cramped: true}}
		}},
		{"warn", "n4 does not hear n1.", func(m frame) { m[3].Look.Heard[0].AgoMS = 9000 }},
		{"bad", "two leaders", func(m frame) { lead(m, 2, 4) }},
		{"bad", "data of the members differ", func(m frame) { m[0].Look.Status.Differences = []api.DifferenceReport{{Member: n3}} }},
		{"bad", "Raft has no leader.", unled},
		{"good", "No election or lock to show.", nil},
	} {
		show(scene(c.adjust))
		b.awaitHealth(c.level, c.says)
	}
	b.press("#lang")
	b.awaitHealth("good", "Кластер исправен.")
	b.quiet(url)
}

// Goal: the page names each member and cause of the verdict, in both languages. Method: stage them.
func TestConsole_ShowsTheVerdict(t *testing.T) {
	testenv.Parallel(t)
	url, show := stagedPage(t)
	b, dir := open(t), artifacts(t)
	b.visit(url + "/")
	// stage gives causes to the followers, from n2 on.
	stage := func(blocked bool, causes ...string) {
		show(scene(func(m []server.FrameMember) {
			p := &api.ProgressReport{Blocked: blocked}
			for k, cause := range causes {
				p.Findings = append(p.Findings, api.FindingReport{Member: api.Named{ID: m[k+1].ID}, Cause: cause, WaitedMS: 27700})
			}
			for k := range m {
				m[k].Look.Status.Progress = p
			}
		}))
	}
	for _, cause := range progress.Causes {
		stage(false, cause.String())
		b.awaitHealth("warn", progress.Finding{Cause: cause, Waited: 27 * raft.Second}.Text("n2"), cause.Advice()[1:], "4 of 5")
	}
	stage(false, "disk")
	b.awaitHealth("warn", "n2 is stuck")
	b.picture(dir, "console-stuck", "light", 1280)
	stage(true, "disk", "disk", "link")
	b.awaitHealth("bad", "Writes wait", "n3 is stuck", "2 of 5")
	b.press("#lang")
	b.awaitHealth("bad", "Запись стоит", "n3 завис")
	b.picture(dir, "console-blocked", "light", 1280)
	stage(false)
	b.awaitHealth("good")
	b.quiet(url)
}
