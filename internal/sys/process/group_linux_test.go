package process

import (
	"strings"
	"syscall"
	"testing"
)

// Goal: SIGTERM goes to a command alone only if that has a handler, and nothing below it would hold the signal back.
// Method: each word is a process, with a dot for each ancestor. Its letters say that it has a handler, is a shell,
// ignores or blocks the signal, or is a fork.
func TestHandles_OnlyIfNothingHoldsTheSignalBack(t *testing.T) {
	const term signals = 1 << (syscall.SIGTERM - 1)
	for name, c := range map[string]struct {
		tree string
		want bool
	}{
		"no handler":                  {"- .h", false},
		"a server":                    {"h", true},
		"a pool":                      {"h .f .f", true},
		"a script with a trap":        {"hs .h", false},
		"a script without one":        {"s .h", false},
		"unshare":                     {"b .h", false},
		"npm and a plain shell":       {"h .s ..h", true},
		"sudo and a trap":             {"h .hs ..h", false},
		"a trap among children":       {"h .- .hs", false},
		"sudo, npm and a trap":        {"h .h ..s ...hs ....h", false},
		"sudo and unshare":            {"h .b ..h", false},
		"sudo and an older unshare":   {"h .i ..h", false},
		"sudo and a pool":             {"h .h ..f ..f", true},
		"a handler that is running":   {"h .hb ..-", true},
		"a worker that is deaf":       {"h .i", true},
		"the script of a task":        {"h .f ..hs ...-", true},
		"that of a spawned pool":      {"h .i .- ..hs", true},
		"a command that has vanished": {"", false},
	} {
		var group []member
		words, lastAt := strings.Fields(c.tree), map[int]int{}
		for i, word := range words {
			bit := func(letter string) signals { return term * signals(strings.Count(word, letter)) }
			depth := strings.Count(word, ".")
			lastAt[depth] = i + 1
			group = append(group, member{i + 1, stat{
				parent: lastAt[depth-1], caught: bit("h"), ignored: bit("i"), blocked: bit("b"), forked: bit("f") != 0,
			}})
		}
		isShell := func(pid int) bool { return strings.Contains(words[pid-1], "s") }
		if got := handles(group, 1, syscall.SIGTERM, isShell); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestShellName_TellsShellsFromOtherPrograms(t *testing.T) {
	for name, want := range map[string]bool{
		"sh": true, "dash": true, "-bash": true, "bash (deleted)": true, "bash-static": true, "ksh93": true,
		"zsh-5.9": true, "busybox": true, "ssh": false, "shiny-server": false, "dashboard": false, "python3.11": false,
	} {
		if got := shellName.MatchString(name); got != want {
			t.Errorf("%q: got %t", name, got)
		}
	}
}
