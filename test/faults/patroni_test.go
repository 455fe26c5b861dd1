//go:build faults && linux

package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// patroniFaultFor outlasts a lease that was renewed just after a fault began.
const patroniFaultFor = patroniTTL * 3 / 2

// A patroniFault strikes the first member, which Patroni uses. It ends with the test.
type patroniFault struct {
	name    string
	prepare func(s *stage) error // before the servers start; may be nil
	strike  func(s *stage) error
	sign    string // in the answer of that member's Maintenance.Status, or in the error
}

// Goal: Patroni keeps its primary through each fault of the member that it uses. Method: another client writes
// meanwhile. PostgreSQL must not restart, and the key of Patroni's leader must stay the same.
func TestPatroni_KeepsItsPrimary(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	first, others := []int{0}, []int{1, 2}
	for _, f := range []patroniFault{
		{"cut off", nil, func(s *stage) error { s.between(first, others, link{cut: true}); return nil }, "no leader"},
		{"deaf", nil, func(s *stage) error { s.oneWay(others, first, link{cut: true}); return nil }, "no leader"},
		{"mute", nil, func(s *stage) error { s.oneWay(first, others, link{cut: true}); return nil }, "no leader"},
		{"large packets lost", nil, loseLargePackets, "no large messages"},
		{"hung disk", ownDisks(1), func(s *stage) error { return s.freeze(s.nodes[0], patroniStartMax) }, "for its disk"},
		{"slow disk", ownDisks(1), func(s *stage) error { return s.freeze(s.nodes[0], 6*time.Second) }, "for its disk"},
		{"full disk", ownDisks(1), fillFirstDisk, "NOSPACE"},
		{"hung state machine", diskForValues, hangValues, "its state machine"},
		{"stopped", nil, func(s *stage) error { s.nodes[0].signal(syscall.SIGSTOP, false); return nil }, "deadline exceeded"},
	} {
		for leader, role := range []string{"leader", "follower"} {
			t.Run(f.name+" "+role, func(t *testing.T) {
				s, p := patroniStage(t, f, false)
				s.lead(leader)
				lock := s.patroniLock()
				p.outlast(s, f)
				if now := s.patroniLock(); now != lock {
					t.Errorf("the key of Patroni's leader was %s, and is %s", lock, now)
				}
			})
		}
	}
}

// Goal: without a majority, failsafe_mode keeps a primary that reaches its replica. Method: as above.
func TestPatroni_FailsafeMode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, f := range []patroniFault{
		{"killed", nil, func(s *stage) error { s.nodes[1].kill(); s.nodes[2].kill(); return nil }, "no leader"},
		{"cut", nil, func(s *stage) error { s.between(s.everyone(), s.everyone(), link{cut: true}); return nil }, "no leader"},
		{"hung disks", ownDisks(2), func(s *stage) error {
			return errors.Join(s.freeze(s.nodes[0], patroniStartMax), s.freeze(s.nodes[1], patroniStartMax))
		}, "for its disk"},
	} {
		t.Run(f.name, func(t *testing.T) {
			s, p := patroniStage(t, f, true)
			replica := startPatroni(s, p.num+1, true)
			testenv.Check(t, replica.awaitLog(0, "following a leader"))
			testenv.Check(t, p.awaitLog(len(p.log()), patroniLeads)) // it has listed the replica
			s.lead(0)
			p.outlast(s, f)
			if f.sign == "no leader" && !strings.Contains(p.log(), "because failsafe mode is enabled") { // renewals need no disk
				t.Error("the failsafe mode was not used")
			}
			if s.write(1) {
				t.Error("the cluster has a majority")
			}
			if got, err := replica.sql("SELECT pg_is_in_recovery()"); got != "t\n" {
				t.Errorf("the replica is none: %q, %v", got, err)
			}
		})
	}
}

const patroniLeads = "the leader with the lock"

// patroniStage returns three members, and a primary that uses the first.
func patroniStage(t *testing.T, f patroniFault, failsafe bool) (*stage, patroni) {
	t.Parallel()
	s := &stage{fleet: newFleet(t, testenv.Veche(t), 3, 0, mayRun(t))}
	if f.prepare != nil {
		testenv.Check(t, f.prepare(s))
	}
	testenv.Check(t, s.startAll())
	testenv.Check(t, await("the cluster serves", patroniStartMax, func() bool { return s.write(1) || s.health() != nil }))
	testenv.Check(t, s.health())
	const num = 4
	for _, x := range s.nodes[1:] { // Patroni chooses at random, so the others refuse it until the fault
		s.wire.set(x.num, num, link{reset: 1})
	}
	p := startPatroni(s, num, failsafe)
	testenv.Check(t, p.awaitLog(0, patroniLeads))
	return s, p
}

// outlast strikes, and checks that the primary stays one.
func (p patroni) outlast(s *stage, f patroniFault) {
	const write = "SELECT pg_postmaster_start_time() WHERE txid_current() > 0" // a demotion restarts PostgreSQL
	t := s.t
	started, err := p.sql(write)
	testenv.Check(t, err)
	testenv.Check(t, await("Patroni uses the first member", patroniTTL, func() bool { return p.server() == s.nodes[0].at(2379) }))
	s.wire.clear()
	logged, seen := len(p.log()), false
	testenv.Check(t, f.strike(s))
	for began := time.Now(); time.Since(began) < patroniFaultFor; {
		s.write(3000)
		seen = seen || s.shows(f.sign)
		testenv.Check(t, s.hold(time.Second))
	}
	if !seen {
		t.Errorf("the member has not shown %q", f.sign)
	}
	if now, err := p.sql(write); now != started || strings.Contains(strings.ToLower(p.log()[logged:]), "demot") {
		t.Errorf("the primary was demoted (%v):\n%s", err, p.log()[logged:])
	}
	t.Logf("Patroni ends at %s", p.server())
}

