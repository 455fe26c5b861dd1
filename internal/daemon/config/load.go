package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
)

// An assignment gives a setting a value, as a flag, a variable or a line of a file.
type assignment struct {
	name   string       // of flag, or else as in etcd
	flag   *pflag.Flag  // nil if only etcd has the setting
	etcd   *etcdSetting // nil if etcd has no setting of the name that was used
	value  string
	source string // for messages
	inFile bool
}

// A loader gathers the settings of a Config, and all that is wrong with them.
type loader struct {
	c        *Config
	fs       *pflag.FlagSet // declared by Config.Flags
	problems []error
}

// Read takes the settings from a command line, from variables and from a file, and checks them.
// fs has the flags of c, and lookup is os.LookupEnv. The error names every problem.
func (c *Config) Read(fs *pflag.FlagSet, args []string, lookup func(string) (string, bool)) error {
	l := &loader{c: c, fs: fs}
	if l.load(l.flags(args), lookup) {
		l.problems = append(l.problems, c.check())
	}
	return allProblems(l.problems...)
}

// Load is Read for flags that were set in fs already. It leaves Check to the caller. It reads no variables, since
// those are for a candidate's command, which may be a server itself.
func (c *Config) Load(fs *pflag.FlagSet) error {
	l := &loader{c: c, fs: fs}
	l.load(nil, func(string) (string, bool) { return "", false })
	return allProblems(l.problems...)
}

// load applies flags, then variables, then the file; the first assignment of a setting counts.
// It returns false if the file cannot be read, since the rest is incomplete then.
func (l *loader) load(flags []assignment, lookup func(string) (string, bool)) bool {
	c := l.c
	c.Given = map[string]bool{}
	l.fs.Visit(func(f *pflag.Flag) {
		c.Given[f.Name] = true
		c.Said = append(c.Said, cli.FlagText(f.Name, f.Value.String()))
	})
	variables := l.variables(lookup)
	all := slices.Concat(flags, variables)
	own, etcds := valueOf(all, "config"), valueOf(all, "config-file")
	if own != "" && etcds != "" {
		l.problem("--config and --config-file exclude each other; put all settings into one file")
		return false
	}
	if own != "" || etcds != "" {
		file, err := l.file(own+etcds, etcds != "")
		if err != nil {
			l.problems = append(l.problems, err)
		}
		if all = append(all, file...); etcds != "" {
			all = l.besideEtcdFile(flags, variables, file)
		}
		l.apply(all)
		return err == nil
	}
	l.apply(all)
	return true
}

// besideEtcdFile returns what counts with --config-file, in order. As in etcd, the file replaces
// etcd's flags and variables. Settings that only Veche has can still be added.
func (l *loader) besideEtcdFile(flags, variables, file []assignment) []assignment {
	var dropped []string
	drop := func(a assignment) bool {
		if a.etcd == nil || a.name == "config-file" {
			return false
		}
		if a.restricts() && isOff(valueOf(file, a.name)) {
			l.problem("%s restricts access, but beside --config-file it would be ignored, as in etcd; put it into the file, or remove it", a.source)
		}
		dropped = append(dropped, a.source)
		return true
	}
	all := slices.Concat(slices.DeleteFunc(flags, drop), file, slices.DeleteFunc(variables, drop))
	if len(dropped) > 0 {
		l.c.warn("beside --config-file, etcd's flags and variables are ignored", "ignored", strings.Join(dropped, ", "))
	}
	return all
}

// apply gives each assignment its fate, unless an earlier one has the same setting.
func (l *loader) apply(all []assignment) {
	c := l.c
	var ignored []string
	for k, a := range all {
		if c.Given[a.name] || slices.ContainsFunc(all[:k], func(b assignment) bool { return b.name == a.name }) {
			continue
		}
		if a.flag == nil {
			if err := a.etcd.refusal(a.name, a.value); err != nil {
				l.problem("%s is refused: %v", a.source, err)
			}
			if a.name == "wal-dir" {
				c.EtcdWALDir = a.value
			}
			ignored = append(ignored, a.name)
			continue
		}
		if err := a.set(); err != nil {
			l.problem("%s is %q: %v", a.source, a.value, err)
			continue
		}
		c.Given[a.name] = true
		if !a.inFile {
			c.Said = append(c.Said, cli.FlagText(a.name, a.flag.Value.String()))
		}
	}
	slices.Sort(c.Said)
	if slices.Sort(ignored); len(ignored) > 0 {
		c.warn("settings of etcd that have no meaning here are ignored", "settings", strings.Join(ignored, ", "))
	}
}

// keywordSettings take one of a few words, in either case.
var keywordSettings = []string{"initial-cluster-state", "auto-compaction-mode", "log-level", "log-format"}

