package daemon

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"veche/test/manual"
)

// Goal: the reference of settings is that of the program.
func TestReference_Settings(t *testing.T) {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	fs.SortFlags = false // related ones are declared together
	new(Config).Flags(fs)
	var r manual.Reference
	r.Printf("# Settings\n\nThese configure `veche serve` and `veche found`. Each is a flag, an environment variable, or a key\n" +
		"in the YAML file of `--config`, named as the flag without its dashes (`data-dir: /var/lib/veche`).\n" +
		"A flag overrides a variable, and a variable overrides the file. An empty variable counts as unset.\n" +
		"[etcd's flags and variables](etcd-flags.md) work where they have the same meaning.\n")
	r.Table("Flag", "Variable", "Default", "Meaning")
	fs.VisitAll(func(f *pflag.Flag) {
		if written, value, meaning := manual.Flag(f); !f.Hidden {
			r.Row(written, manual.Code(variableOf(f.Name)), value, meaning)
		}
	})
	r.Check(t, "settings.md")
}

// Goal: the table of etcd's flags is that of the program, and agrees with its settings.
func TestReference_EtcdFlags(t *testing.T) {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	new(Config).Flags(fs)
	var r manual.Reference
	r.Printf("# etcd's flags\n\nFlags of etcd that are [settings](settings.md) under the same name are not listed. Those that work\n" +
		"also work in the file of `--config` and as `ETCD_*` variables.\n")
	r.Table("etcd", "`veche serve`")
	for _, f := range etcdFlags {
		names := "`--" + strings.Join(strings.Fields(f.names), "`, `--") + "`"
		if f.ours != "" {
			r.Row(names, "the same, or `--"+f.ours+"`")
		} else {
			r.Row(names, f.instead)
		}
		if f.ours != "" && fs.Lookup(f.ours) == nil {
			t.Errorf("there is no --%s", f.ours)
		}
	}
	r.Check(t, "etcd-flags.md")
}
