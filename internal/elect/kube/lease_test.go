package kube_test

import (
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/elect/kube"
)

// Goal: a write succeeds only on the version that was read. Method: change the Lease in each way after a read.
func TestWrite_ComparesTheVersion(t *testing.T) {
	inPod(t, func(s *scene) {
		for k, change := range []func(){func() { testenv.Check(s, s.write(1)) }, s.k.Reset, s.k.Recreate, s.k.DeleteLease} {
			old := s.read()
			change()
			if err := s.client.Write(s.ctx(), old, numbered(2)); !errors.Is(err, kube.ErrConflict) || s.k.Roster().Serial == 2 {
				s.Errorf("after change %d, a stale write returns %v", k, err)
			}
		}
	})
}

// Goal: a write that may be applied is neither a success nor a conflict. Method: lose its answer, delay it, or answer in its place.
func TestWrite_MayHaveAnUnknownResult(t *testing.T) {
	inPod(t, func(s *scene) {
		mustHave := func(serial uint64) {
			s.Helper()
			if got := s.read().Roster; !reflect.DeepEqual(got, numbered(serial)) {
				s.Fatalf("the roster is %+v, want number %d", got, serial)
			}
		}
		s.k.LoseAnswers()
		s.mustFail(s.write(1), "deadline")
		s.k.Heal()
		held := s.k.HoldWrite(s.a)
		s.mustFail(s.write(2), "deadline")
		mustHave(1)
		held.Release()
		s.k.DelayWrites(time.Minute)
		s.mustFail(s.write(3), "deadline")
		mustHave(2)
		s.Pass(time.Minute)
		mustHave(3)
		if n := s.k.Requests("update leases"); n != 3 {
			s.Errorf("three writes took %d requests", n)
		}
		s.answer("PUT", 409, "a proxy's page")
		s.mustFail(s.write(4), "409")
		s.answer("PUT", 200, `{"kind": "Lease", "metadata": {"uid": "u", "resourceVersion": "9"}}`)
		s.mustFail(s.write(4), "has not kept the annotation")
		s.answer("GET", 200, `{}`)
		s.mustFail(errorOf(s.client.Read(s.ctx())), "no Lease")
	})
}

// Goal: a roster that cannot be trusted is blank, but tells its revision. Method: restore an old one, and spoil its fields.
func TestRead_DistrustsARoster(t *testing.T) {
	inPod(t, func(s *scene) {
		testenv.Check(s, s.write(1))
		old := s.k.Copy()
		testenv.Check(s, s.write(2))
		s.k.Restore(old)
		if l := s.read(); !l.Roster.Blank() || l.Revision != 50 {
			s.Errorf("an old copy is read as %+v at %d", l.Roster, l.Revision)
		}
		testenv.Check(s, s.write(1))
		for _, c := range []struct {
			from, to string
			blank    bool
			revision int64
		}{
			{`{`, `{"later":true,`, false, 50},
			{`{`, `[`, true, 0},
			{`"format":1`, `"format":2`, true, 50},
			{`"lease":"`, `"lease":"other`, true, 50},
			{`"voters"`, `"next"`, true, 50},
			{`"id":"7"`, `"id":"0"`, true, 50},
			{`"ttl":2`, `"ttl":11`, true, 50},
			{`"ttl":2`, `"ttl":"2"`, true, 50},
			{`"ttl":2`, `"ttl":2,"wait":-1`, true, 50},
			{`"revision":50`, `"revision":-1`, true, 0},
			{`"revision":50`, `"revision":9223372036854775807`, true, 0},
		} {
			spoilt := old
			spoilt.Annotation = strings.Replace(old.Annotation, c.from, c.to, 1)
			s.k.Rewind(spoilt)
			if l := s.read(); l.Roster.Blank() != c.blank || l.Revision != c.revision {
				s.Errorf("%s is read as %+v at %d", spoilt.Annotation, l.Roster, l.Revision)
			}
		}
	})
}

// Goal: a client makes a missing Lease, never replaces one, and names the right that it lacks for that.
func TestRead_CreatesAMissingLease(t *testing.T) {
	inPod(t, func(s *scene) {
		before := s.read().Version()
		s.k.DeleteLease()
		if l := s.read(); !l.Roster.Blank() || l.Version() == before {
			s.Errorf("the new Lease has the version %s and the roster %+v", l.Version(), l.Roster)
		}

		s.k.DeleteLease()
		s.k.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPut {
				s.k.Recreate() // another candidate is first
			}
			return false
		})
		if writes := s.k.Requests("update leases"); !s.read().Roster.Blank() || s.k.Requests("update leases") != writes+1 {
			s.Error("the client has not tried to create the Lease once")
		}

		s.k.Heal()
		s.k.DeleteLease()
		s.k.Forbid("create", "leases")
		_, err := s.client.Read(s.ctx())
		s.mustFail(err, "may not create the Lease", "verbs: [get, create, update]")
	})
}
