//go:build sample

// Package sample has a test with each kind of end.
package sample

import (
	"os"
	"testing"
	"time"
)

func TestHangs(t *testing.T) {
	t.Parallel()
	time.Sleep(time.Hour)
}

func TestHangsInPart(t *testing.T) {
	t.Parallel()
	t.Run("waits (long)", func(*testing.T) { time.Sleep(time.Hour) })
	t.Run("bad", func(t *testing.T) { t.Fail() })
}

func TestPanics(t *testing.T) {
	t.Run("first", func(*testing.T) { panic("planted") })
	t.Run("second", func(*testing.T) {})
}

func TestExits(t *testing.T) { os.Exit(3) }

func TestFailsInPart(t *testing.T) {
	t.Run("good", func(t *testing.T) { t.Log("\n--- FAIL: TestOther (0.00s)") })
	t.Run("bad", func(t *testing.T) { t.Run("inner", func(t *testing.T) { t.Fail() }) })
	t.Run("worse", func(t *testing.T) { t.Fail() })
}

func TestSkips(t *testing.T) { t.SkipNow() }

func TestPasses(t *testing.T) {}
