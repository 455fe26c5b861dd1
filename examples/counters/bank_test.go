package main

import (
	"bytes"
	"testing"

	"veche/host"
)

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
