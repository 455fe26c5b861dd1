package main

import (
	"context"
	"flag"
	"os"
	"os/signal"
	"testing"

	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testenv"
)

// TestMain runs more tests at once than there are cores, since those with processes mostly wait.
func TestMain(m *testing.M) {
	testenv.Isolate()
	etcdtest.AllowWatches()
	testenv.Must(flag.Set("test.parallel", "4"))
	// The first request for a signal starts goroutines that never end, so it must not come from a command in virtual time.
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	m.Run()
}
