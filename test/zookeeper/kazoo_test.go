//go:build zookeeper && linux

package zookeeper

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var allOfKazoo = flag.Bool("all-of-kazoo", false, "run all of kazoo's tests, which takes minutes")

const (
	kazooTests = "/usr/lib/python3/dist-packages/kazoo/tests"
	// The numbers of tests in kazoo 2.8, and in kazooSample.
	kazooCount, kazooSampleCount = 479, 157
)

// kazooSample selects tests that do not sleep.
var kazooSample = []string{
	"test_barrier.py", "test_client.py", "test_counter.py", "test_election.py", "test_lease.py", "test_party.py", "test_queue.py", "test_sasl.py",
	"-k", "not test_update_host_list and not test_listener_only_called_on_real_state_change",
}

// kazooExceptions has each test that does not pass, with its outcome and the reason.
var kazooExceptions = map[string]struct{ outcome, reason string }{
	"test_client.py::TestReconfig::test_add_remove_observer":               {"failed", "reconfig is refused"},
	"test_client.py::TestReconfig::test_bad_input":                         {"failed", "reconfig is refused as unimplemented, not for its arguments"},
	"test_client.py::TestReconfig::test_no_super_auth":                     {"failed", "reconfig is refused as unimplemented, not for lack of rights"},
	"test_connection.py::TestReadOnlyMode::test_read_only":                 {"failed", "there is no read-only mode"},
	"test_sasl.py::TestSASLGSSAPIAuthentication::test_connect_gssapi_auth": {"skipped", "it needs Kerberos, also with ZooKeeper"},
	"test_sasl.py::TestSASLGSSAPIAuthentication::test_invalid_gssapi_auth": {"skipped", "it needs Kerberos, also with ZooKeeper"},
	"test_build.py::TestBuildEnvironment::test_zookeeper_version":          {"skipped", "it runs only in kazoo's own CI"},
}

// Goal: kazoo works with Veche as with ZooKeeper. Method: its own tests run against three members, which they may
// kill and start. All pass but those of kazooExceptions.
func TestKazoo_ItsOwnTests(t *testing.T) {
	t.Parallel()
	if !inOwnNetwork(t) { // some of the tests dial fixed addresses and names
		return
	}
	bed := processes(t, 3, testbed.Options{Flags: []string{"--zookeeper-super-digest", superDigest, "--zookeeper-jaas", jaasFile(t, `user_jaasuser="jaas_password"`)}})
	selected, want := kazooSample, kazooSampleCount
	if *allOfKazoo {
		selected, want = nil, kazooCount
	}
	outcomes := runKazoo(bed, selected)
	counts := map[string]int{}
	for name, outcome := range outcomes {
		counts[outcome]++
		switch exception, listed := kazooExceptions[name]; {
		case listed && outcome == exception.outcome:
			t.Logf("%s %s: %s", outcome, name, exception.reason)
		case listed || outcome != "passed":
			t.Errorf("%s has unexpectedly %s", name, outcome)
		}
	}
	if len(outcomes) != want {
		t.Errorf("%d tests have run, not %d", len(outcomes), want)
	}
	t.Logf("of %d tests, %d passed, %d failed and %d skipped themselves", len(outcomes), counts["passed"], counts["failed"], counts["skipped"])
}

// runKazoo runs pytest, does what testdata/kazoo_plugin.py asks for, and returns the outcome of each test.
func runKazoo(bed *testbed.Cluster, selected []string) (outcomes map[string]string) {
	lines, theirLines, err := os.Pipe()
	testenv.Check(bed, err)
	theirAnswers, answers, err := os.Pipe()
	testenv.Check(bed, err)
	defer func() { _, _ = lines.Close(), answers.Close() }()
	cmd := exec.Command(debianPython,
		append([]string{"-B", "-m", "pytest", "-p", "kazoo_plugin", "-p", "no:cacheprovider", "--rootdir=.", "--tb=short", "--show-capture=no", "--disable-warnings", "-rs"}, selected...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+must(filepath.Abs("testdata")), "MEMBERS="+strings.Join(portsOf(bed), ","))
	cmd.Dir, cmd.ExtraFiles = kazooTests, []*os.File{theirLines, theirAnswers}
	pytest := bed.Spawn(cmd)
	_, _ = theirLines.Close(), theirAnswers.Close()
	outcomes = map[string]string{}
	for scanner := bufio.NewScanner(lines); scanner.Scan(); {
		verb, subject, _ := strings.Cut(scanner.Text(), " ")
		if verb != "stop" && verb != "run" {
			outcomes[subject] = verb // a later one is the failure of its cleanup
			continue
		}
		if m := bed.Members[must(strconv.Atoi(subject))]; verb == "stop" && m.Runs() {
			m.Kill()
		} else if verb == "run" && !m.Runs() {
			m.Start()
		}
		must(fmt.Fprintln(answers))
	}
	pytest.Exit() // the outcomes say more than its exit code
	return outcomes
}
