//go:build faults && linux

package faults

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"strconv"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: a leader with much memory is replaced as soon as one with little, although the kernel
// frees the memory before it closes most connections. Method: leaders with ballast are killed,
// with and without life lanes in turns. No write is lost; make bench compares the times.
func TestFailover_WithMuchMemory(t *testing.T) {
	program := testenv.Veche(t)
	kills := testenv.Pick(1, 11)
	cmd := exec.CommandContext(t.Context(), program, "bench", "failover", "--kills", strconv.Itoa(kills), "--ballast", testenv.Pick("64MiB", "1GiB"), "--compare", "plain", "-o", "json")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var with, without struct {
		Median             float64 `json:"median_ms"`
		Kills, Acked, Lost int
	}
	lines := json.NewDecoder(bytes.NewReader(out))
	if err := lines.Decode(&with); err != nil {
		t.Fatal(err)
	}
	if err := lines.Decode(&without); err != nil {
		t.Fatal(err)
	}
	t.Logf("median %v ms, without life lanes %v ms", with.Median, without.Median)
	if with.Kills != kills || without.Kills != kills || min(with.Acked, without.Acked) == 0 || with.Lost+without.Lost > 0 {
		t.Errorf("with life lanes %+v, without %+v", with, without)
	}
	if with.Median > 0.15*without.Median {
		testenv.TooSlow(t, "want at most 0.15 of the time without life lanes")
	}
}
