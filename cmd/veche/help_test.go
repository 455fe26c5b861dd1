package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
)

// Goal: no command is left out of the groups. Method: look at the group of each.
func TestHelp_GroupsEveryCommand(t *testing.T) {
	for _, cmd := range rootCommand().Commands() {
		if cmd.GroupID == "" && !cmd.Hidden && cmd.Name() != "version" && cmd.Name() != "help" {
			t.Errorf("veche %s is in no group", cmd.Name())
		}
	}
}

// Goal: the help lists each flag once, under a title. Method: compare it with the command's flags.
func TestHelp_GroupsEveryFlag(t *testing.T) {
	for _, name := range []string{"elect", "serve", "found", "etcd"} {
		var out strings.Builder
		if code := run(t.Context(), []string{"help", "--all", name}, &out, &out); code != cli.OK {
			t.Fatalf("veche %s --help exits with %d: %s", name, code, &out)
		}
		grouped, _, ok := strings.Cut(out.String(), "\n  Other:\n")
		if !ok {
			t.Errorf("veche %s --help has no groups:\n%s", name, &out)
		}
		cmd, _, _ := rootCommand().Find([]string{name})
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			n := len(regexp.MustCompile(`(?m)^ {6}--`+f.Name+` `).FindAllString(grouped, -1))
			if n != 1 && !f.Hidden && f.Name != "version" {
				t.Errorf("the groups of veche %s list --%s %d times", name, f.Name, n)
			}
		})
	}
}

// Goal: a wrong number of arguments is a usage error that names them. Method: a table of calls.
func TestArguments_AreNamed(t *testing.T) {
	for call, want := range map[string]string{
		"backup":               "missing FILE; usage: veche backup FILE",
		"put":                  "missing KEY and VALUE; usage: veche put KEY VALUE",
		"put k":                "missing VALUE; usage: veche put KEY VALUE",
		"member replace":       "missing MEMBER; usage: veche member replace MEMBER [PEER]",
		"sim play":             "missing STORY; usage: veche sim play STORY...",
		"member replace a b c": `unexpected argument "c"; usage: veche member replace MEMBER [PEER]`,
		"del a b":              `unexpected argument "b"; usage: veche del [KEY]`,
	} {
		var out strings.Builder
		if code := run(t.Context(), strings.Fields(call), &out, &out); code != cli.Usage || out.String() != "veche: "+want+"\n" {
			t.Errorf("veche %s exits with %d and says %q, want %q", call, code, &out, want)
		}
	}
}

func TestRun_WrongCallsAreCode2(t *testing.T) {
	// A wrong call of any other command ends with 2 and a sentence.
	for _, args := range []string{
		"nonsense", "serve --nonsense", "serve extra", "demo --nodes 0 --script", "demo --nodes 4 --script", "demo -o xml",
		"bench failover --kills 0", "bench failover --nodes 1", "bench failover --leader gone", "bench failover --compare x",
		"bench kv --keys 0", "bench kv --etcd /no/such",
		"bench store --keys 0", "bench store --veche /no/such", "bench store --value-bytes 2MiB", "bench large --bytes 1", "bench large --rate 0",
		"bench history --puts 1", "bench history --value-bytes 1",
		"burn --for 0s",
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(args), &out, &errs); code != cli.Usage || errs.Len() == 0 {
			t.Errorf("%s: exit code %d, %q", args, code, errs.String())
		}
	}
}

func TestVersion_NamesTheBuild(t *testing.T) {
	// One line that begins with the program's name.
	var out, errs bytes.Buffer
	if code := run(t.Context(), []string{"version"}, &out, &errs); code != cli.OK || !strings.HasPrefix(out.String(), "veche ") {
		t.Fatalf("exit code %d, %q", code, out.String())
	}
}
