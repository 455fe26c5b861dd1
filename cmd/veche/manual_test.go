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

// Goal: the command reference matches the output of --help. A command links to a group of shared flags
// if it has all of them, with the same defaults and meanings.
func TestReference_Commands(t *testing.T) {
	var r manual.Reference
	r.Printf("# Commands\n\n`veche COMMAND --help` prints the same. `veche completion SHELL` prints a script that completes commands.\n")
	all := documented(rootCommand())
	r.Table("Command", "Purpose")
	for _, cmd := range all {
		r.Row(fmt.Sprintf("[`%s`](#%s)", cmd.CommandPath(), manual.Anchor(cmd.CommandPath())), manual.Plain(cmd.Short))
	}
	put := all[slices.IndexFunc(all, func(cmd *cobra.Command) bool { return cmd.Name() == "put" })]
	groups := []struct {
		heading string
		rows    []flagRow
	}{
		{"Flags for connecting", flagRows(put, "endpoints", "timeout")},
		{"Flags for credentials", flagRows(put, "tls", "secret-file", "cacert", "cert", "key", "insecure-skip-tls-verify", "user", "password")},
	}
	for _, group := range groups {
		r.Printf("\n## %s\n", group.heading)
		flagTable(&r, group.rows)
	}
	for _, cmd := range all {
		r.Printf("\n## %s\n\n```text\n%s\n\n%s\n```\n", cmd.CommandPath(), cmd.UseLine(), strings.TrimSpace(helpOf(cmd)))
		if cmd.Name() == "serve" || cmd.Name() == "found" || cmd.Name() == "etcd" {
			r.Printf("\nIts flags are the [settings](settings.md).\n")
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
		if len(links) > 0 {
			r.Printf("\nIt takes %s.\n", strings.Join(links, " and "))
		}
		flagTable(&r, rows)
	}
	r.Check(t, "commands.md")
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
