//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// until waits for a condition in the page. shown is an expression for the failure's message.
func (b *tab) until(condition, shown string) {
	b.t.Helper()
	await(b.t, condition, patience, func() (bool, string) {
		return js[bool](b, "Boolean("+condition+")"), js[string](b, "String("+shown+")")
	})
}

// mustSay waits until the text of an element matches a pattern.
func (b *tab) mustSay(selector, pattern string) {
	b.t.Helper()
	await(b.t, selector+" says "+pattern, patience, func() (bool, string) {
		text := b.text(selector)
		return regexp.MustCompile(pattern).MatchString(text), text
	})
}

// text returns what can be read in an element.
func (b *tab) text(selector string) string {
	b.t.Helper()
	return js[string](b, fmt.Sprintf(`(e => e?.checkVisibility() ? e.innerText ?? e.textContent : "")(document.querySelector(%q))`, selector))
}

// choose clicks the visible button below a selector that has a text.
func (b *tab) choose(selector, text string) {
	b.t.Helper()
	found := fmt.Sprintf(`[...document.querySelectorAll(%q + " button")].find(e => e.checkVisibility() && e.textContent.includes(%q))`,
		selector, text)
	b.until(found, fmt.Sprintf(`document.querySelector(%q).innerText`, selector))
	js[bool](b, found+`.click(), true`)
}

// address opens a link in the model, as typing it does. The browser ignores the link that it shows already, which
// may be that of an earlier moment, since the page saves its address with a delay.
func (b *tab) address(hash string) {
	b.t.Helper()
	js[bool](b, fmt.Sprintf(`window.was = veche.run, location.hash === %q && history.replaceState(null, "", "#"),
		location.hash = %[1]q, true`, hash))
	b.until(`veche.run !== was`, `location.hash`)
	later[bool](b, pause)
}

// runFor lets simulated time pass at once.
func (b *tab) runFor(ms int) {
	b.t.Helper()
	b.rest()
	js[bool](b, fmt.Sprintf(`veche.run.on(veche.run.state.now + %d), veche.frame(), true`, ms))
}

// runToBeat goes on to a beat of the scene at once.
func (b *tab) runToBeat(beat string) {
	b.t.Helper()
	b.rest()
	js[bool](b, fmt.Sprintf(`(r => { while (r.state.beat !== %q && !r.state.ended && !r.state.failed) r.on(Infinity, {stop: true});
		veche.frame(); return true; })(veche.run)`, beat))
	later[bool](b, pause)
}

// menuOf opens the menu of a server.
func (b *tab) menuOf(server int) {
	b.t.Helper()
	js[bool](b, fmt.Sprintf(`dispatchEvent(new CustomEvent("aim", {detail: {kind: "server", id: %d, x: 9, y: 9}}))`, server))
	b.mustSay("#menu h3", fmt.Sprint("S", server))
}

const leaderInPage = `veche.run.state.servers.find(s => s.up && s.role === "leader")`

// Goal: on a phone too, a reader goes from five servers to seven and down to three, and sees each joint
// configuration. A removed server offers no start, and its removal is said once.
func TestFreePlay_ChangesTheSize(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.size(390, 844)
	b.press("#scene")
	b.choose("#box", "Break it")
	b.mustSay("#box", "PreVote")
	b.press("#scene")
	b.choose("#box", "Free play")
	b.until(`document.querySelector("#box form")`, `"no form"`)
	js[bool](b, `document.getElementById("free-ui.free.seed").value = 7, document.querySelector("#box form").requestSubmit(), true`)
	b.mustSay("#beat-text", "right-click")
	b.runFor(1000)
	inOneStep := func(server int, item string, voters int) {
		t.Helper()
		b.menuOf(server)
		b.choose("#menu", item)
		b.mustSay("#gauge", "joint: S")
		b.until(`document.getElementById("play").getAttribute("aria-pressed") === "false"`, `"it plays"`)
		b.runFor(2000)
		b.until(fmt.Sprintf(`%s?.voters.length === %d`, leaderInPage, voters), leaderInPage+"?.voters")
	}
	for _, server := range []int{6, 7} {
		b.menuOf(server)
		b.choose("#menu", "Start the new server")
	}
	b.runFor(500)
	b.until(`document.querySelector("#cluster [data-server='6']").textContent.includes("not a member")`, `"S6 looks like a member"`)
	b.menuOf(1)
	b.choose("#menu", "Add S6 and S7 as learners")
	b.runFor(500)
	inOneStep(1, "Make S6 and S7 voters in one step", 7)
	b.size(1440, 900)
	b.mustShowAllLogs(7)
	var victim int
	for _, voters := range []int{5, 3} {
		victim = js[int](b, leaderInPage+`.voters.find(id => id !== `+leaderInPage+`.id)`)
		inOneStep(victim, " in one step", voters)
	}
	b.menuOf(victim)
	if text := b.text("#menu"); !strings.Contains(text, "never returns") || strings.Contains(text, "Start") {
		t.Errorf("a removed server offers: %s", text)
	}
	said := js[string](b, fmt.Sprintf(`document.querySelector("#events .removed").textContent + "|" +
		document.querySelector("#cluster [data-server='%d']").textContent`, victim))
	for part := range strings.SplitSeq(strings.ToLower(said), "|") {
		if strings.Count(part, "removed") != 1 {
			t.Errorf("the removal is said as %q", said)
		}
	}
	b.picture(artifacts(t), "three-of-seven", "light", 1440)
	b.quietModel(origin)
}

