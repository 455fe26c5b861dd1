package config

import (
	"cmp"
	"maps"
	"slices"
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
	r.Printf("These configure `veche serve` and `veche found`. Give each as a flag (`--data-dir`), as an environment\n"+
		"variable (`%s`), or as a key in the YAML file of `--config` (`data-dir`).\n"+
		"A flag overrides a variable, and a variable overrides the file. An empty variable counts as unset.\n\n"+
		"If the first host in the certificate of `--tls` is not local, "+
		"the default ports listen on all addresses and advertise that host.\n\n"+
		"In etcd mode, when the program is called `etcd`, some defaults differ. `veche etcd --help` shows them.\n"+
		"For example, the server has no `--listen-http`, keeps all history, and accepts TLS 1.2.\n",
		variableOf(ownPrefix, "data-dir"))
	r.Table("Flag", "Default", "Meaning")
	fs.VisitAll(func(f *pflag.Flag) {
		if written, value, meaning := manual.Flag(f); !f.Hidden {
			r.Row(written, value, meaning)
		}
	})
	r.Check(t, "commands.md", "Server settings")
}

// Goal: the table of etcd's flags is that of the program.
func TestReference_EtcdFlags(t *testing.T) {
	var r manual.Reference
	r.Printf("Veche honors, ignores or refuses each setting of etcd 3.4 to 3.7. You can give it as a flag with one\n" +
		"or two dashes, as an `ETCD_*` variable, or as a key in the file of `--config-file` or `--config`.\n" +
		"A name may begin with `experimental-`. All problems are reported together, with exit code 2.\n\n" +
		"As in etcd, `--config-file` makes the server ignore etcd's flags and variables. But if one of them\n" +
		"restricts access and is missing from the file, the server refuses to start. Veche's own flags override\n" +
		"the file, and its own variables add to it. An unknown key in the file is logged, or refused if it\n" +
		"looks like a misspelled security setting.\n")
	flags := func(s *etcdSetting) string { return "`--" + strings.Join(s.all(), "`, `--") + "`" }
	r.Printf("\n### Honored\n\nThe [server settings](#server-settings) describe these.\n")
	r.Table("etcd", "Also named")
	for _, s := range etcdSettings {
		if s.ignored == "" && s.refused == "" {
			r.Row(flags(&s), strings.Replace(manual.Code(s.ours), "`", "`--", 1))
		}
	}
	r.Printf("\n### Ignored\n\nThe log lists those that you have set.\n")
	r.Table("etcd", "Why")
	for _, s := range etcdSettings {
		if s.ignored != "" {
			r.Row(flags(&s), s.ignored)
		}
	}
	r.Printf("\n### Refused\n")
	r.Table("etcd", "Unless it is", "Why")
	for _, s := range etcdSettings {
		if s.refused != "" {
			r.Row(flags(&s), cmp.Or(manual.Code(s.harmless), "empty"), s.refused)
		}
	}
	r.Printf("\n### Sections of the configuration file\n")
	r.Table("Key", "Flag")
	for _, section := range slices.Sorted(maps.Keys(fileSections)) {
		r.Row(manual.Code(section+".KEY"), manual.Code("--"+fileSections[section]+"KEY"))
	}
	for _, key := range slices.Sorted(maps.Keys(fileKeys)) {
		r.Row(manual.Code(key), manual.Code("--"+fileKeys[key]))
	}
	r.Check(t, "commands.md", "etcd settings")
}
