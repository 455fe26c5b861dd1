package etcd

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// helpFlag matches a flag in etcd's --help, and its default if it shows one.
var helpFlag = regexp.MustCompile(`(?m)^  --([a-z0-9-]+)(?: '?(.*?)'?)?$`)

// Goal: every flag of etcd is known, and none is refused at etcd's default. Method: pass all that its
// --help lists, and one that does not exist, which keeps the server from starting.
func TestSettings_AllOfEtcdsHelp(t *testing.T) {
	help, err := exec.Command(built(t).etcd, "--help").CombinedOutput()
	flags := helpFlag.FindAllStringSubmatch(string(help), -1)
	if err != nil || len(flags) < 100 {
		t.Fatalf("etcd --help lists %d flags: %v", len(flags), err)
	}
	args := []string{"etcd", "--no-such-flag"}
	for _, f := range flags {
		args = append(args, "--"+f[1]+"="+strings.Replace(f[2], "math.MaxUint32", "4294967295", 1))
	}
	out, err := exec.Command(built(t).veche, args...).CombinedOutput()
	if err == nil || !strings.HasPrefix(string(out), "veche: unknown flag: --no-such-flag;") || strings.Count(string(out), "\n") != 1 {
		t.Errorf("%v: %s", err, out)
	}
}

// Goal: scripts that read etcd --version read this one. Method: compare all but the build.
func TestSettings_VersionAsEtcds(t *testing.T) {
	build := regexp.MustCompile(`(?m)^(Git SHA|Go Version): .+$`)
	want, _ := exec.Command(built(t).etcd, "--version").Output()
	got, err := exec.Command(built(t).veche, "etcd", "-version").Output()
	if err != nil || len(want) == 0 || build.ReplaceAllString(string(got), "$1") != build.ReplaceAllString(string(want), "$1") {
		t.Errorf("got %q, %v; etcd prints %q", got, err, want)
	}
}
