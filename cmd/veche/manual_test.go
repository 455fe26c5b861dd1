package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"veche/test/manual"
)

// wholeCommand returns the root with the commands and flags that cobra adds when it runs.
func wholeCommand() *cobra.Command {
	root := rootCommand()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	return root
}

// documented returns the commands below cmd that --help shows, each before its subcommands.
func documented(cmd *cobra.Command) (all []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			all = append(append(all, sub), documented(sub)...)
		}
	}
	return all
}

// Goal: the command reference matches the output of --help, and has its groups. A command links to a group of
// shared flags if it has all of them, with the same defaults and meanings.
func TestReference_Commands(t *testing.T) {
	var r manual.Reference
	r.Printf("`veche help --all COMMAND` prints the same text, and also covers the commands without a link.\n" +
		"`veche completion SHELL` prints a script for shell completion, and `veche version` prints the version.\n")
	all := commandIndex(&r, rootCommand())
	named := func(name string) *cobra.Command {
		return all[slices.IndexFunc(all, func(cmd *cobra.Command) bool { return cmd.Name() == name })]
	}
	put, settings := named("put"), flagRows(named("serve"))
	groups := []struct {
		heading string
		rows    []flagRow
	}{
		{"Flags for connecting", flagRows(put, "endpoints", "timeout")},
		{"Flags for finding candidates",
			flagRows(named("status"), "witness", "peers", "nodes", "port", "cookie", "cookie-file")},
		{"Flags for credentials", flagRows(put, "tls", "secret-file", "cacert", "cert", "key", "insecure-skip-tls-verify", "user", "password")},
	}
	for _, group := range groups {
		r.Printf("\n### %s\n", group.heading)
		flagTable(&r, group.rows)
	}
	for _, cmd := range all {
		r.Printf("\n### %s\n\n```text\n%s\n\n%s\n```\n", cmd.CommandPath(), cmd.UseLine(), strings.TrimSpace(helpOf(cmd)))
		if cmd.Name() == "serve" || cmd.Name() == "found" || cmd.Name() == "etcd" {
			r.Printf("\nIts flags are the [server settings](#server-settings).\n")
			continue
		}
		rows := flagRows(cmd)
		var links []string
		for _, group := range groups {
			own := slices.DeleteFunc(slices.Clone(rows), func(row flagRow) bool { return slices.Contains(group.rows, row) })
			if len(own)+len(group.rows) == len(rows) {
				rows = own
				links = append(links, fmt.Sprintf("the [%s](#%s)", strings.ToLower(group.heading), manual.Anchor(group.heading)))
			}
		}
		if n := len(links); n > 2 {
			links = []string{strings.Join(links[:n-1], ", "), links[n-1]}
		}
		switch shared := strings.Join(links, " and "); {
		case shared == "" || cmd.Parent().HasParent(): // the parent's section has said it
		case cmd.HasSubCommands():
			r.Printf("\nIts subcommands take %s.\n", shared)
		default:
			r.Printf("\nIt takes %s.\n", shared)
		}
		if cmd.Name() == "elect" {
			rows = withoutSettings(&r, rows, settings)
		}
		flagTable(&r, rows)
	}
	r.Check(t, "commands.md", "Commands")
}

// commandIndex adds a table of the commands in root's groups, and returns those that get a section. Tools for
// learning and measuring get none, since no deployment depends on their flags.
func commandIndex(r *manual.Reference, root *cobra.Command) (described []*cobra.Command) {
	r.Table("To", "Command", "Purpose")
	for _, group := range root.Groups() {
		title := group.ID
		for _, cmd := range root.Commands() {
			if cmd.GroupID != group.ID || !cmd.IsAvailableCommand() {
				continue
			}
			name := manual.Code(cmd.CommandPath())
			if group.ID != "Learn and measure" {
				name = fmt.Sprintf("[%s](#%s)", name, manual.Anchor(cmd.CommandPath()))
				described = append(append(described, cmd), documented(cmd)...)
			}
			r.Row(title, name, manual.Plain(cmd.Short))
			title = ""
		}
	}
	return described
}

// A flagRow is how a flag is written, its default and its meaning.
type flagRow [3]string

// flagRows returns the visible flags of a command: the named ones, or else all.
func flagRows(cmd *cobra.Command, names ...string) (rows []flagRow) {
	cmd.InheritedFlags() // which adds them to Flags
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && (len(names) == 0 || slices.Contains(names, f.Name)) {
			written, value, meaning := manual.Flag(f)
			rows = append(rows, flagRow{written, value, meaning})
		}
	})
	return rows
}

// withoutSettings names the flags that have the default and the meaning of a server's setting, and returns the others.
func withoutSettings(r *manual.Reference, rows, settings []flagRow) (own []flagRow) {
	var names []string
	for _, row := range rows {
		same := func(s flagRow) bool { return s[0] == row[0] && s[1] == row[1] && strings.HasSuffix(row[2], s[2]) }
		if slices.ContainsFunc(settings, same) {
			names = append(names, strings.Fields(strings.Trim(row[0], "`"))[0])
		} else {
			own = append(own, row)
		}
	}
	r.Printf("\nIt also takes these [server settings](#server-settings): %s.\n", manual.Code(names...))
	return own
}

func flagTable(r *manual.Reference, rows []flagRow) {
	if len(rows) > 0 {
		r.Table("Flag", "Default", "Meaning")
	}
	for _, row := range rows {
		r.Row(row[:]...)
	}
}

// helpOf returns the description of a command and its examples.
func helpOf(cmd *cobra.Command) string {
	if cmd.Long == "" {
		return cmd.Short + ".\n\n" + cmd.Example
	}
	return cmd.Long + "\n\n" + cmd.Example
}

// Goal: each command line on a page names a subcommand and flags that exist.
func TestPages_CommandLinesExist(t *testing.T) {
	root, checked := wholeCommand(), 0
	for _, p := range manual.Pages(t) {
		for _, call := range p.Calls("veche", "bin/veche", "./veche", "go run ./cmd/veche") {
			checked++
			if word := unknownWord(root, call.Args); word != "" {
				t.Errorf("%s:%d: veche %s: there is no %s", p.Path, call.Line, strings.Join(call.Args, " "), word)
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d command lines", checked)
	}
	for line, want := range map[string]string{
		"member ad x": "ad", "status [--endpoint X]": "--endpoint", "status -x": "-x", "serve --listen-peer-urls=x -h": "", "COMMAND --help": "",
	} {
		if got := unknownWord(root, strings.Fields(line)); got != want {
			t.Errorf("in %q the unknown word is %q, want %q", line, got, want)
		}
	}
}

var (
	commandWord = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
	flagWord    = regexp.MustCompile(`^\[?(--([a-z][a-z0-9-]*)|-([a-z])\b)`)
)

// unknownWord returns the first subcommand or flag in args that cmd does not have, or "".
func unknownWord(cmd *cobra.Command, args []string) string {
	for ; len(args) > 0 && cmd.HasSubCommands() && commandWord.MatchString(args[0]); args = args[1:] {
		sub, _, _ := cmd.Find(args[:1])
		if sub == cmd {
			return args[0]
		}
		cmd = sub
	}
	cmd.InitDefaultHelpFlag() // which also adds the inherited flags
	for _, arg := range args {
		if m := flagWord.FindStringSubmatch(arg); m != nil && cmd.Flags().Lookup(m[2]) == nil && cmd.Flags().ShorthandLookup(m[3]) == nil {
			return m[1]
		}
	}
	return ""
}
