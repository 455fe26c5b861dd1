package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/sys/sleep"
)

const (
	// lockCheck is how often the holder of the lock checks its connection, and how long the answer may take.
	lockCheck = time.Second
	// lockRetry lies between two attempts to connect.
	lockRetry = 200 * time.Millisecond
	// stepsApart is the pause between two steps of the job, as in contender.erl.
	stepsApart = 2 * time.Millisecond
	// keepalives make the server drop a silent connection after 3 s. The holder has stopped its job after 2 s.
	keepalives = "&tcp_keepalives_idle=1&tcp_keepalives_interval=1&tcp_keepalives_count=2&tcp_user_timeout=3000"
)

// holdLock is a node whose job runs while it holds an advisory lock of PostgreSQL. The URL is in VECHE_STORE, and
// takes further parameters. The node passes every probe while it has a connection.
func holdLock(ctx context.Context, parameters string) error {
	config, err := pgconn.ParseConfig(os.Getenv("VECHE_STORE") + "?target_session_attrs=read-write" + parameters)
	if err != nil {
		return err
	}
	var connected atomic.Bool
	probe := &http.Server{Addr: fmt.Sprint(":", probePort), ReadHeaderTimeout: hang}
	probe.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !connected.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	var serving sync.WaitGroup
	defer serving.Wait()
	defer probe.Close()
	serving.Go(func() { fmt.Println(probe.ListenAndServe()) })
	fmt.Println("ready")
	for run := 1; ctx.Err() == nil; run++ {
		conn, err := pgconn.ConnectConfig(ctx, config)
		if err == nil {
			connected.Store(true)
			if _, err = conn.Exec(ctx, "SELECT pg_advisory_lock(1)").ReadAll(); err == nil {
				err = workUnderLock(ctx, conn, run)
			}
			connected.Store(false)
			_ = conn.Conn().Close() // that releases the lock, if the server learns of it
			fmt.Println(err)
		}
		sleep.For(ctx, lockRetry)
	}
	return nil
}

// workUnderLock runs the job until a check of the connection fails.
func workUnderLock(ctx context.Context, conn *pgconn.PgConn, run int) (err error) {
	var job sync.WaitGroup
	defer job.Wait()
	ctx, end := context.WithCancel(ctx)
	defer end()
	job.Go(func() {
		for ; ctx.Err() == nil; sleep.For(ctx, stepsApart) {
			fmt.Println("step", run, 0, time.Now().UnixMicro())
		}
	})
	for err == nil {
		sleep.For(ctx, lockCheck)
		check, cancel := context.WithTimeout(ctx, lockCheck)
		err = conn.Ping(check)
		cancel()
	}
	return err
}
