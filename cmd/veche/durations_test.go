package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Goal: each flag of each command that refuses a duration shows one that it takes.
func TestDurations_GetAnExample(t *testing.T) {
	flags := 0
	for all := []*cobra.Command{rootCommand()}; len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		all[0].LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			flags++
			args := append(strings.Fields(all[0].CommandPath())[1:], "--"+f.Name+"=15x")
			var out strings.Builder
			if code := run(t.Context(), args, &out, &out); code == 0 || !strings.Contains(out.String(), ", like ") {
				t.Errorf("veche %s exits with %d:\n%s", args, code, &out)
			}
		})
	}
	if flags < 20 {
		t.Errorf("only %d flags take a duration", flags)
	}
}
