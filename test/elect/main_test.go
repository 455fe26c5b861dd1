package elect

import (
	"errors"
	"flag"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

const (
	hang = time.Minute
	// short is a TTL that a test waits for, and that survives a stall of two seconds.
	short = "--ttl=4s"
)

// TestMain runs more tests at once than there are cores, since they mostly wait.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if err := errors.Join(flag.Set("test.parallel", "6"), os.Setenv("GORACE", "halt_on_error=1 atexit_sleep_ms=0")); err != nil {
		panic(err)
	}
	m.Run()
}

func must[T any](v T, err error) T { testenv.Must(err); return v }
