//go:build postgres

package postgres_test

import (
	"context"
	"errors"
	"strconv"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/steward/postgres"
)

// waiting ends a query about the clients' commits that wait for the standby.
const waiting = backends + " and wait_event = 'SyncRep'"

// Goal: an acknowledged write outlasts a crash, although the role has synchronous_commit=off.
// Method: the writer of the server's log is stopped and then killed. A later write of the application is lost.
func TestWrite_OutlastsACrash(t *testing.T) {
	s := newServer(t, "restart_after_crash=off", "autovacuum=off", "bgwriter_delay=10s", "wal_writer_delay=10s")
	s.sql("alter role app set synchronous_commit = off; create table orders (); grant all on orders to app")
	c, app := open(t, s.URL()), connect(t, s.URL())
	c.write(1)
	s.sql("checkpoint")
	const writer = " from pg_stat_activity where backend_type = 'walwriter'"
	s.await("select wait_event"+writer, "WalWriterMain")
	pid, err := strconv.Atoi(s.sql("select pid" + writer))
	testenv.Check(t, err)
	testenv.Check(t, syscall.Kill(pid, syscall.SIGSTOP))
	written := c.swap(c.read(), 2)
	app.do("insert into orders default values")
	testenv.Check(t, errors.Join(syscall.Kill(pid, syscall.SIGKILL), written))
	until(t, "the server ends", func() bool { return !s.Runs() })
	testenv.Check(t, s.Start())
	s.expect("select count(*) from orders", "0")
	c.mustHave(2)
}

// Goal: a write that the synchronous standby lacks is not acknowledged, and its writer does not read it before the
// standby has it. Method: the standby is down, and the wait for it ends in each way in which the write stays visible.
func TestWrite_NeedsTheStandby(t *testing.T) {
	primary := newServer(t)
	standby := primary.further(primary.Standby)
	primary.sql("alter role app set client_min_messages = error; alter role app set synchronous_commit = local")
	serial := uint64(0)
	for name, end := range map[string]func(s server, giveUp func()){
		"cancelled":       func(s server, _ func()) { s.sql("select pg_cancel_backend(pid)" + waiting) },
		"terminated":      func(s server, _ func()) { s.sql("select pg_terminate_backend(pid)" + waiting) },
		"server crashes":  func(s server, _ func()) { testenv.Check(s.t, errors.Join(s.Kill(), s.Start())) },
		"client gives up": func(_ server, giveUp func()) { giveUp() },
	} {
		t.Run(name, func(t *testing.T) {
			s, c := primary.in(t), open(t, primary.URL())
			serial += 2
			read := c.write(serial - 1)
			testenv.Check(t, standby.Stop())
			defer func() {
				if !standby.Runs() {
					testenv.Check(t, standby.Start())
				}
			}()
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			written := begin(func() error { return c.Write(ctx, read, record(serial), "") })
			s.awaitWait(written)
			end(s, giveUp)
			mustBeUnknown(t, <-written)
			const query = "select record->'serial' from veche_witness"
			s.await(query, strconv.FormatUint(serial, 10))
			s.await("select count(*)"+waiting, "0")

			var row *postgres.Row
			reread := func() (err error) { row, err = c.Read(t.Context(), ""); return err }
			first := begin(reread)
			s.awaitWait(first)
			s.sql("select pg_cancel_backend(pid)" + waiting)
			mustBeUnknown(t, <-first, "standby")
			second := begin(reread)
			s.awaitWait(second)
			testenv.Check(t, standby.Start())
			if err := <-second; err != nil || row.Roster.Serial != serial {
				t.Fatalf("with the standby, the read returns %+v, %v", row, err)
			}
			standby.in(t).await(query, strconv.FormatUint(serial, 10))
		})
	}
}

// awaitWait waits until a request waits for the standby, and ends the test if that returns instead.
func (s server) awaitWait(result <-chan error) {
	s.t.Helper()
	until(s.t, "a request waits for the standby", func() bool {
		if len(result) > 0 {
			s.t.Fatalf("a request has returned %v without the standby", <-result)
		}
		return s.sql("select count(*)"+waiting) == "1"
	})
}

// Goal: requests that time out while the standby is down name it, and leave no processes on the server.
func TestClient_LeavesNoWaitsForTheStandby(t *testing.T) {
	s := newServer(t)
	c := open(t, s.URL())
	c.write(1)
	s.sql("alter system set synchronous_standby_names = absent")
	testenv.Check(t, s.Restart())
	read := c.read()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	mustBeUnknown(t, c.Write(ctx, read, record(2), ""), "no answer in time", "standby")
	for range 5 {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		_, err := c.Read(ctx, "")
		cancel()
		mustBeUnknown(t, err)
	}
	c.Close()
	s.await("select count(*)"+backends, "0")
}

// Goal: the client follows a fail-over by its list of hosts, and finds its last write. It cannot swap an old version.
func TestClient_FollowsAFailOver(t *testing.T) {
	s := newServer(t)
	standby := s.further(s.Standby)
	c := open(t, at(s.Addr()+","+standby.Addr()))
	old := c.write(1)
	testenv.Check(t, s.Kill())
	c.mustRefuse("replica")
	testenv.Check(t, standby.Promote())
	c.mustHave(1)
	if err := c.swap(old, 2); !errors.Is(err, postgres.ErrConflict) {
		t.Errorf("a swap of the old primary's version returns %v", err)
	}
	c.write(3)
}
