//go:build faults && linux

package faults

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secret"
	"veche/internal/sys/secure"
)

const (
	teamCookie = "9f3c71d0b85e42a6c1d7e09b34f8a265d04b7c19e6a3f582b0c94d17e8635fa2"
	teamUser   = 65534 // nobody
	teamPort   = 4000  // see testdata/demo
	// On a busy machine, Erlang alone can take a minute to boot.
	teamHang = 4 * time.Minute
	// All machines share a few cores, so no scheduler may spin.
	teamFlags = "ERL_FLAGS=-start_epmd false +S 1 +sbwt none +sbwtdcpu none +sbwtdio none"
)

// team is a world whose sites run the mix release in testdata/demo, as an ordinary user. Its setting is nodes,
// unless env has another. The test starts and stops each node itself. With -artifacts, it keeps their logs.
type team struct {
	*world
	name string   // of the nodes that start from now on
	list []*site  // their setting nodes
	env  []string // their further variables
	keys *secure.Keys
}

func newTeam(t *testing.T, machines byte) *team {
	w := &world{t: t, dir: t.TempDir(), wire: &wire{}, judge: newJudge()}
	m := &team{world: w, name: "app"}
	m.build()
	w.operator = newMachine(t, w.wire, clientMachine)
	journal, err := os.Open(m.share("journal"))
	m.must(err)
	t.Cleanup(func() { journal.Close() })
	w.journal = bufio.NewReader(journal)
	for n := range machines {
		s := &site{node: newNode(t, w.wire, n+1, t.ArtifactDir()), down: true}
		s.dir, w.sites = filepath.Join(w.dir, s.name), append(w.sites, s)
		m.wipe(s)
		epmd := asTeamUser("epmd") // one that a node starts would outlive a killed test
		m.must(s.start(epmd))
		t.Cleanup(func() { _, _ = epmd.Process.Kill(), epmd.Wait() })
	}
	t.Cleanup(w.end)

	mac := hmac.New(sha256.New, []byte("veche: the secret of a cookie, version 1"))
	mac.Write([]byte(teamCookie))
	source := secret.Source{Setting: "--secret-file", File: filepath.Join(w.dir, "secret")}
	m.must(os.WriteFile(source.File, hex.AppendEncode(nil, mac.Sum(nil)), 0o600))
	m.keys, err = secure.OpenSecret(source, secure.Identity{Cluster: "veche", Role: secure.Operator, Name: "test"}, nil)
	m.must(err)
	return m
}

// build makes the release, and lets the user read it.
func (m *team) build() {
	m.notef("building the release")
	m.must(os.CopyFS(m.dir, os.DirFS("testdata/demo")))
	m.must(os.CopyFS(filepath.Join(m.dir, "veche"), os.DirFS("../../clients/erlang/veche")))
	const script = `mix release --path demo; cp "$0" demo/veche; chmod -R a+rX ..`
	cmd := exec.Command("sh", "-ec", script, testenv.Veche(m.t))
	cmd.Dir = m.dir
	cmd.Env = append(cmd.Environ(), "HOME="+m.dir, "MIX_ENV=prod", "VECHE_PLATFORM=none", "LC_ALL=C.UTF-8", teamFlags)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("build the release, which needs Elixir: %v\n%s", err, out)
	}
}

func asTeamUser(words ...string) *exec.Cmd {
	id := fmt.Sprint(teamUser)
	flags := []string{"--reuid", id, "--regid", id, "--clear-groups", "--pdeathsig", "keep"}
	return exec.Command("setpriv", append(flags, words...)...)
}

