package stopping

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const sec, ms = second, second / 1000

// A program is a process, and how it behaves.
type program struct {
	Process
	ends    Time // when it exits; 0 for never
	drain   Time // how long after its signal it exits; -1 for never
	awaits  bool // it does not exit before its children
	signals int
}

// parse reads a tree. Each word is a process, with a dot for each ancestor, and the first one is the command.
// After its name and a colon come letters: it has a handler, is a shell, ignores the signal, has a group of its own, is
// a daemon, waits for its children, takes 2 s to end after its signal, or never ends by it. @N is its end by itself.
// A daemon leads its session, unless it has forked twice (f). With a, it comes from a health check.
func parse(tree string) (all []*program) {
	var above []*program
	for i, word := range strings.Fields(tree) {
		depth := strings.Count(word, ".")
		word, end, _ := strings.Cut(word[depth:], "@")
		name, letters, _ := strings.Cut(word, ":")
		has := func(letter string) bool { return strings.Contains(letters, letter) }
		p := &program{awaits: has("w"), Process: Process{
			PID: i + 1, Name: name, Group: 1, Command: i == 0, Handles: has("h"), Shell: has("s"), Ignores: has("i"),
		}}
		if depth > 0 {
			p.Parent, p.Group, p.Daemon = above[depth-1].PID, above[depth-1].Group, above[depth-1].Daemon
			p.Session = above[depth-1].Session
		}
		if p.Aside = has("a"); has("f") {
			p.Session = 100 + p.PID
		} else if has("d") {
			p.Session = p.PID
		}
		if p.Daemon = p.Daemon || has("d"); has("g") || has("d") {
			p.Group = p.PID
		}
		if has("2") {
			p.drain = 2 * sec
		} else if has("n") || has("i") {
			p.drain = -1
		}
		seconds, _ := strconv.Atoi(end) // 0 without one
		p.ends = Time(seconds) * sec
		above, all = append(above[:depth], p), append(all, p)
	}
	return all
}

// A scene is a term whose events begin at 1 s.
type scene struct {
	Settings
	tree       string
	asks       []Time
	interrupts []Time
	limit      Limit
}

// play returns what happens within a minute, such as "1s: a b; 9s: kill". A plain SIGTERM has a star.
// check sees each signal, and the kill as a nil program.
func (x scene) play(check func(now Time, to *program, alive []*program)) (string, *Stop) {
	x.Whom = cmp.Or(x.Whom, Auto)
	s, alive, story, next := New(x.Settings), parse(x.tree), []string{}, Time(0)
	for now := sec; now <= 60*sec; now += 50 * ms {
		alive = survivors(alive, now)
		var look Look
		for _, p := range alive {
			look = append(look, p.Process)
		}
		var d Decision
		var signals []Signal
		switch {
		case slices.Contains(x.asks, now):
			signals, next = s.Ask(now, look), now
		case slices.Contains(x.interrupts, now):
			s.Interrupt(now, look)
			next = now
		case next == 0 && (look.ended() || x.limit != Limit{}):
			next = now
		}
		if next != 0 && now >= next {
			d = s.Step(now, look, x.limit)
			next = d.Next
		}
		var names []string
		for _, sig := range append(signals, d.Signals...) {
			p := alive[slices.IndexFunc(alive, func(p *program) bool { return p.ID == sig.To })]
			if !x.Inert || sig.Plain || p.Handles {
				if p.signals++; p.drain >= 0 {
					p.ends = min(cmp.Or(p.ends, 3600*sec), now+p.drain)
				}
				check(now, p, alive)
			}
			names = append(names, p.Name+map[bool]string{true: "*"}[sig.Plain])
		}
		killed := d.Kill || now == x.limit.Kill
		if killed {
			check(now, nil, alive)
			names = append(names, map[bool]string{true: "kill", false: "end"}[len(alive) > 0])
		}
		if len(names) > 0 {
			story = append(story, fmt.Sprintf("%v: %s", time.Duration(now-now%(sec/2)), strings.Join(names, " ")))
		}
		if killed {
			break
		}
	}
	return strings.Join(story, "; "), s
}

// survivors removes the programs that have ended, and makes orphans of their children.
func survivors(all []*program, now Time) []*program {
	for _, p := range slices.Backward(slices.Clone(all)) {
		isChild := func(q *program) bool { return q.Parent == p.PID }
		if p.ends == 0 || now < p.ends || p.awaits && slices.ContainsFunc(all, isChild) {
			continue
		}
		for _, q := range all {
			if isChild(q) {
				q.Parent = 0
			}
		}
		all = slices.DeleteFunc(all, func(q *program) bool { return q == p })
	}
	return all
}

