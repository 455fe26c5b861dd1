//go:build system

package main

import (
	"slices"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
)

// Goal: the first commands work without addresses. Method: run a server and look for it as
// commands do; write and read a key. Since tests of other packages may run servers on this
// machine, the key is written with an address.
func TestNearby_FindsServersThatRun(t *testing.T) {
	c := testbed.Processes(t, 1)
	n1 := c.Members[0]
	client := n1.ClientAddr()
	if all := cli.Nearby(); !slices.Contains(all, client) && len(all) < cli.MaxMembers {
		t.Fatalf("%s is not found, only %v", client, all)
	}
	runAt(c, n1, "put", "greeting", "hello")
	if _, text := runAt(c, n1, "get", "greeting"); text != "hello\n" {
		t.Fatalf("the value is %q", text)
	}
	if code, text := runAt(c, n1, "get", "nothing"); code == 0 || !strings.Contains(text, `no key "nothing"`) {
		t.Fatalf("a missing key ends with %d and %q", code, text)
	}
	n1.Kill()
	if slices.Contains(cli.Nearby(), client) {
		t.Fatal("a server that was killed is still found")
	}
}
