package main

import (
	"os"
	"strings"
	"testing"
)

// Goal: the guide to the library shows this program.
func TestKV_IsWhatThePageShows(t *testing.T) {
	page, err := os.ReadFile("../../docs/library/guide.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	if _, body, _ := strings.Cut(string(program), "\npackage main\n"); !strings.Contains(string(page), "\npackage main\n"+body+"```") {
		t.Error("docs/library/guide.md shows another program than examples/kv")
	}
}
