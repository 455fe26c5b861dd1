//go:build system

package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// TestMain lets this test's binary be one of the three processes.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if text := nodeSettings(); text != "" {
		if err := runNode(text, os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// Goal: the example works. Method: run all of it with real processes; every process
// must report the right sum after each part.
func TestExample_SumStaysTheSame(t *testing.T) {
	var out bytes.Buffer
	err := run(&out)
	t.Log(out.String())
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(out.String(), "says: the sum is 500."); n != 3+2+3 {
		t.Errorf("the sum was told %d times, want 8", n)
	}
}
