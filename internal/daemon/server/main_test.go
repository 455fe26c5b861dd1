package server

import (
	"testing"

	"go.uber.org/goleak"

	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	etcdtest.AllowWatches()
	goleak.VerifyTestMain(m)
}
