package zoocfg

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/zkfile"
)

// A kind says how much a line of the advice matters.
type kind int

const (
	needed   kind = iota // the operator has to do something before the start
	opens                // more clients get in than before
	differs              // any other change
	unknown              // a key that this package does not know
	settled              // the reason for a flag that is printed
	unneeded             // a key without a consequence
)

var labels = [...]string{needed: "to do", opens: "OPENS", differs: "differs", unknown: "unknown", settled: "in flags", unneeded: "unneeded"}

// An advice collects flags and remarks. Each step takes the settings that it accounts for, and the last one lists the rest.
type advice struct {
	*Settings
	left  map[string]string
	tree  *survey
	flags []string
	lines [len(labels)][]string

	// These say what the flags do so far.
	plain     bool              // there is a port without TLS
	certifies bool              // there is a port that requires certificates
	required  bool              // clients must log in
	users     map[string]string // of the JAAS file; nil without one
}

// Advise returns the flags that match the settings and the data of the member with a myid, which may be empty, and lists what differs.
func (s *Settings) Advise(c *zkfile.Contents, myID string) string {
	a := &advice{Settings: s, left: maps.Clone(s.values), tree: surveyOf(c.Tree)}
	a.lines[differs] = slices.Clone(s.notes)
	switch {
	case s.config == "":
		a.say(needed, "name zoo.cfg with --zookeeper-config. The data do not show whether ZooKeeper required logins or certificates, or listened at one address only")
	case !s.hasJVM:
		a.say(needed, "if ZooKeeper's JVM has flags like -Djute.maxbuffer or some for logins, name their file with --zookeeper-jvm-flags")
	case !s.namesJVM:
		a.say(needed, "if the JVM also gets flags from elsewhere, like /etc/default/zookeeper or a unit of systemd, name all files with --zookeeper-jvm-flags. Such flags may require logins")
	}
	for _, key := range s.unread {
		a.say(needed, "%s: its value comes from a variable or a command, so it is NOT in the flags, even if it kept clients out. Give --zookeeper-jvm-flags a file with the value itself", key)
	}
	a.ports(c.Servers, myID)
	a.timeouts(c.Timeouts)
	a.bounds()
	a.logins()
	a.entries(a.algorithm())
	a.behaviours()
	if a.tree.protected.count > 0 || a.required || a.certifies {
		a.say(opens, "ACLs and logins cover only ZooKeeper's ports. Whoever reaches --listen-client or --listen-peer can read all nodes, unless those ports are protected too")
	}
	a.rest()
	return a.text()
}

// take returns the value of a setting, or "", and marks it as accounted for.
func (a *advice) take(key string) string {
	delete(a.left, key)
	return a.values[key]
}

// number is take for a key of checkNumbers.
func (a *advice) number(key string, unset int64) int64 {
	if n, err := parseNumber(key, a.take(key)); err == nil {
		return n
	}
	return unset
}

// isOn is take for a switch.
func (a *advice) isOn(key string) bool {
	value := strings.ToLower(a.take(key))
	if value != "" && value != "true" && value != "false" {
		a.say(differs, "%s: ZooKeeper takes any value but a bare true for false, and so do the flags", key)
	}
	return value == "true"
}

func (a *advice) flag(name string, value any) {
	a.flags = append(a.flags, "--"+name+"="+cli.Word(fmt.Sprint(value)))
}

func (a *advice) say(k kind, format string, args ...any) {
	a.lines[k] = append(a.lines[k], fmt.Sprintf(format, args...))
}

func (a *advice) text() string {
	var b strings.Builder
	if len(a.flags) > 0 {
		fmt.Fprintf(&b, "These flags of veche serve match %s:\n", printable(strings.Join(append([]string{"the data"}, a.files...), ", ")))
		for i := range a.flags {
			a.flags[i] = printable(a.flags[i])
		}
		fmt.Fprintf(&b, "  %s\n", strings.Join(a.flags, " \\\n  "))
	}
	heading := "Compared with ZooKeeper:\n"
	for k, lines := range a.lines {
		for _, line := range lines {
			fmt.Fprintf(&b, "%s  %-9s %s\n", heading, labels[k], printable(line))
			heading = ""
		}
	}
	return b.String()
}

// printable replaces the characters with which a file could begin a line or control a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
