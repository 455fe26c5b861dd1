package whole

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/rules/election"
)

const (
	sawDeposed = "a refused put of an old master"
	sawReason  = "the reason of an earlier term in the history"

	job = "app/job"
	// ownerKey has the name of the group whose master has written it. It shows if two deployments mix.
	ownerKey = "app/owner"
)

// An application is a candidate by docs/reference/protocol.md, and the worst that this allows: its job works to the
// deadline even if it is told to stop or the steward dies, and it keeps writing with its last token.
type application struct {
	*masters
	machine string
	steward *testbed.Application

	rules   election.Deadlines
	held    *election.Held // nil between terms
	since   time.Duration  // when the last job began
	token   int64          // of that job
	yieldBy time.Duration  // when a job that gives way has ended; otherwise 0
	puts    []write        // by their numbers
	gets    []lookup       // by their numbers
}

// A write is a put of an application.
type write struct {
	key   string
	token int64
	late  bool // a later term had begun before it
}

// campaign plays the application of a steward that has just started, until that ends.
func (m *masters) campaign(machine *testbed.Member) {
	a, ended := &application{masters: m, machine: machine.Name, steward: machine.App()}, make(chan struct{})
	m.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		a.work()
	}()
}

func (a *application) work() {
	a.steward.Say("campaign %s %s", job, a.machine)
	a.steward.Say("follow %s", ownerKey)
	for asks, puts := time.Tick(ttl/10), time.Tick(ttl/2); ; a.review() {
		select {
		case line, more := <-a.steward.Lines:
			if !more {
				return
			}
			a.hear(strings.Fields(line))
		case <-asks:
			a.ask()
		case <-puts:
			a.get()
			a.put()
		case <-a.T.Context().Done():
			return
		}
	}
}

func (a *application) clock() election.Time { return election.Time(a.now()) }

func (a *application) ask() { a.steward.Say("ask %d", a.rules.Ask(a.clock())) }

func (a *application) put() {
	if a.token != 0 && !a.onlyElects {
		w := write{ownerKey, a.token, a.lastToken() > a.token}
		if a.stores {
			w.key = fmt.Sprintf("app/%d/%d", a.token, len(a.puts))
		}
		a.steward.Say("put %d %s %d %s %s", len(a.puts), job, a.token, w.key, a.name)
		a.puts = append(a.puts, w)
	}
}

func (a *application) hear(words []string) {
	number := func(k int) int64 {
		n, err := strconv.ParseInt(words[k], 10, 64)
		if err != nil {
			a.violated("%s says %q", a.machine, words)
		}
		return n
	}
	switch words[0] {
	case "elected":
		if a.held != nil {
			a.done()
		}
		a.held = a.rules.Elected(job, number(2))
		a.ask()
	case "valid":
		for _, t := range a.rules.Promised(a.clock(), uint64(number(1)), number(2)) {
			a.since, a.token = a.now(), t.Token
			a.begin(term{a, t.Token, time.Duration(t.Deadline)})
			a.get()
			a.steward.Say("history 0 %s", job)
		}
	case "terms":
		a.checkHistory(words[2:])
	case "stop": // no client deletes a master's key, so not even "deleted" excuses an overlap
		a.rules.Stop(a.clock(), job, number(2), election.Lapsed)
	case "ready", "unready":
		select {
		case a.readiness <- strings.Join(words[2:], " "):
		default:
		}
	case "yield":
		a.yieldBy = a.now() + ttl
	case "ok":
		a.acknowledged(a.puts[number(1)])
		if a.saw("a master's put in " + a.name); a.puts[number(1)].late {
			a.violated("the put %s of %s has succeeded after a later term had begun", words[1], a.machine)
		}
	case "got":
		a.got(a.gets[number(1)], len(words) > 2)
	case "deposed":
		a.saw(sawDeposed)
	case "value":
		if len(words) > 2 && words[2] != a.name {
			a.violated("%s of %s reads the data of %s", a.machine, a.name, words[2])
		}
	}
}

// checkHistory checks the terms in an answer: only the newest may last, and its own term has its name.
func (a *application) checkHistory(words []string) {
	for k, t := range slices.Collect(slices.Chunk(words, 7)) {
		master, token, reason := t[1], t[2], t[5]
		own := token == strconv.FormatInt(a.token, 10)
		if k > 0 && reason == "%" || own && master != a.machine {
			a.violated("%s has had the token %d, and reads the history %q", a.machine, a.token, words)
		}
		if reason != "%" && reason != "unknown" {
			a.saw(sawReason)
		}
	}
}

// review ends the term if it has run out or has lasted for long enough, and otherwise records its deadline.
func (a *application) review() {
	if ending, _ := a.rules.Expire(a.clock()); len(ending) > 0 {
		a.steward.Say("stopping %s %d", job, a.held.Token)
	}
	switch tenure := time.Duration(a.tenure.Load()); {
	case a.held == nil:
	case a.held.Phase == election.Running && a.yieldBy != 0 && a.now() > a.yieldBy:
		a.saw("a term that stayed valid while it gave way")
		a.done()
	case a.held.Phase == election.Ending && !a.held.Valid(a.clock()),
		a.held.Phase == election.Running && tenure != 0 && a.now() > a.since+tenure:
		a.done()
	default:
		a.update(term{a, a.held.Token, time.Duration(a.held.Deadline)})
	}
}

func (a *application) done() {
	a.rules.Done(a.held)
	a.update(term{a, a.held.Token, 0})
	a.steward.Say("done %s %d stopped", job, a.held.Token)
	a.held, a.yieldBy = nil, 0
}
