package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

var pingRequest = zkwire.Request{Op: zkwire.OpPing}

// productStage is newStage for a parallel test. Its servers have the race detector if the test has. It shows the ends of the logs after a failure.
func productStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	s := plannedProductStage(t, opts)
	s.startAll()
	return s
}

func plannedProductStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	t.Parallel()
	return plannedLoneStage(t, opts)
}

// plannedLoneStage is plannedProductStage for a test with hundreds of connections, which runs beside no other.
// A cluster of three takes about 100 of this process's files, of which there may be only 1,024.
func plannedLoneStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	if info, _ := debug.ReadBuildInfo(); opts.Program == "" && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		if opts.Program = testenv.Program(t, "veche-race", ".", "-race", "veche/cmd/veche"); opts.Memory != 0 { // the detector's memory fits no such container
			opts.Memory, opts.Starter = 0, []string{"env", fmt.Sprint("GOMEMLIMIT=", opts.Memory/10*9)}
		}
	}
	s := planStage(t, opts)
	s.showLogsOnFailure()
	return s
}

// showLogsOnFailure shows the ends of the logs if the test fails, or a server has panicked.
func (s *stage) showLogsOnFailure() {
	s.Cleanup(func() {
		for i := range s.Nodes {
			if log := s.Log(i); s.Failed() || strings.Contains(log, "panic") || strings.Contains(log, "DATA RACE") {
				s.Errorf("the log of n%d ends with:\n%s", i+1, log[max(len(log)-6000, 0):])
			}
		}
	})
}

func (s *stage) awaitThat(what string, done func() bool) {
	s.Helper()
	if !testenv.Await(hang, 20*time.Millisecond, done) {
		s.Fatalf("never: %s", what)
	}
}

func (s *stage) keyedContext() context.Context { return s.Context(s.T.Context()) }

// statusOf returns what a member reports, once it answers.
func (s *stage) statusOf(member int) (r *api.StatusReport) {
	s.Helper()
	s.awaitThat("a member reports", func() bool {
		r = view.Fetch(s.keyedContext(), s.Nodes[member].Client).Report
		return r != nil
	})
	return r
}

// metricAt returns a series of a member without TLS, or -1 if there is none.
func (s *stage) metricAt(member int, series string) float64 {
	res := must(http.Get("http://" + s.Nodes[member].HTTP + "/metrics"))
	defer res.Body.Close()
	if found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (.*)$`).FindSubmatch(must(io.ReadAll(res.Body))); found != nil {
		return must(strconv.ParseFloat(string(found[1]), 64))
	}
	return -1
}

// vecheSays runs a command, whose output must match a pattern, whatever its exit status.
func (s *stage) vecheSays(pattern string, args ...string) string {
	s.Helper()
	out, _ := exec.Command(s.Opts.Program, args...).CombinedOutput()
	if !regexp.MustCompile(pattern).Match(out) {
		s.Fatalf("veche %s does not say %q:\n%s", args, pattern, out)
	}
	return string(out)
}

// resumeAt resumes a client's session at a member.
func (s *stage) resumeAt(member int, c client) client {
	s.Helper()
	resumed, err := connect(s.T, s.ports[member], c.Hello)
	testenv.Check(s.T, err)
	return resumed
}

// livelyAt opens a session that pings.
func (s *stage) livelyAt(member int) client {
	s.Helper()
	c := s.open(member, patient)
	c.KeepAlive(patient / 20)
	return c
}

func (s *stage) mustBeExpired(member int, what string, hello zkwire.Hello) {
	s.Helper()
	if _, err := connect(s.T, s.ports[member], hello); err != zktest.ErrExpired {
		s.Fatalf("%s is not told that its session has expired: %v", what, err)
	}
}

// awaitHangUp reads until the server closes the connection, and returns the codes of the replies, but for those to pings.
func (c client) awaitHangUp() (codes []zkwire.Code) {
	c.t.Helper()
	for {
		switch r, err := c.Receive(); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.t.Fatal("the connection stays open")
		case err != nil:
			return codes
		case r.Xid > 0:
			codes = append(codes, r.Code)
		}
	}
}

// codesOf sends requests at once, and returns the codes of their replies.
func (c client) codesOf(requests ...zkwire.Request) (codes []zkwire.Code, err error) {
	go func() { _, _ = c.Send(requests...) }() // if this fails, so does Receive
	for len(codes) < len(requests) {
		switch r, err := c.Receive(); {
		case err != nil:
			return codes, err
		case r.Xid == zkwire.EventXid:
			c.Events = append(c.Events, r.Event())
		case r.Xid > 0:
			codes = append(codes, r.Code)
		}
	}
	return codes, nil
}

// expectAll sends requests at once, all of which must succeed.
func (c client) expectAll(requests ...zkwire.Request) {
	c.t.Helper()
	codes, err := c.codesOf(requests...)
	testenv.Check(c.t, err)
	for i, code := range codes {
		if code != zkwire.OK {
			c.t.Fatalf("operation %d on %.100q: got the code %d", requests[i].Op, requests[i].Path, code)
		}
	}
}

// numbered returns a request for each number below n.
func numbered(n int, request func(name string) zkwire.Request) (all []zkwire.Request) {
	for i := range n {
		all = append(all, request(strconv.Itoa(i)))
	}
	return all
}

// subtreeText returns the data, Stats and ACLs of a node and all below it.
func (c client) subtreeText(at string) string {
	c.t.Helper()
	names := c.children(at)
	r := c.expect(zkwire.OK, get(at))
	text := fmt.Sprintf("%s %q %+v %v\n", at, r.Buffer(), r.Stat(), c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpGetACL, Path: at}).ACLs())
	for _, name := range names {
		text += c.subtreeText(path.Join(at, name))
	}
	return text
}

// fourLetters returns the answer to a command, or the error.
func fourLetters(network, address, word string) string {
	conn, err := net.Dial(network, address)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(hang)) // the answer tells of these errors
	_, _ = conn.Write([]byte(word))
	answer, _ := io.ReadAll(conn)
	return string(answer)
}