// mustShowAllLogs checks that the logs begin at index 1, and that no row needs scrolling.
func (b *tab) mustShowAllLogs(rows int) {
	b.t.Helper()
	const logs = `document.getElementById("logs")`
	b.until(fmt.Sprintf(`(e => e.start === 1 && e.scrollHeight <= e.clientHeight + 1 &&
		[...e.querySelectorAll(".v-logrow")].filter(r => r.checkVisibility()).length === %d)(%s)`, rows, logs),
		`(e => [e.start, e.scrollHeight, e.clientHeight])(`+logs+`)`)
}

// Goal: a server's menu offers only what can be done to it. Method: the preview of each item, for each kind of server.
func TestFreePlay_MenuOffersWhatCanBeDone(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&seed=7")
	b.size(1440, 900)
	b.runFor(1000)
	ids := js[[]int](b, `veche.run.state.servers.toSorted((a, b) => (b.role === "leader") - (a.role === "leader")).map(s => s.id)`)
	leader, follower, paused, down, outside, unused := ids[0], ids[1], ids[2], ids[3], ids[5], ids[6]
	for _, command := range []string{
		fmt.Sprintf("pause S%d 800ms", paused), fmt.Sprint("crash S", down), fmt.Sprint("join S", outside),
	} {
		if why := js[string](b, fmt.Sprintf(`veche.run.act(%q)`, command)); why != "" {
			t.Fatalf("%s: %s", command, why)
		}
	}
	for _, server := range []int{leader, follower, paused, down, outside, unused} {
		b.menuOf(server)
		previews := js[[]string](b, `(async () => {
			const aside = document.querySelector("#menu aside"), all = [];
			for (const item of document.querySelectorAll("#menu button")) {
				aside.replaceChildren();
				item.dispatchEvent(new Event("focus"));
				while (!aside.textContent) await new Promise(done => setTimeout(done, 20));
				all.push(item.textContent + ": " + aside.textContent);
			}
			return all;
		})()`)
		if len(previews) == 0 {
			t.Errorf("S%d has an empty menu", server)
		}
		for _, preview := range previews {
			if strings.Contains(preview, "cannot be done") {
				t.Errorf("S%d offers %s", server, preview)
			}
		}
		// The simulator accepts a second pause, and ignores it.
		offered := strings.Contains(strings.Join(previews, "\n"), "Pause it")
		if want := server == leader || server == follower || server == outside; offered != want {
			t.Errorf("S%d offers a pause: %v, want %v", server, offered, want)
		}
	}
}

// Goal: where no event lies ahead, the button for the next one says so, and only there. Method: all servers crash, and
// the reader goes back before that, and forwards again.
func TestFreePlay_ForwardSaysWhenNothingIsAhead(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&n=3&seed=7&a=0:start;500:slow-disk+S1+400ms;500:crash+S1;500:crash+S2;500:crash+S3&t=499")
	b.until(`veche.run.state.now === 499`, `veche.run.state.now`)
	js[bool](b, `(async () => {
		await import("./built/model/more.js"); // or else the sentence comes some clicks late
		const toast = document.getElementById("toast");
		for (let k = 0; k < 200 && toast.hidden; k++) {
			document.getElementById("forward").click();
			await new Promise(done => setTimeout(done, 20));
		}
		return true;
	})()`)
	b.mustSay("#toast", "No further event")
	if js[bool](b, `veche.run.state.servers.some(s => s.up)`) {
		t.Error("it is said while a server runs")
	}
}

// Goal: each refused change has its reason. Method: removals of the leader's followers, at each time after a heal.
func TestFreePlay_RefusalHasAReason(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=free&seed=7")
	b.size(1440, 900)
	refused := 0
	for after := 0; after <= 3000; after += 500 {
		b.address(fmt.Sprintf("#s=free&seed=7&a=0:start;1000:split+{S1+S2}|{S3+S4+S5};3000:heal;%d:change+remove+S4+@S1;%[1]d:change+remove+S4+@S3",
			3000+after))
		b.until(`veche.run.branch.actions.length === 5`, `veche.run.branch.actions.length`)
		b.runFor(1000)
		b.until(`document.querySelector("#events .answered")`, `document.getElementById("events").innerText`)
		for _, line := range js[[]string](b, `[...document.querySelectorAll("#events .answered.refused")].map(e => e.textContent)`) {
			if refused++; !regexp.MustCompile(`refused: \w+ \w+`).MatchString(line) ||
				strings.Contains(line, "too few") && !strings.Contains(line, "only after 3 s") { // all of them answer
				t.Errorf("%d ms after the heal: %q", after, line)
			}
		}
	}
	if refused == 0 {
		t.Error("no change was refused")
	}
}

