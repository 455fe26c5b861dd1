//go:build postgres

package postgres_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/internal/steward/postgres"
)

const racers = 10

// race holds a request of each client at a lock of another session, and then lets all go at once.
// It reports false if one has given up at that lock, or was late.
func (s server) race(lock string, request func(k int) error) (errs []error, together bool) {
	s.t.Helper()
	holder, observer := connect(s.t, s.URL()), connect(s.t, s.URL())
	defer holder.close()
	defer observer.close()
	holder.do("begin; " + lock)
	var results []<-chan error
	for k := range racers {
		results = append(results, begin(func() error { return request(k) }))
	}
	until(s.t, "all wait, or one has ended", func() bool {
		together = observer.do("select count(*)"+backends+" and wait_event_type = 'Lock'") == fmt.Sprint(racers)
		return together || slices.ContainsFunc(results, func(r <-chan error) bool { return len(r) > 0 })
	})
	holder.do("rollback")
	for _, result := range results {
		err := <-result
		errs, together = append(errs, err), together && !strings.Contains(fmt.Sprint(err), "holds a lock")
	}
	return errs, together
}

// withRacers runs a test at each isolation level, with clients that are connected.
func withRacers(t *testing.T, test func(server, []client)) {
	s := newServer(t)
	for _, level := range isolationLevels {
		t.Run(level, func(t *testing.T) {
			s := s.in(t)
			s.sql("alter role app set default_transaction_isolation = '" + level + "'")
			if got := connect(t, s.URL()).do("show transaction_isolation"); got != level {
				t.Fatalf("the level is %s", got)
			}
			var clients []client
			for k := range racers {
				clients = append(clients, open(t, s.URL()))
				clients[k].read()
			}
			test(s, clients)
		})
	}
}

// Goal: ten clients that create the table or the row at once all succeed, and get the same version and secret.
func TestRead_TenCreateAtOnce(t *testing.T) {
	withRacers(t, func(s server, clients []client) {
		for remove, create := range map[string]string{
			"drop table if exists veche_witness": "create table veche_witness ()",
			"delete from veche_witness":          "insert into veche_witness values ('job')",
		} {
			rows := make([]*postgres.Row, racers)
			until(s.t, "all create at once", func() bool {
				s.sql(remove)
				errs, together := s.race(create, func(k int) (err error) {
					rows[k], err = clients[k].Read(s.t.Context(), fmt.Sprint("secret ", k))
					return err
				})
				if err := errors.Join(errs...); together && err != nil {
					s.t.Fatal(err)
				}
				return together
			})
			for _, row := range rows {
				same := row.Version == rows[0].Version && row.Secret == rows[0].Secret
				if !same || !row.Roster.Blank() || row.Secret == "" {
					s.t.Errorf("after %q, one client reads %+v and another %+v", remove, rows[0], row)
				}
			}
		}
	})
}

// Goal: of ten swaps of one version that have all begun, one wins and the others are told of a conflict.
func TestWrite_OneOfTenWins(t *testing.T) {
	withRacers(t, func(s server, clients []client) {
		until(s.t, "all swap at once", func() bool {
			read := clients[0].read()
			errs, together := s.race("select from veche_witness for update", func(k int) error {
				return clients[k].swap(read, uint64(k))
			})
			if !together {
				return false
			}
			winner := slices.Index(errs, nil)
			for k, err := range errs {
				if winner < 0 || k != winner && !errors.Is(err, postgres.ErrConflict) {
					s.t.Fatalf("the results are %v", errs)
				}
			}
			clients[0].mustHave(uint64(winner))
			return true
		})
	})
}
