package whole

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// adviceAfter is for how long a team may have no master and no advice, while a majority of its list runs.
const adviceAfter = 30 * time.Second

// A remedy is a kind of advice, and what a person does who reads it at a node. It gets the parts of the text.
type remedy struct {
	name   string
	text   *regexp.Regexp
	follow func(t *team, at *testbed.Member, list string, parts []string)
}

// goOn matches advice that the rest of a deploy follows.
var goOn = regexp.MustCompile(`go on|with the directories that they had last|first members have met, and waits for`)

// remedies are in the order in which a team prefers them. The directories that are missing are lost.
var remedies = []remedy{
	{"correct the list", regexp.MustCompile(`Correct the list, and restart the node`),
		func(t *team, at *testbed.Member, list string, _ []string) { t.launch(at.Name, list) }},
	{"recover", regexp.MustCompile(`first make sure .* Then stop (\w+), run veche recover --data-dir (\S+) --yes, and`),
		(*team).recoverAsAdvised},
	{"move directories away", regexp.MustCompile(`first make sure .* Then stop ([\w, ]+), move .* away, and start`),
		func(t *team, _ *testbed.Member, list string, parts []string) {
			names := strings.ReplaceAll(parts[1], ", ", "")
			t.stop(names)
			t.wipe(names)
			t.launch(names, list)
		}},
}

// advice returns why a node is not ready. It checks that the log and the status have the same text.
func (t *team) advice(m *testbed.Member) string {
	t.Helper()
	why := t.unready(m)
	if r := t.statusAtPeerPort(m); !slices.Contains(r.Warnings, why) && r.List.Unready != why {
		t.violated("%s is unready because of %q, but its status has %q", m, why, r.Warnings)
	}
	if !strings.Contains(m.Log(), why) {
		t.violated("%s is unready because of %q, and has not logged that", m, why)
	}
	return why
}

// statusAtPeerPort asks as veche status --peers does. With certificates, that needs the keys of a member.
func (t *team) statusAtPeerPort(m *testbed.Member) *api.StatusReport {
	t.Helper()
	ctx := t.Context()
	for _, flag := range m.Flags {
		if dir, ok := strings.CutPrefix(flag, "--tls="); ok {
			keys, err := secure.Open(dir, nil)
			t.must(err)
			ctx = secure.NewContext(ctx, keys)
		}
	}
	r, err := view.FetchReport(ctx, m.PeerAddr())
	t.must(err)
	return r
}

// mustAdvise waits until advice has had the time to appear, and returns that of a node, which must have all parts.
func (t *team) mustAdvise(name rune, parts ...string) string {
	t.Helper()
	t.node(name).MustLog(parts...)
	why := t.advice(t.node(name))
	for _, part := range parts {
		if !strings.Contains(why, part) {
			t.Fatalf("%c advises %q, want %q", name, why, part)
		}
	}
	return why
}

// hasMaster reports whether there is a master within adviceAfter. A term that was left behind does not count.
func (t *team) hasMaster() bool {
	t.Helper()
	t.Pass(ttl)
	for end := t.now() + adviceAfter - ttl; t.masters.present() == ""; t.Pass(ttl / 4) {
		if t.now() >= end {
			return false
		}
	}
	return true
}

func (t *team) mustHaveMaster() {
	t.Helper()
	if !t.hasMaster() {
		t.Fatalf("there is no master: %q", t.reasons())
	}
}

// mustNotAdviseRecovery checks the nodes that run. The caller knows that a leader answers them.
func (t *team) mustNotAdviseRecovery() {
	t.Helper()
	for _, m := range t.machines {
		if why := t.unready(m); strings.Contains(why, "recover") {
			t.violated("%s advises a recovery beside a leader: %s", m, why)
		}
	}
}

// attend is a step of a deploy that is not over. If a majority of the list runs and has no master, a node must say that
// the deploy is to go on.
func (t *team) attend(list string) {
	t.Helper()
	running := slices.DeleteFunc(t.nodes(list), func(m *testbed.Member) bool { return !m.Runs() })
	if 2*len(running) <= len(list) {
		return
	}
	if t.hasMaster() {
		t.Pass(ttl) // for each node to look again
		t.mustNotAdviseRecovery()
		return
	}
	if !slices.ContainsFunc(t.machines, func(m *testbed.Member) bool { return goOn.MatchString(t.unready(m)) }) {
		t.Fatalf("there is no master, and no node says to go on: %q", t.reasons())
	}
	t.saw("the advice to go on")
}

// followAdvice ends a deploy. For as long as there is no master, a node must give advice, which the team follows.
func (t *team) followAdvice(list string) {
	t.Helper()
	for range len(list) + 1 { // each node may need its own
		if t.hasMaster() {
			return
		}
		if !slices.ContainsFunc(remedies, func(r remedy) bool { return t.try(r, list) }) {
			break
		}
	}
	t.Fatalf("there is no master, and no advice that helps: %q", t.reasons())
}

// try follows a remedy, and reports false if no node advises it.
func (t *team) try(r remedy, list string) bool {
	t.Helper()
	at := slices.IndexFunc(t.machines, func(m *testbed.Member) bool { return r.text.MatchString(t.unready(m)) })
	if at < 0 {
		return false
	}
	m := t.machines[at]
	why := t.advice(m)
	t.Notef("follow the advice of %s: %s", m, why)
	r.follow(t, m, list, r.text.FindStringSubmatch(why))
	t.saw("the advice to " + r.name)
	return true
}

// recoverAsAdvised runs the line that a node has printed. The other nodes must not ask for a recovery of their own.
func (t *team) recoverAsAdvised(at *testbed.Member, list string, parts []string) {
	t.Helper()
	if parts[1] != at.Name || parts[2] != at.Dir() {
		t.Fatalf("%s advises to recover %s in %s", at, parts[1], parts[2])
	}
	for _, m := range t.machines {
		if why := t.unready(m); strings.Contains(why, "recover") && !strings.Contains(why, "Then stop "+at.Name+", run") {
			t.violated("%s wants to be recovered, but %s advises: %s", at, m, why)
		}
	}
	t.stop(at.Name)
	at.Recover()
	t.launch(at.Name, list)
}

func (t *team) reasons() (all []string) {
	for _, m := range t.machines {
		all = append(all, m.Name+": "+t.unready(m))
	}
	return all
}