// restricts reports whether a setting of etcd keeps out more than its default does.
func (a *assignment) restricts() bool {
	return a.etcd.guards && !isOff(a.value) && a.value != "*" && !strings.EqualFold(a.value, a.flag.DefValue)
}

// isSwitch reports whether the flag needs no value.
func (a *assignment) isSwitch() bool {
	if a.flag != nil {
		return a.flag.NoOptDefVal != ""
	}
	return a.etcd.isSwitch(a.name)
}

// set sets the flag.
func (a *assignment) set() error {
	value := a.value
	switch {
	case a.flag.Value.Type() == "bool":
		on, ok := truth(value)
		if !ok {
			return errors.New("it must be true or false")
		}
		value = fmt.Sprint(on)
	case slices.Contains(keywordSettings, a.name):
		if value = strings.ToLower(value); value == "" {
			value = a.flag.DefValue
		}
	case a.name == "watch-progress-notify-interval" && slices.Contains([]string{"0", "0s", "0ns"}, value):
		value = a.flag.DefValue // as in etcd
	}
	return cli.ExplainDuration(a.flag.Value.Set(value))
}

// resolve returns an assignment without a value for a name, and whether there is such a setting.
func (l *loader) resolve(name string) (a assignment, known bool) {
	a.etcd, a.name = etcdSettingOf(name)
	if a.flag = l.fs.Lookup(a.name); a.flag != nil {
		a.name = a.flag.Name
	}
	return a, a.etcd != nil || a.flag != nil && !isRequest(a.name)
}

// names returns the names of all settings, Veche's and etcd's.
func (l *loader) names() []string {
	var names []string
	l.fs.VisitAll(func(f *pflag.Flag) {
		if !isRequest(f.Name) {
			names = append(names, f.Name)
		}
	})
	for _, s := range etcdSettings {
		names = append(names, s.all()...)
	}
	return names
}

// isRequest reports whether a flag asks for an answer instead of a server.
func isRequest(name string) bool { return name == "help" || name == "version" }

// flags returns the assignments on a command line, the last one first. As for etcd, a flag has one
// dash or two.
func (l *loader) flags(args []string) (found []assignment) {
	for len(args) > 0 {
		arg := trim(args[0])
		args = args[1:]
		if arg == "" || arg == "--" { // as from an empty variable in a unit file
			continue
		}
		if arg[0] != '-' {
			l.problem("%q is not a flag; write --name=value, or --name value unless it is true or false", arg)
			continue
		}
		written, value, hasValue := strings.Cut(arg, "=")
		a, known := l.resolve(strings.TrimPrefix(written[1:], "-"))
		switch {
		case !known:
			l.problem("unknown flag: %s; the nearest is --%s", written, nearest(a.name, l.names()))
			if !hasValue && len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				args = args[1:]
			}
			continue
		case hasValue:
		case a.isSwitch():
			value = "true"
		case len(args) == 0:
			l.problem("%s needs a value", written)
			continue
		default:
			value, args = args[0], args[1:]
		}
		a.source, a.value = written, trim(value)
		found = append(found, a)
	}
	slices.Reverse(found)
	return found
}

func (l *loader) problem(format string, args ...any) {
	l.problems = append(l.problems, cli.Usagef(format, args...))
}

// allProblems returns one usage error with a line for each of errs, or nil if all are nil.
func allProblems(errs ...error) error {
	err := errors.Join(errs...)
	if err == nil {
		return nil
	}
	lines := slices.Compact(strings.Split(err.Error(), "\n"))
	if len(lines) == 1 {
		return cli.Usagef("%s", lines[0])
	}
	return cli.Usagef("the settings have %d problems:\n  %s", len(lines), strings.Join(lines, "\n  "))
}

// valueOf returns the value of the first assignment of a setting, or "".
func valueOf(all []assignment, name string) string {
	if k := slices.IndexFunc(all, func(a assignment) bool { return a.name == name }); k >= 0 {
		return all[k].value
	}
	return ""
}

// truth reads a switch as Go's flags and YAML 1.1 spell it.
func truth(s string) (on, ok bool) {
	switch strings.ToLower(trim(s)) {
	case "true", "t", "1", "yes", "y", "on":
		return true, true
	case "false", "f", "0", "no", "n", "off":
		return false, true
	}
	return false, false
}

// isOff reports whether a value is empty or false.
func isOff(s string) bool {
	on, ok := truth(s)
	return s == "" || ok && !on
}

const byteOrderMark = "\ufeff"

// trim removes what editors leave around a value.
func trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || string(r) == byteOrderMark })
}
