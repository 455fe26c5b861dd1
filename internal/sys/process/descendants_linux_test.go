package process

import "testing"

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
