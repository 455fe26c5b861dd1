//go:build system || clients

package clients

import (
	"os"
	"testing"

	"veche/internal/dev/testenv"
)

// TestMain lets the test binary play the programs that the tests start.
func TestMain(m *testing.M) {
	testenv.Isolate()
	switch append(os.Args, "")[1] {
	case "elect":
		fakeSteward()
	case "puppet":
		runPuppet()
	case "master":
		runMaster(os.Args[2])
	case "outage":
		runOutage(os.Args[2], os.Args[3], os.Args[4])
	case "contender":
		runContender(os.Args[2], os.Args[3], os.Args[4])
	default:
		os.Exit(m.Run())
	}
}

var must = testenv.Check