func (x scene) mustGive(t *testing.T, name, want string) *Stop {
	t.Helper()
	got, s := x.play(func(Time, *program, []*program) {})
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", name, got, want)
	}
	return s
}

// Goal: at a planned stop, each process gets the signal from the one that can best tell when.
func TestAsk_TellsInOrder(t *testing.T) {
	for name, c := range map[string]struct {
		whom       Whom
		tree, want string
	}{
		"a pool":                 {Auto, "pool:h2 .worker", "1s: pool; 3s: worker; 3s: end"},
		"the trap of a task":     {Auto, "queue:h2 .task:hs@3 ..step@3", "1s: queue; 3s: end"},
		"the orphan of a task":   {Auto, "pool:h2 upload", "1s: pool; 3s: upload; 3s: end"},
		"no handler":             {Auto, "flock .worker:h2 ..step@3", "1s: flock worker; 3s: end"},
		"a script with a trap":   {Auto, "sh:hsw .worker:h2 ..step@3", "1s: sh worker; 3s: end"},
		"the orphan of a script": {Auto, "sh:hs2 helper", "1s: sh helper; 3s: end"},
		"another group":          {Auto, "sh:hsw .timeout:hg2 ..worker@3", "1s: sh timeout; 3s: end"},
		"a sigwait":              {Auto, "tini:2 .worker:g@3", "1s: tini; 3s: end"},
		"a wrapper that ends":    {Auto, "flock .timeout:hg2", "1s: flock; 1s: timeout; 3s: end"},
		"below a script":         {Auto, "sh:hsw .npm:h2 ..sh:s@2 ...job .tee:i@5", "1s: sh npm tee*; 3s: job; 5s: end"},
		"a task that detaches":   {Auto, "pool:h2 .task@2 ..upload", "1s: pool; 3s: upload; 3s: end"},
		"a tunnel":               {Auto, "sh:s .worker:h2 .ssh:d", "1s: sh worker; 3s: ssh*; 3s: end"},
		"a daemon's workers":     {Auto, "sh:s master:hd2 .worker@3", "1s: sh; 1s: master*; 3s: end"},
		"those that do not end":  {Auto, "sh:s .a:hn ..b:n .ssh:dn", "1s: sh a; 9s: b; 9.5s: ssh*; 10s: kill"},
		"a relay hangs":          {Auto, "sudo:hw .sh:hsw ..worker", "1s: sudo"},
		"unless all are told":    {All, "sudo:hw .sh:hsw ..worker ssh:d", "1s: sudo sh worker; 1s: ssh*; 1s: end"},
		"a script that forwards": {Command, "sh:hs2 .worker@3", "1s: sh; 3s: end"},
		"and what it has left":   {Command, "sh:hs2 .helper", "1s: sh; 3s: helper; 3s: end"},
		"a deaf sleep":           {Auto, "worker:h2 .sleep:i", "1s: worker; 3s: sleep* kill"},
	} {
		twice := []Time{sec, 3 * sec / 2}
		scene{Whom: c.whom, Timeout: DefaultTimeout, tree: c.tree, asks: twice}.mustGive(t, name, c.want)
	}
}

