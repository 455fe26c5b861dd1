//go:build postgres

package postgres

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var storeDecks = flag.Int("store-decks", 2, "how often TestStore_KeepsItsPromises deals all its faults")

// stormTTL is that of the full decks, and the unit of all faults.
const stormTTL = 4 * time.Second

// notePuts has the server log each put when it commits.
const notePuts = `create function note() returns trigger language plpgsql as $$ begin
	raise log 'put % at %', encode(new.value, 'escape'), (extract(epoch from true_timestamp()) * 1e6)::bigint;
	return null; end $$;
create constraint trigger note after insert or update on veche initially deferred
	for each row when (new.kind = 'value') execute function note()`

// stormElections are one whose master stays, and one that changes hands all the time.
var stormElections = []string{"job", "lock"}

// A storm is stewards on a store, under faults.
type storm struct {
	*team
	*rand.Rand
	ttl     time.Duration
	links   map[*testbed.Member]*pgserver.Link
	workers map[*testbed.Member][]*testbed.Worker
	servers []*pgserver.Server

	unhealthy map[*testbed.Member]func() // with what mends each
	blind     time.Time                  // until then, a new process would meet the stated exception
	occurred  map[string]int
}

// Goal: terms never overlap, tokens never fall, no put lands after the next master has begun, and every election has
// a master within three TTLs of the last fault, but no less than 12 s and no more than a minute.
// Method: each deck has all faults in a random order, and a round plays a few of them together. Each is followed by
// one with a TTL from 2 s to 10 minutes, which has only the faults that no lease has to run out for.
func TestStore_KeepsItsPromises(t *testing.T) {
	seed := testenv.Seed(t)
	for deck := range *storeDecks {
		t.Run(fmt.Sprint(deck), func(t *testing.T) {
			s := newStorm(t, rand.New(rand.NewPCG(seed, uint64(deck))), stormTTL)
			s.play(append(s.faults(), s.quietFaults()...))
			s.audit("losses", "late requests", "shared renewals", "transactions of the application")
		})
		t.Run(fmt.Sprint(deck, " with another TTL"), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, ^uint64(deck)))
			ttls := []time.Duration{2 * time.Second, 15 * time.Second, 40 * time.Second, 150 * time.Second, 10 * time.Minute}
			s := newStorm(t, r, ttls[(seed+3*uint64(deck))%uint64(len(ttls))])
			s.play(append(s.quietFaults(), s.restart, s.drop))
			s.audit()
		})
	}
}

// play deals a deck.
func (s *storm) play(faults []func()) {
	s.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	for round := range slices.Chunk(faults, 2+s.IntN(3)) {
		for _, fault := range round {
			fault()
			s.work(time.Duration(s.Float64() * s.Float64() * float64(2*stormTTL)))
		}
		s.mendAll()
		s.mustRecover()
	}
}

func newStorm(t *testing.T, r *rand.Rand, ttl time.Duration) *storm {
	s := &storm{
		team: newStoreTeam(t), Rand: r, ttl: ttl, links: map[*testbed.Member]*pgserver.Link{}, occurred: map[string]int{},
		workers: map[*testbed.Member][]*testbed.Worker{}, unhealthy: map[*testbed.Member]func(){},
	}
	s.servers = append(s.servers, s.db)
	testenv.Check(t, s.db.ShiftDate(0))
	for _, name := range []string{"a", "b", "c", "d"} {
		link := pgserver.LinkTo(t, s.db.Addr())
		s.url = link.URL()
		m := s.add(name)
		s.links[m] = link
		s.boot(m)
	}
	s.awaitKeys(len(s.Members) * len(stormElections))
	s.sql(notePuts)
	return s
}

func (s *storm) boot(m *testbed.Member) {
	s.work(time.Until(s.blind))
	s.workers[m] = append(s.workers[m], m.Elect("--ttl="+s.ttl.String()).Work(stormElections...))
}

// master returns the member whose job runs in an election, or nil.
func (s *storm) master(name string) (*testbed.Member, testbed.Job) {
	for m, workers := range s.workers {
		for _, j := range workers[len(workers)-1].Jobs() {
			if j.Election == name && j.Ended.IsZero() {
				return m, j
			}
		}
	}
	return nil, testbed.Job{}
}

// work lets the masters write for a time, and the lock go round.
func (s *storm) work(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); s.Pass(100 * time.Millisecond) {
		for _, name := range stormElections {
			if m, j := s.master(name); m != nil {
				if m.App().Say("put 1 %[1]s %[2]d %[1]s %[1]s/%[2]d", name, j.Token); name == "lock" {
					m.App().Say("withdraw lock\ncampaign lock")
				}
			}
		}
	}
}

// mustRecover waits until the job runs, and each member has had the lock again. No dead key is in the way then.
func (s *storm) mustRecover() {
	since, limit := time.Now(), min(3*max(s.ttl, stormTTL), time.Minute) // a minute covers two silences
	lacksLock := func(m *testbed.Member) bool {
		return !slices.ContainsFunc(s.workers[m][len(s.workers[m])-1].Jobs(), func(j testbed.Job) bool {
			return j.Election == "lock" && j.Began.After(since)
		})
	}
	for m, _ := s.master("job"); m == nil || slices.ContainsFunc(s.Members, lacksLock); m, _ = s.master("job") {
		if s.work(time.Millisecond); time.Since(since) > limit {
			s.Fatalf("a candidate still waits %v after the last fault", limit)
		}
	}
}

// audit checks all terms and puts, and that some further things have occurred.
func (s *storm) audit(occurred ...string) {
	var jobs []testbed.Job
	for _, workers := range s.workers {
		for _, w := range workers {
			jobs = append(jobs, w.Jobs()...)
		}
	}
	slices.SortFunc(jobs, func(a, b testbed.Job) int { return a.Began.Compare(b.Began) })
	latest, succeeded := map[string]testbed.Job{}, map[string]time.Time{}
	for _, j := range jobs {
		if before, ok := latest[j.Election]; ok {
			if before.Ended.IsZero() || before.Ended.After(j.Began) || before.Token >= j.Token {
				s.Errorf("%+v overlaps %+v, or its token does not rise", j, before)
			}
			succeeded[fmt.Sprint(j.Election, "/", before.Token)] = j.Began
		}
		latest[j.Election] = j
	}
	for _, server := range s.servers {
		for _, put := range regexp.MustCompile(`LOG:  put (\S+) at (\d+)`).FindAllStringSubmatch(server.Log(), -1) {
			at, _ := strconv.ParseInt(put[2], 10, 64)
			if s.occurred["puts"]++; !succeeded[put[1]].IsZero() && time.UnixMicro(at).After(succeeded[put[1]]) {
				s.Errorf("a put of the term %s has landed at %v, after the next one has begun", put[1], time.UnixMicro(at))
			}
		}
	}
	for _, m := range s.Members {
		s.occurred["losses"] += len(regexp.MustCompile("may have lost commits").FindAllString(m.Logs(), -1))
	}
	s.Logf("TTL %v: %d terms, %v", s.ttl, len(jobs), s.occurred)
	for _, what := range append(occurred, "puts", "lost hints", "refused hints") {
		if s.occurred[what] == 0 {
			s.Errorf("there were no %s", what)
		}
	}
}
