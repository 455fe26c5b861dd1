package testenv

import (
	"log"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
)

// isolatedVariable marks the descendants of a test process. Their settings come from a test, and stay.
const isolatedVariable = "TESTENV_ISOLATED"

var (
	// testSettings are the variables that are meant for the tests.
	testSettings = []string{"VECHE_ARTIFACTS", "VECHE_BENCH", "VECHE_FAULTS_SEED", "VECHE_PROGRAMS", "VECHE_SEED", "VECHE_TEST_SEED"}
	// foreignPrefixes begin the variables that change what the programs under test do or print.
	foreignPrefixes = []string{"VECHE_", "ETCD_", "ETCDCTL_", "NOTIFY_SOCKET", "NO_COLOR", "GOMEMLIMIT", "LANG", "LC_"}
	// plainPath matches a temporary directory that needs no quotes in a command line, and that leaves
	// room in the name of a Unix socket.
	plainPath = regexp.MustCompile(`^/[\w./-]{0,60}$`)
)

// Isolate makes the tests, and the processes that they start, independent of how they were started.
// It resets signals, the umask and the locale, removes the caller's settings of Veche and etcd, and
// exempts this machine from proxies. It replaces a temporary directory whose path is not plain with the
// system's. TestMain calls it first.
func Isolate() {
	if os.Getenv(isolatedVariable) != "" {
		return
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		foreign := slices.ContainsFunc(foreignPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if foreign && !slices.Contains(testSettings, name) {
			must(os.Unsetenv(name))
		}
	}
	for _, name := range []string{"TMPDIR", "GOTMPDIR"} {
		if !plainPath.MatchString(os.Getenv(name)) {
			must(os.Unsetenv(name))
		}
	}
	direct := directHosts()
	for name, value := range map[string]string{isolatedVariable: "1", "LANG": "C.UTF-8", "NO_PROXY": direct, "no_proxy": direct} {
		must(os.Setenv(name, value))
	}
	isolateProcess()
}

// directHosts returns a value for NO_PROXY: the caller's, and every name and address of this machine.
// The proxy itself stays, since some suites download modules.
func directHosts() string {
	hosts := []string{"localhost", "127.0.0.1", "127.0.0.0/8", "0.0.0.0", "::1"}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	addresses, _ := net.InterfaceAddrs() // without them, loopback is all that tests can use
	for _, a := range addresses {
		if network, ok := a.(*net.IPNet); ok {
			hosts = append(hosts, network.IP.String())
		}
	}
	for _, name := range []string{"NO_PROXY", "no_proxy"} {
		if given := os.Getenv(name); given == "*" {
			return given
		} else if given != "" {
			hosts = append(hosts, given)
		}
	}
	return strings.Join(hosts, ",")
}

func must(err error) {
	if err != nil {
		log.Fatalf("isolate the tests: %v", err)
	}
}