// Goal: a run waits for all that it leaves behind, and is cut if it has to stop any of that but a daemon.
func TestStep_EndsARun(t *testing.T) {
	at := func(seconds ...Time) []Time { return seconds }
	for name, c := range map[string]struct {
		scene
		want, cut string
	}{
		"nothing":            {scene{tree: "sh@1"}, "1s: end", ""},
		"a reader":           {scene{tree: "sh@1 .xz@8"}, "8s: end", ""},
		"a slow one":         {scene{tree: "sh@1 .timeout:hg ..xz"}, "9s: timeout xz; 9s: end", "timeout[2] xz[3]"},
		"a deaf one":         {scene{tree: "sh@1 .xz:i"}, "9s: xz*; 10s: kill", "xz[2]"},
		"a daemon":           {scene{tree: "sh@1 agent:d"}, "9s: agent*; 9s: end", ""},
		"a tunnel":           {scene{tree: "sh@1 .scp:n ssh:d"}, "9s: scp; 9.5s: ssh*; 10s: kill", "scp[2]"},
		"behind su":          {scene{tree: "su@1 .sh:ds@1 ..xz"}, "9s: xz*; 9s: end", "xz[3]"},
		"and in time":        {scene{tree: "su@1 .sh:ds@1 ..xz@5"}, "5s: end", ""},
		"and an agent":       {scene{tree: "su@1 .sh:ds@1 ..agent:d"}, "9s: agent*; 9s: end", ""},
		"a leader that ends": {scene{tree: "sh@1 .script:ds@3 ..xz"}, "9s: xz*; 9s: end", "xz[3]"},
		"forked twice":       {scene{tree: "sh@1 epmd:df"}, "9s: epmd*; 9s: end", "epmd[2]"},
		"by a health check":  {scene{tree: "sh@1 epmd:dfa"}, "9s: epmd*; 9s: end", ""},
		"a daemon's worker":  {scene{tree: "sh@1 master:dh .worker"}, "9s: master*; 9s: worker*; 9s: end", ""},
		"a sidecar": {scene{tree: "sh:s .job:h2 pool:df", asks: at(sec)},
			"1s: sh job; 3s: pool*; 3s: end", "pool[3]"},
		"a killed loop":      {scene{tree: "sh@1 sleep"}, "1s: sleep* kill", ""},
		"and a log":          {scene{tree: "sh@1 sleep tee@2"}, "1s: sleep*; 2s: end", ""},
		"a loop":             {scene{tree: "sh@1 .loop:s ..sleep"}, "9s: loop sleep; 9s: end", "loop[2] sleep[3]"},
		"a late SIGTERM":     {scene{tree: "sh@1 .xz@8", asks: at(2 * sec)}, "8s: end", ""},
		"a stopped run":      {scene{tree: "job:h2 .xz", asks: at(sec)}, "1s: job; 3s: xz; 3s: end", "xz[2]"},
		"Ctrl-C":             {scene{tree: "sh@1 .tail", interrupts: at(2 * sec)}, "2s: tail; 2s: end", "tail[2]"},
		"one before the end": {scene{tree: "sh@2 .job:h@4 .tail:i", interrupts: at(sec)}, "2s: tail*; 11s: kill", "tail[3]"},
	} {
		c.Timeout, c.Run = DefaultTimeout, true
		if got := c.mustGive(t, name, c.want).Cut().String(); got != c.cut {
			t.Errorf("%s: the cut is %q, want %q", name, got, c.cut)
		}
	}
	if s := (scene{Run: true, tree: "sh@1 .tail"}).mustGive(t, "no timeout", "1s: tail; 1s: end"); s.Cut() != nil {
		t.Errorf("without a timeout, the cut is %v", s.Cut())
	}
}

// Goal: a leader that has exited, and is not reaped yet, no longer covers the work in its session.
func TestStep_TakesNoDeadLeaderForALivingOne(t *testing.T) {
	all, s := parse("su .sh:d ..xz"), New(Settings{Timeout: DefaultTimeout, Run: true})
	all[1].Dying = true
	if s.Step(sec, Look{all[1].Process, all[2].Process}, Limit{}); s.Settled() {
		t.Error("the run is settled")
	}
	if s.Step(sec, Look{all[1].Process}, Limit{}); !s.Settled() {
		t.Error("a daemon that ends is a part of the run")
	}
}

// Goal: a daemon that is older than the command is no part of its run.
func TestBegin_ExemptsWhatIsThereAlready(t *testing.T) {
	all, s := parse("gate epmd:df xz:df"), New(Settings{Timeout: DefaultTimeout, Run: true})
	s.Begin(Look{all[0].Process, all[1].Process})
	for _, now := range []Time{sec, sec + DefaultTimeout} {
		s.Step(now, Look{all[1].Process, all[2].Process}, Limit{})
	}
	if got := s.Cut().String(); got != "xz[3]" {
		t.Errorf("the cut is %q", got)
	}
}

// Goal: a process on which the signal has no effect gets SIGTERM before its kill, but a wrapper lasts with its server.
func TestStep_ReplacesAnInertSignal(t *testing.T) {
	for tree, want := range map[string]string{
		"server:h2 .worker":           "1s: server; 3s: worker*; 3s: end",
		"sh:s@3 .server:h2 .worker":   "1s: sh server worker; 11s: worker*; 11s: end",
		"sh:sw@1 .server:hn@20":       "1s: sh server; 20s: end",
		"sh:hs .tini:w@1 ..server:h2": "1s: sh tini server; 3s: end",
	} {
		scene{Timeout: DefaultTimeout, Inert: true, tree: tree, asks: []Time{sec}}.mustGive(t, tree, want)
	}
	lost := scene{Timeout: DefaultTimeout, Inert: true, Run: true, tree: "server:h .worker", limit: Limit{sec, 3 * sec}}
	if lost.mustGive(t, "a lost term", "1s: server worker; 1s: worker*; 1s: end").Cut() == nil {
		t.Error("the run is not cut")
	}
}

// Goal: the next master does not wait for what a crashed service has left.
func TestStep_KillsAfterACrash(t *testing.T) {
	scene{Timeout: DefaultTimeout, tree: "server@1 .worker agent:d"}.mustGive(t, "a crash", "1s: kill")
}