// Goal: a first visitor sees the votes of the present election and why each is granted,
// and no reason names a rule that is left out.
func TestStory_TellsWhyAVoteIsGranted(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "")
	b.size(1440, 900)
	b.runToBeat("asks")
	b.mustSay("#events", `^[^\n]*\nS3 stands for election in term 2[^\n]*\s*$`)
	b.runToBeat("elected")
	b.until(`(list => [...list.querySelectorAll(".became_leader")].at(-1).getBoundingClientRect().bottom <=
		list.getBoundingClientRect().bottom)(document.getElementById("events"))`, `"the last line is out of sight"`)
	b.mustSay("#events", `S\d votes for S3 in term 2: it has voted for no other, and S\d's log is not behind its own`)
	b.picture(artifacts(t), "first-votes", "light", 1440)
	b.address("#s=two-masters-one-term")
	b.runFor(2000)
	b.mustSay("#events", `in term 1: S\d's log is not behind`)
	b.quietModel(origin)
}

// Goal: another run of a scene has facts in place of the scene's captions, and a story that cannot go on says
// so in a sentence, and offers the way back.
func TestStory_InAnotherRun(t *testing.T) {
	testenv.Parallel(t)
	b, origin := openModel(t, "#s=master-crash")
	b.size(1440, 900)
	b.runToBeat("leader")
	b.mustSay("#beat-text", "221 ms")
	b.address("#s=master-crash&seed=5")
	b.runToBeat("leader")
	b.mustSay("#beat-text", `^This is not the scene’s own run.* S3 leads term 2\. Last event: S3 LEADS term 2\D*$`)

	b.address("#s=master-crash")
	b.press("#lab")
	b.until(`document.querySelector("#box input[value=prevote]")`, `"no switch"`)
	b.press("#box input[value=prevote]")
	b.choose("#box", "Run it")
	b.until(`veche.run.state.without.length`, `location.hash`)
	b.runFor(20_000)
	b.mustSay("#beat-text", `^With these rules and random numbers, the story cannot go on\.[^;]*$`)
	b.choose("#tries", "The scene as it is told")
	b.until(`!veche.run.state.without.length && !veche.run.state.failed`, `location.hash`)
	b.quietModel(origin)
}

// Goal: in Russian, a broken promise has no English word, and nothing calls a term «срок».
func TestStory_ViolationsInRussian(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=master-crash")
	b.size(1440, 900)
	for _, id := range []string{"two-masters-one-term", "break-step-down", "figure-8-counted", "amnesia-lie"} {
		if len(b.playThere(id, "ru").Broken) == 0 {
			t.Fatalf("%s breaks nothing", id)
		}
		const told = `[...document.querySelectorAll("#events .broken, #promises .v-broken:not([hidden])")]
			.map(e => e.textContent + " " + e.title).join("\n")`
		b.until(`/НАРУШ/.test(`+told+`) && !/\b[a-z]{3}|срок/.test(`+told+`)`, told)
	}
}

// Goal: a shared branch opens with its lanes, and the progress of a long link goes away with its end.
func TestLink_OpensABranchWhole(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "")
	b.size(1440, 900)
	b.address("#s=master-crash&a=300:crash+S2&t=400")
	b.mustSay("#branches", "S2")
	js[bool](b, `window.toasts = 0, new MutationObserver(() => toasts++).observe(document.getElementById("toast"), {childList: true}), true`)
	b.address("#s=free&n=9&t=400000")
	b.until(`veche.run.state.now >= 400000`, `veche.run.state.now`)
	if js[bool](b, `toasts === 0 || !document.getElementById("toast").hidden`) {
		t.Errorf("after %d reports of progress, the toast says %q", js[int](b, `toasts`), b.text("#toast"))
	}
}

// Goal: a phone on its side has room for the cluster.
func TestPhone_InLandscape(t *testing.T) {
	testenv.Parallel(t)
	b, _ := openModel(t, "#s=two-masters")
	b.runToBeat("reads")
	const cluster = `document.getElementById("cluster")`
	for _, size := range [][2]int64{{844, 390}, {915, 412}} {
		b.size(size[0], size[1])
		b.until(cluster+`.clientHeight >= 280 && `+cluster+`.textContent.includes("C4")`,
			cluster+`.clientHeight + `+cluster+`.textContent`)
	}
}