// lead makes a member the leader.
func (s *stage) lead(i int) {
	testenv.Check(s.t, await(s.nodes[i].name+" leads", patroniStartMax, func() bool {
		leader, _ := s.leader()
		if leader != i {
			s.veche("transfer", "--to", s.nodes[i].name, "--endpoints", s.seeds)
		}
		return leader == i
	}))
}

// postJSON returns a member's answer to a request of the JSON gateway, or the text of an error.
func (s *stage) postJSON(i int, path string, request map[string][]byte) string {
	ctx, cancel := context.WithTimeout(s.t.Context(), lookMax)
	defer cancel()
	body, err := json.Marshal(request)
	testenv.Check(s.t, err)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.nodes[i].at(2379)+"/v3/"+path, strings.NewReader(string(body)))
	testenv.Check(s.t, err)
	res, err := s.http.Do(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ = io.ReadAll(res.Body) // an error comes before the end of the response
	return string(body)
}

// write reports whether the last member stores a value of some size.
func (s *stage) write(size int) bool {
	return strings.Contains(s.postJSON(2, "kv/put", map[string][]byte{"key": []byte("other"), "value": make([]byte, size)}), `"revision"`)
}

func (s *stage) shows(sign string) bool {
	return strings.Contains(s.postJSON(0, "maintenance/status", map[string][]byte{}), sign)
}

func (s *stage) writeUntil(sign string) error {
	for range fillWrites / 4 {
		if s.write(4 * fillValue); s.shows(sign) {
			return nil
		}
		<-time.After(50 * time.Millisecond)
	}
	return fmt.Errorf("large values have not caused %q", sign)
}

// patroniLock returns the key of Patroni's leader, with its revisions and its lease.
func (s *stage) patroniLock() string {
	var answer struct{ Kvs json.RawMessage }
	testenv.Check(s.t, await("Patroni's leader has a key", settleMax, func() bool {
		text := s.postJSON(2, "kv/range", map[string][]byte{"key": []byte("/service/main/leader")})
		return json.Unmarshal([]byte(text), &answer) == nil && answer.Kvs != nil
	}))
	return string(answer.Kvs)
}

// ownDisks returns a function that gives the first n members disks that can be frozen.
func ownDisks(n int) func(*stage) error {
	return func(s *stage) (err error) {
		for _, x := range s.nodes[:n] {
			err = errors.Join(err, os.Mkdir(x.dir, 0o700), x.ownDisk(x.dir+".disk", largeDisk))
		}
		return err
	}
}

// loseLargePackets also gives the first member a large write. One that another member forwards would not reach it.
func loseLargePackets(s *stage) error {
	s.between([]int{0}, s.everyone(0), link{mtu: 1400})
	s.postJSON(0, "kv/put", map[string][]byte{"key": []byte("large"), "value": make([]byte, 3000)})
	return nil
}

// fillFirstDisk lets another file take the free space, and the store outgrow the reserve.
func fillFirstDisk(s *stage) error {
	x := s.nodes[0]
	err := x.do(func() error {
		f, err := os.Create(filepath.Join(x.dir, "filler"))
		if err != nil {
			return err
		}
		defer f.Close()
		return syscall.Fallocate(int(f.Fd()), 0, 0, largeDisk) // ext4 keeps what it could allocate
	})
	if !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("the disk was not filled: %v", err)
	}
	return s.writeUntil("NOSPACE")
}

// valuesOf returns a stand-in for x whose disk has only the values. The state machine writes to it, and the log does not.
func valuesOf(x *node) *node { return &node{machine: x.machine, dir: filepath.Join(x.dir, "values")} }

func diskForValues(s *stage) error {
	x := s.nodes[0]
	x.args = []string{"--values-in-memory", "1"}
	if err := s.startAll(); err != nil { // a new member needs an empty directory
		return err
	}
	s.lead(0)
	x.kill()
	return errors.Join(os.MkdirAll(valuesOf(x).dir, 0o700), valuesOf(x).ownDisk(x.dir+".disk", largeDisk))
}

func hangValues(s *stage) error {
	return errors.Join(s.freeze(valuesOf(s.nodes[0]), patroniStartMax), s.writeUntil("its state machine"))
}

// freeze stalls a disk until the test ends, except for a moment after each period.
func (s *stage) freeze(x *node, period time.Duration) error {
	endInsurance, err := x.insure(patroniStartMax)
	if err != nil {
		return err
	}
	var cycles sync.WaitGroup
	s.t.Cleanup(func() { cycles.Wait(); endInsurance() })
	cycles.Go(func() {
		for ctx := s.t.Context(); ctx.Err() == nil; <-time.After(time.Millisecond) {
			frozen := x.stall(ioctlFreeze)
			select {
			case <-time.After(period):
			case <-ctx.Done():
			}
			if err := errors.Join(frozen, x.stall(ioctlThaw)); err != nil {
				s.t.Errorf("stall %s: %v", x.dir, err)
			}
		}
	})
	return nil
}