// Goal: a second Ctrl-C ends the wait, but the copy of the first one that a wrapper has forwarded does not.
func TestInterrupt_HurriesUnlessItIsACopy(t *testing.T) {
	for again, want := range map[Time]string{5 * sec / 2: "6s: end", 3 * sec: "3s: worker; 3s: end"} {
		both := []Time{2*sec - 100*ms, again}
		scene{Timeout: DefaultTimeout, tree: "npm@2 .worker:h@6", interrupts: both}.mustGive(t, want, want)
	}
}

// Goal: before the kill at the end of a term, all get the signal, whatever the settings say.
func TestStep_MakesTheLastCalls(t *testing.T) {
	const tree = "pool:hn .worker:n .other:gn ssh:dn"
	lost := scene{Whom: Command, Timeout: 3600 * sec, tree: tree, limit: Limit{sec, 3 * sec}}
	lost.mustGive(t, "a lost term", "1s: pool worker other; 2s: ssh*; 3s: kill")
	yield := scene{Timeout: 3600 * sec, tree: tree, asks: []Time{sec}, limit: Limit{28 * sec, 30 * sec}}
	if !yield.mustGive(t, "a yield", "1s: pool; 28s: worker other; 29s: ssh*; 30s: kill").Late() {
		t.Error("the workers do not count as late")
	}
	run := scene{Run: true, Timeout: 3600 * sec, tree: "sh@1 agent:dn", limit: Limit{2 * sec, 4 * sec}}
	if !run.mustGive(t, "a run", "3s: agent*; 4s: kill").Settled() {
		t.Error("a run that has left only a daemon is not settled")
	}
}

// Goal: the rules hold for any tree, settings and events.
func TestStop_KeepsItsRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seconds := rapid.Map(rapid.IntRange(1, 20), func(n int) Time { return Time(n) * sec })
		x := scene{
			Whom: rapid.SampledFrom([]Whom{Auto, Command, All}).Draw(t, "whom"), Run: rapid.Bool().Draw(t, "run"),
			Timeout: seconds.Draw(t, "timeout") - sec, asks: rapid.SliceOfN(seconds, 0, 2).Draw(t, "asks"),
			interrupts: rapid.SliceOfN(seconds, 0, 2).Draw(t, "interrupts"), Inert: rapid.Bool().Draw(t, "inert"),
		}
		if rapid.Bool().Draw(t, "lost") {
			x.limit.Call = seconds.Draw(t, "call")
			x.limit.Kill = x.limit.Call + 2*sec
		}
		end := seconds.Draw(t, "end")
		x.tree = fmt.Sprintf("p:%s@%d", rapid.StringMatching("h?s?[2n]?").Draw(t, "command"), end/sec)
		for depth, n := 0, rapid.IntRange(0, 6).Draw(t, "processes"); n > 0; n-- {
			depth = rapid.IntRange(0, depth+1).Draw(t, "depth")
			x.tree += " " + strings.Repeat(".", depth) + rapid.StringMatching("p:[hi]?s?(g|d|df)?w?[2n]?(@[1-9])?").Draw(t, "p")
		}
		over, stoppedLate := false, false
		story, s := x.play(func(now Time, to *program, alive []*program) {
			runs := slices.ContainsFunc(alive, func(p *program) bool { return p.Command })
			untold := func(p *program) bool { return p.signals == 0 }
			works := func(p *program) bool { return !p.Daemon }
			switch over = to == nil; {
			case over && now > end+x.Timeout+KillDelay+pauseMax:
				t.Fatalf("the kill is at %v", now)
			case over:
				stoppedLate = stoppedLate || slices.ContainsFunc(alive, works) && now != x.limit.Kill
				crash, wraps := !x.Run && now <= end+pauseMax && !runs, x.Inert && (runs || now <= end+pauseMax)
				if !crash && !wraps && slices.ContainsFunc(alive, untold) {
					t.Fatalf("a process is killed without a signal at %v", now)
				}
			case to.signals > 1:
				t.Fatalf("%d gets a second signal at %v", to.PID, now)
			case to.Daemon && !x.Inert && slices.ContainsFunc(alive, func(p *program) bool { return works(p) && untold(p) }):
				t.Fatalf("the daemon %d does not come last at %v", to.PID, now)
			default:
				stoppedLate = stoppedLate || !runs && (works(to) || to.Session > 100) && !to.Ignores
			}
		})
		if !over || x.Run && x.Timeout > 0 && stoppedLate && s.Cut() == nil {
			t.Fatalf("%q gives %q, and the cut %v", x.tree, story, s.Cut())
		}
	})
}
