//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Goal: a suspend ends a term in Erlang, and a step of the date does not. Method: the node is stopped, and a
// preloaded library takes that time off its monotonic clock. The date and /proc/uptime go on, as in a suspend.
func TestErlang_NoticesASuspend(t *testing.T) {
	t.Parallel()
	library, p := filepath.Join(t.TempDir(), "clocks.so"), allPuppets(t)["Erlang"]
	runIn(t, ".", nil, "cc", "-shared", "-fPIC", "-o", library, "testdata/clocks.c")
	var all overlapping
	defer all.Wait()
	for _, mode := range []string{"no_time_warp", "multi_time_warp"} {
		all.run(t, mode, func(t *testing.T, started func()) {
			file, err := os.Create(filepath.Join(t.TempDir(), "clocks"))
			must(t, err)
			defer file.Close()
			shift := func(date, monotonic int8) {
				_, err := file.WriteAt([]byte{byte(date), byte(monotonic)}, 0)
				must(t, err)
			}
			shift(0, 0)
			play := newPlayer(t, append([]string{"LD_PRELOAD=" + library, "CLOCKS=" + file.Name()}, p.env...), slices.Concat(p.command, []string{"+C", mode}))
			play.steps("begin $hour 100", "call lead job", "recv campaign job", "send elected job 7", "recv ask $a", "send valid $a 4000", "event started job 7")
			for _, date := range []int8{100, -100} {
				shift(date, 0)
				play.steps("call valid job", "event valid job true")
			}
			play.step("pause")
			started()
			play.steps("wait 5000")
			shift(-100, -4)
			play.steps("resume", "call valid job", "event valid job false", "event ended job 7", "recv stopping job 7", "released job 7")
			play.steps("send elected job 8", "recv ask $b", "send valid $b 4000", "event started job 8", "call valid job", "event valid job true")
		})
	}
}

// Goal: the steward and each package read a clock that counts a suspend, unlike their runtimes' own.
// Method: a time namespace in which the machine has been suspended for 30 years.
func TestClocks_CountASuspend(t *testing.T) {
	t.Parallel()
	const suspended = 1_000_000_000
	in := func(command ...string) string {
		prefix := []string{"unshare", "--map-root-user", "--time", "--fork", "--boottime", strconv.Itoa(suspended)}
		return runIn(t, ".", append(os.Environ(), pythonEnv...), append(prefix, command...)...)
	}
	erl := allPuppets(t)["Erlang"].command
	for language, text := range map[string]string{
		"Python": in(python, "-c", "import time, veche; print(int(veche._link.now() - time.monotonic()))"),
		"Erlang": in(slices.Concat(erl[:slices.Index(erl, "-s")], []string{"-eval",
			`{time, T} = lists:keyfind(time, 1, erlang:system_info(os_monotonic_time_source)),
			io:write(veche_os:uptime() div 1000 - erlang:convert_time_unit(T, native, second)), halt()`})...),
	} {
		if ahead, _ := strconv.Atoi(strings.TrimSpace(text)); ahead < suspended/2 {
			t.Errorf("the clock of %s is ahead of the monotonic one by %q", language, text)
		}
	}
	for path, names := range map[string][]string{
		"veche/elect":                {"Clock_IsTheUptime"},
		"veche/host":                 {"Clocks_CountASuspend"},
		"veche/internal/sys/process": {"Clock_IsTheUptime", "Deadline_KillsAStoppedProcess"},
	} {
		wantPassed(t, in("go", "test", "-v", "-count=1", "-vet=off", "-tags=system", "-run", "^Test("+strings.Join(names, "|")+")$", path), names...)
	}
}
