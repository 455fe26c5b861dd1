package kube_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/elect/kube"
	"veche/internal/rules/founding/roster"
)

// A scene is a client in the pod a.
type scene struct {
	*testbed.Cluster
	k      *testbed.Kubernetes
	a      *testbed.Member
	client *kube.Client
}

func inPod(t *testing.T, test func(*scene)) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		s := &scene{Cluster: c, k: c.AddKubernetes(), a: c.Add("a")}
		s.k.AddPod(s.a, testbed.Pod{})
		var err error
		s.client, err = kube.Open(s.k.Platform(s.a), testbed.LeaseName, 7000)
		testenv.Check(c, err)
		defer s.client.Close()
		testenv.Check(c, errorOf(s.client.Self(s.ctx())))
		test(s)
	})
}

// ctx returns a context without the test's own network.
func (s *scene) ctx() context.Context { return s.T.Context() }

func (s *scene) read() *kube.Lease {
	s.Helper()
	l, err := s.client.Read(s.ctx())
	testenv.Check(s, err)
	return l
}

func (s *scene) write(serial uint64) error {
	return s.client.Write(s.ctx(), s.read(), numbered(serial))
}

// answer has a proxy answer the requests whose method and URL have a part.
func (s *scene) answer(part string, code int, body string) {
	s.k.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.Method+" "+r.RequestURI, part) {
			return false
		}
		w.Header().Set("Location", r.RequestURI)
		w.WriteHeader(code)
		_, _ = io.WriteString(w, body) // the client notices
		return true
	})
}

func (s *scene) mustFail(err error, parts ...string) {
	s.Helper()
	if err == nil || errors.Is(err, kube.ErrConflict) || !child.HasAll(err.Error(), parts...) {
		s.Errorf("the error is %v, want one with %q", err, parts)
	}
}

