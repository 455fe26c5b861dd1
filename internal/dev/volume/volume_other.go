//go:build !linux

package volume

import (
	"errors"
	"testing"
)

// Isolate does nothing.
func Isolate() {}

// Mount fails the test.
func Mount(t testing.TB, _, _ string, _ int64) { t.Fatal("a volume needs Linux") }

// Fill returns an error.
func Fill(string) error { return errors.ErrUnsupported }
