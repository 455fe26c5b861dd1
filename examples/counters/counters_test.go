package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"veche/host"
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

// Goal: no command changes the sum, and a snapshot restores it. Method: valid and
// invalid commands.
func TestBank_SumStaysTheSame(t *testing.T) {
	b := newBank()
	for _, c := range []struct {
		command string
		want    any
	}{
		{`{"to":"a","amount":5}`, nil},
		{`{"from":"a","to":"b","amount":3}`, nil},
		{`{"from":"a","to":"b","amount":3}`, errNoFunds},
		{`{"from":"a","to":"a","amount":2}`, nil},
		{`{"from":"b","to":"a","amount":-1}`, errInvalid},
		{`{"to":"a","amount":9223372036854775807}`, errInvalid},
		{`nonsense`, errInvalid},
	} {
		if got := b.Apply(host.Entry{Data: []byte(c.command)}); got != c.want {
			t.Errorf("%s: %v, want %v", c.command, got, c.want)
		}
		if b.total() != 5 {
			t.Fatalf("after %s the sum is %d", c.command, b.total())
		}
	}
	write := b.Snapshot()
	b.Apply(host.Entry{Data: []byte(`{"to":"a","amount":100}`)})
	var file bytes.Buffer
	if err := write(&file); err != nil {
		t.Fatal(err)
	}
	back := newBank()
	if err := back.Restore(&file); err != nil || back.total() != 5 || back.Accounts["b"] != 3 {
		t.Errorf("restored as %v, %v", back.Accounts, err)
	}
}
