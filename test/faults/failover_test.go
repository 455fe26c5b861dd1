//go:build faults && linux

package faults

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"testing"

	"veche/cluster"
)

// Goal: a leader with much memory is replaced as soon as one with little, although the kernel
// frees the memory before it closes most connections. Method: leaders with 1 GiB are killed,
// with and without life lanes in turns, since the machine may be busy.
func TestFailover_WithMuchMemory(t *testing.T) {
	program, err := cluster.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "bench", "failover", "--kills", "11", "--ballast", "1GiB", "--compare", "plain", "-o", "json")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var with, without struct {
		Median float64 `json:"median_ms"`
	}
	lines := json.NewDecoder(bytes.NewReader(out))
	if err := lines.Decode(&with); err != nil {
		t.Fatal(err)
	}
	if err := lines.Decode(&without); err != nil {
		t.Fatal(err)
	}
	t.Logf("median %v ms, without life lanes %v ms", with.Median, without.Median)
	if with.Median > 0.15*without.Median {
		t.Error("want at most 0.15 of the time without life lanes")
	}
}
