//go:build system || clients

package clients

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/elect"
	"veche/internal/dev/testenv"
)

// leaseRowPause is how long the contender with a lease row waits before it asks again.
const leaseRowPause = 100 * time.Millisecond

// runContender takes a free lock some times, or with 0 holds it until SIGTERM. Each turn begins by printing the date.
func runContender(kind, url, count string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	turns, err := strconv.Atoi(count)
	testenv.Must(err)
	job := func(context.Context, elect.Term) error {
		if fmt.Println(time.Now().UnixNano()); turns == 0 {
			<-ctx.Done()
		}
		return nil
	}
	if kind == "Go" {
		s, err := elect.Start(elect.Config{Store: url, Stderr: io.Discard})
		testenv.Must(err)
		for range max(turns, 1) {
			testenv.Must(s.Lead(context.Background(), "job", job))
		}
		testenv.Must(s.Close(context.Background()))
		return
	}
	conn, err := pgconn.Connect(ctx, url)
	testenv.Must(err)
	succeeds := func(sql string) bool {
		results, err := conn.Exec(context.Background(), sql).ReadAll()
		testenv.Must(err)
		return len(results[len(results)-1].Rows) > 0
	}
	take, release := "begin; select pg_advisory_xact_lock(1)", "commit" // only this kind works through a pooler
	if kind == "lease row" {
		take = "update lease set token = token + 1, until = now() + '15s' where until < now() returning token"
		release = "update lease set until = '-infinity'"
	}
	for range max(turns, 1) {
		for !succeeds(take) {
			<-time.After(leaseRowPause)
		}
		testenv.Must(job(ctx, elect.Term{}))
		succeeds(release)
	}
}