func (s *scene) mustLack(err error, parts ...string) {
	s.Helper()
	s.mustFail(err, parts...)
	if l, ok := errors.AsType[*kube.Lack](err); !ok || !strings.Contains(strconv.Quote(err.Error()), l.YAML) {
		s.Errorf("%v is no Lack whose YAML can be copied from a log", err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func numbered(serial uint64) roster.Roster {
	return roster.Roster{Epoch: 7, Serial: serial, Voters: []roster.Voter{{ID: 7, Addr: "127.0.0.1:7000"}}, TTL: 2, Floor: 10, Revision: 50}
}

// Goal: a process that cannot use Kubernetes is told why. Method: take the parts of an account away.
func TestOpen_SaysWhatIsMissing(t *testing.T) {
	inPod(t, func(s *scene) {
		p := s.k.Platform(s.a)
		token := filepath.Join(p.Account.Dir, "token")
		s.mustFail(errorOf(kube.Open(p, "My/Job", 7000)), "cannot name a Lease")
		s.mustFail(errorOf(kube.Open(&platform.Platform{Account: &platform.Account{}}, "job", 7000)), "only in a pod")
		for _, unbound := range []string{"", "opaque", "e30.e30.x"} {
			testenv.Check(s, os.WriteFile(token, []byte(unbound), 0o600))
			s.mustLack(errorOf(kube.Open(p, "job", 7000)), "not bound to a pod", "automountServiceAccountToken: true")
		}
		testenv.Check(s, os.Remove(token))
		s.mustLack(errorOf(kube.Open(p, "job", 7000)), "no token", "automountServiceAccountToken: true")
	})
}

// Goal: Server can be dialed, which shows the pod's address. Method: dial by UDP, and name a host of IPv6.
func TestOpen_NamesTheServer(t *testing.T) {
	inPod(t, func(s *scene) {
		p := s.k.Platform(s.a)
		conn, err := p.Dial()(s.ctx(), "udp", s.client.Server)
		testenv.Check(s, err)
		defer conn.Close()
		p.Account.Host = "::1"
		six, err := kube.Open(p, "job", 7000)
		testenv.Check(s, err)
		if netip.MustParseAddrPort(conn.LocalAddr().String()).Addr() != s.a.IP || six.Server != "[::1]:"+p.Account.Port {
			s.Errorf("the source is %v, and the server of IPv6 is %s", conn.LocalAddr(), six.Server)
		}
	})
}

// Goal: each missing right or label is named. Method: take them away in turn.
func TestClient_NamesEachLack(t *testing.T) {
	inPod(t, func(s *scene) {
		s.k.ChangePod(s.a, testbed.Pod{Unlabelled: true})
		s.mustLack(errorOf(s.client.Self(s.ctx())), "lacks the label", "veche/lease: 'job'")
		s.k.Forbid("get", "pods")
		s.mustLack(errorOf(s.client.Self(s.ctx())), "may not get the pod a", "RoleBinding")
		s.k.Forbid("list", "pods")
		s.mustLack(errorOf(s.client.Pods(s.ctx(), nil)), "may not list pods", "RoleBinding")
		s.k.Forbid("update", "leases")
		s.mustLack(s.write(1), "may not update the Lease job", "RoleBinding")
		s.answer("PUT", 403, `{"kind": "Status", "reason": "Forbidden", "message": "a policy denies it"}`)
		s.mustFail(s.write(1), "a policy denies it")
	})
}

// Goal: a client outlives its token, its authority and its connection. Method: read after each has gone.
func TestClient_Recovers(t *testing.T) {
	inPod(t, func(s *scene) {
		s.k.RotateTokens()
		s.read()
		s.k.RotateAuthority()
		s.read()
		for _, fault := range []func(){s.k.Down, func() { s.k.Cut(s.a) }, func() { s.k.Delay(time.Hour) }} {
			fault()
			s.mustFail(errorOf(s.client.Read(s.ctx())), "get the Lease job", s.client.Server)
			s.k.Heal()
			s.read()
		}
		held := s.k.HoldRead(s.a) // its connection stays silent
		s.mustFail(errorOf(s.client.Read(s.ctx())), "deadline")
		held.Await()
		s.read()
	})
}

// Goal: a busy server gets the pause that it asks for, within limits. Method: it answers 429 once, and then always.
func TestClient_PausesForABusyServer(t *testing.T) {
	inPod(t, func(s *scene) {
		for asked, want := range map[string]time.Duration{"": time.Second, "3": 3 * time.Second, "86400": 10 * time.Second} {
			var refused atomic.Bool
			s.k.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				if refused.Swap(true) {
					return false
				}
				w.Header().Set("Retry-After", asked)
				w.WriteHeader(http.StatusTooManyRequests)
				return true
			})
			began := time.Now()
			if s.read(); time.Since(began).Round(time.Second) != want {
				s.Errorf("asked for %q, the client pauses for %v", asked, time.Since(began))
			}
		}
		for code, want := range map[int]int{http.StatusTooManyRequests: 3, http.StatusTemporaryRedirect: 1} {
			before := s.k.Requests()
			s.answer("GET", code, "")
			if s.mustFail(errorOf(s.client.Read(s.ctx())), fmt.Sprint(code)); s.k.Requests()-before != want {
				s.Errorf("the answer %d has led to %d requests", code, s.k.Requests()-before)
			}
		}
	})
}

// Goal: a server that is unavailable gets its pause too, and a long one from a client that can wait that long.
func TestClient_PausesForAnUnavailableServer(t *testing.T) {
	inPod(t, func(s *scene) {
		s.client.Timeout = time.Minute
		s.k.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Retry-After", "40")
			w.WriteHeader(http.StatusServiceUnavailable)
			return true
		})
		s.mustFail(errorOf(s.client.Read(s.ctx())), "503")
		if got := s.client.Pause().Round(time.Second); got != 40*time.Second {
			s.Errorf("the client pauses for %v", got)
		}
	})
}
