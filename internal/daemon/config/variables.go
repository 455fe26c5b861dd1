package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"veche/internal/sys/secret"
)

const ownPrefix = "VECHE_"

// variables returns the assignments by variables. Those of the program's name come first: the
// image sets VECHE_DATA_DIR, which must not displace the directory of a set-up for etcd.
func (l *loader) variables(lookup func(string) (string, bool)) (found []assignment) {
	prefixes := []string{ownPrefix, etcdPrefix}
	if l.c.etcdVariables {
		slices.Reverse(prefixes)
	}
	for _, prefix := range prefixes {
		for _, name := range l.variableSettings(prefix) {
			a, _ := l.resolve(name)
			a.source = variableOf(prefix, name)
			value, ok := lookup(a.source)
			if !ok {
				value, _ = lookup(byteOrderMark + a.source) // the first line of a file of variables
			}
			if prefix == ownPrefix && a.flag != nil {
				a.etcd = nil
			}
			if a.value = unquote(trim(value)); a.value != "" { // an empty variable is like none, as for etcd
				found = append(found, a)
			}
		}
	}
	return found
}

// variableSettings returns the settings that have a variable with that prefix. Called as etcd, the
// program leaves variables that etcd does not have, such as ETCD_TLS, to the scripts around it.
func (l *loader) variableSettings(prefix string) (names []string) {
	for _, name := range l.names() {
		row, _ := etcdSettingOf(name)
		if slices.Contains(names, name) || row == nil && prefix == etcdPrefix && l.c.etcdVariables {
			continue
		}
		if names = append(names, name); row != nil {
			names = append(names, experimental+name)
		}
	}
	return names
}

// unquote removes the quotes that etcdctl member add prints and docker's --env-file keeps.
func unquote(s string) string {
	if n := len(s); n >= 2 && (s[0] == '"' || s[0] == '\'') && strings.IndexByte(s[1:], s[0]) == n-2 {
		return trim(s[1 : n-1])
	}
	return s
}

// variableOf returns the variable of a setting.
func variableOf(prefix, setting string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// otherVariable matches the variables that only look like settings: those that Kubernetes sets for
// each service, those of veche's other commands and of the packages' builds, and the version that images of etcd state.
var otherVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT(_.+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_.+)?)?$|` +
	`^VECHE_(PROGRAM|PLATFORM|MIRROR|ELECTION|TOKEN|USER|PASSWORD)$|^ETCD_VERSION$`)

// NoteVariables notes the variables in environ (os.Environ's) that look like settings of fs and are none.
func (c *Config) NoteVariables(fs *pflag.FlagSet, environ []string) {
	l := &loader{c: c, fs: fs}
	for _, prefix := range []string{ownPrefix, etcdPrefix} {
		known := l.variableSettings(prefix)
		for k := range known {
			known[k] = variableOf(prefix, known[k])
		}
		for _, e := range environ {
			name, _, _ := strings.Cut(e, "=")
			if prefix == ownPrefix && (name == secret.Variable || name == secret.FileVariable) {
				c.warn("a shared secret is only for veche elect, and is ignored; give a server certificates", "variable", name)
			} else if strings.HasPrefix(name, prefix) && !slices.Contains(known, name) && !otherVariable.MatchString(name) {
				c.warn("an unknown variable is ignored", "variable", name, "nearest", nearest(name, known))
			}
		}
	}
}
