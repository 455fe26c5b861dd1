package voter_test

import (
	"os"
	"testing"

	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}
