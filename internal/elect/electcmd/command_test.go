package electcmd

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/daemon/config"
	"veche/internal/dev/testenv"
)

// checked returns a command line without variables, and why it is refused.
func checked(t *testing.T, flags string) (*electCall, error) {
	e := &electCall{voter: config.Config{Embedded: true}, getenv: func(string) string { return "" }}
	cmd := e.declare()
	testenv.Check(t, cmd.ParseFlags(strings.Fields("job "+flags+" -- true")))
	return e, e.check(cmd, cmd.Flags().Args())
}

// Goal: a candidate refuses to guess where its elections or its directory are, and names what it needs.
func TestCheck_RefusesToGuess(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                  "--store, --peers, --witness and --endpoints",
		"--local=false":                     "VECHE_STORE",
		"--name a --peers a=127.0.0.1:7000": "--data-dir",
		"--name a --join 127.0.0.1:2379":    "--data-dir",
		"--name a --peers a=127.0.0.1:7000 --data-dir ~/a": "the whole path",
		"--name a --peers a=127.0.0.1:7000 --data-dir $D":  "the whole path",
	} {
		if _, err := checked(t, flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want a refusal that names %s", flags, err, want)
		}
	}
}

// Goal: a voter needs no flag for a directory that is at the former default place.
func TestDataDir_IsFoundIfItExists(t *testing.T) {
	t.Chdir(t.TempDir())
	testenv.Check(t, os.Mkdir("a.veche", 0o700))
	e, err := checked(t, "--name a --peers a=127.0.0.1:7000")
	if err != nil || !strings.HasSuffix(e.voter.DataDir, "a.veche") {
		t.Errorf("the directory is %q: %v", e.voter.DataDir, err)
	}
}

// Goal: a run under --once-per outlasts outages, but blocks no later period. A store implies no crash pause.
func TestCheck_ChoosesTheTTL(t *testing.T) {
	const service, store = "--endpoints=127.0.0.1:1 ", "--store=postgres://app@127.0.0.1:1/app "
	for flags, want := range map[string]time.Duration{
		service:                            2 * time.Second,
		service + "--once-per=1d":          10 * time.Minute,
		service + "--once-per=1m":          30 * time.Second,
		service + "--once-per=1s":          2 * time.Second,
		service + "--once-per=1d --ttl=5s": 5 * time.Second,
		store:                              15 * time.Second,
		store + "--once-per=1h":            10 * time.Minute,
	} {
		if e, err := checked(t, flags); err != nil || e.TTL != want || e.command.CrashPause != 0 {
			t.Errorf("%s: the TTL is %v, and the pause %v: %v", flags, e.TTL, e.command.CrashPause, err)
		}
	}
}

// Goal: the flags of a stop take what Docker's take, and name what is wrong with any other value.
func TestCheck_ReadsHowToStop(t *testing.T) {
	for _, name := range []string{"QUIT", "SIGQUIT", "quit", "3"} {
		if e, err := checked(t, "--local --stop-signal="+name); err != nil || e.command.StopSignal != syscall.SIGQUIT {
			t.Errorf("%s gives %v: %v", name, e.command.StopSignal, err)
		}
	}
	for flags, want := range map[string]string{
		"--stop-signal=KILL": "one of TERM, INT", "--stop-signal=0": `is "0"`, "--stop-signal=": "one of TERM",
		"--stop-timeout=-1s": "from 0s to 24h", "--stop-timeout=25h": "from 0s to 24h",
		"--stop-whom=main": "auto, command or all",
	} {
		if _, err := checked(t, "--local "+flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want a refusal that names %s", flags, err, want)
		}
	}
}