// notef shows the progress, with the time as the nodes' logs have it.
func (m *team) notef(format string, args ...any) {
	fmt.Fprintln(m.t.Output(), time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// await judges the samples until ok.
func (m *team) await(what string, ok func() bool) {
	m.t.Helper()
	m.must(await(what, teamHang, func() bool { m.must(m.read()); return ok() }))
}

// share makes a file that all nodes can write, and returns its path.
func (m *team) share(name string) string {
	path := filepath.Join(m.dir, name)
	m.must(os.WriteFile(path, nil, 0o600))
	m.must(os.Chown(path, teamUser, teamUser))
	return path
}

// wipe gives a machine an empty home directory.
func (m *team) wipe(s *site) {
	m.must(os.RemoveAll(s.dir))
	m.must(os.Mkdir(s.dir, 0o700))
	m.must(os.Chown(s.dir, teamUser, teamUser))
}

// machines returns the sites with some numbers.
func (m *team) machines(numbers ...int) (sites []*site) {
	for _, n := range numbers {
		sites = append(sites, m.sites[n-1])
	}
	return sites
}

// listed returns the sorted names on the list. The separator is "@" in that of a node, and "." in that of a voter.
func (m *team) listed(separator string) (names []string) {
	for _, s := range m.list {
		names = append(names, m.name+separator+s.addr.String())
	}
	slices.Sort(names)
	return names
}

// boot starts nodes, and does not wait for them.
func (m *team) boot(sites ...*site) {
	m.t.Helper()
	for _, s := range sites {
		m.notef("  start %s", s.name)
		cmd := asTeamUser(filepath.Join(m.dir, "demo/bin/demo"), "start")
		cmd.Dir, cmd.Env = s.dir, append([]string{
			"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "HOME=" + s.dir, "RELEASE_TMP=" + s.dir,
			"RELEASE_DISTRIBUTION=name", "RELEASE_NODE=" + m.name + "@" + s.addr.String(),
			"NODES=" + strings.Join(m.listed("@"), ","), "VECHE_PROGRAM=" + filepath.Join(m.dir, "demo/veche"),
			"JOURNAL=" + filepath.Join(m.dir, "journal"), fmt.Sprint("MACHINE=", s.num), "ERL_CRASH_DUMP_SECONDS=0",
			"RELEASE_COOKIE=" + teamCookie, teamFlags,
			"RELEASE_MODE=" + testenv.Pick("interactive", "embedded"), // the first boots faster
		}, m.env...)
		m.must(s.launch(cmd))
	}
}

// stop sends SIGTERM to nodes, and waits until only epmd is left on their machines.
func (m *team) stop(sites ...*site) {
	m.t.Helper()
	for _, s := range sites {
		if m.notef("  stop %s", s.name); s.signal(syscall.SIGTERM, true) == nil {
			m.t.Fatalf("%s has ended by itself", s.name)
		}
	}
	for _, s := range sites {
		m.await(s.name+" and its steward have ended", func() bool { return !s.up() && len(s.processes()) == 1 })
		m.must(s.proc.Err)
	}
}

// awaitOK repeats a question of testdata/demo at some nodes, until each has answered :ok.
func (m *team) awaitOK(question string, sites ...*site) {
	m.t.Helper()
	for _, s := range sites {
		seen := map[string]bool{"": true, ":ok": true}
		m.await(fmt.Sprintf("%s answers %q with :ok", s.name, question), func() bool {
			if !s.up() {
				m.t.Fatalf("%s has ended by itself: %v", s.name, s.proc.Err)
			}
			answer := m.ask(s, question)
			if !seen[answer] {
				m.notef("    %s, %s: %s", s.name, question, answer)
			}
			seen[answer] = true
			return answer == ":ok"
		})
	}
}

// ask returns a node's answer, or "" if there is none.
func (m *team) ask(s *site, question string) string {
	conn, err := m.operator.dial(m.t.Context(), s.at(teamPort))
	if err != nil {
		return ""
	}
	defer conn.Close()
	m.must(conn.SetDeadline(time.Now().Add(teamHang)))
	fmt.Fprintln(conn, question)
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

// status returns what the voter of a node reports, at the port that the node has logged last.
func (m *team) status(s *site) (r *api.StatusReport) {
	m.t.Helper()
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return m.operator.dial(ctx, addr) }
	ctx, cancel := context.WithTimeout(network.WithDial(secure.NewContext(m.t.Context(), m.keys), dial), teamHang)
	defer cancel()
	m.await("the voter of "+s.name+" answers", func() bool {
		ports := regexp.MustCompile(`must reach its TCP port (\d+)`).FindAllStringSubmatch(s.log(), -1)
		if len(ports) == 0 {
			return false
		}
		var err error
		r, err = view.FetchReport(ctx, s.addr.String()+":"+ports[len(ports)-1][1])
		return err == nil
	})
	return r
}

// follows reports whether just the listed nodes vote, as far as a node knows.
func (m *team) follows(s *site) bool {
	m.t.Helper()
	r := m.status(s)
	var voters []string
	for _, x := range r.Members {
		if !x.Learner {
			voters = append(voters, x.Name)
		}
	}
	slices.Sort(voters)
	return r.Changing == nil && slices.Equal(voters, m.listed("."))
}

// stopEach stops one listed node at a time. The master's term may outlast the majority, so each of the others
// also has to get a lock meanwhile.
func (m *team) stopEach() {
	m.t.Helper()
	for _, s := range m.list {
		m.stop(s)
		m.awaitOK("lock", without(m.list, s)...)
		m.master(0)
		m.boot(s)
		m.awaitOK("ready", s)
	}
}

func without(all []*site, some ...*site) []*site {
	return slices.DeleteFunc(slices.Clone(all), func(s *site) bool { return slices.Contains(some, s) })
}
