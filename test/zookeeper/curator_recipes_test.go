//go:build zookeeper && linux

package zookeeper

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: CuratorCache learns what it has missed, and the queue of an InterProcessMutex stays, when a member dies.
// Method: the client with the cache waits for the mutex, and knows only Raft's leader. That is killed, and returns after some changes.
func TestCurator_CacheAndMutex(t *testing.T) {
	t.Parallel()
	java := compileJava(t, "testdata/Recipes.java")
	bed := processes(t, 3, testbed.Options{})
	leader := bed.Leader()
	program := bed.Spawn(command(append(java, bed.Others(leader)[0].ZooKeeperAddr(), leader.ZooKeeperAddr())))
	step := func(want string, commands ...string) {
		t.Helper()
		for _, command := range commands {
			ask(program, command)
		}
		var got string
		if !testenv.Await(hang, 50*time.Millisecond, func() bool {
			got = ask(program, "look")
			return got == want || strings.Contains(got, "holder true, waiter true")
		}) || got != want {
			t.Fatalf("after %q:\ngot  %s\nwant %s", commands, got, want)
		}
	}
	step("waiter connected true, queue 2, holder true, waiter false, cache {/config=root, /config/a=1, /config/b=1}", "set /config/a 1", "set /config/b 1")
	leader.Kill()
	step("waiter connected false, queue 2, holder true, waiter false, cache {/config=root, /config/a=1, /config/b=1}", "set /config/a 2", "delete /config/b", "set /config/c 2")
	bed.StartAll()
	step("waiter connected true, queue 2, holder true, waiter false, cache {/config=root, /config/a=2, /config/c=2}")
	step("waiter connected true, queue 1, holder false, waiter true, cache {/config=root, /config/a=2, /config/c=2, /config/c/d=3}", "set /config/c/d 3", "release")
}

// Goal: Curator's PersistentTtlNode outlasts its TTL while its owner refreshes it, and goes afterwards.
func TestCurator_PersistentTtlNode(t *testing.T) {
	t.Parallel()
	java := compileJava(t, "testdata/Ttl.java")
	bed := processes(t, 1, testbed.Options{Flags: []string{"--zookeeper-container-delay=50ms"}})
	n1 := bed.Members[0]
	program := bed.Spawn(command(append(java, n1.ZooKeeperAddr())))
	if kept, left := program.Out.Await(), program.Out.Await(); kept != "kept up" || left != "left [zookeeper]" {
		t.Errorf("the program says %q and %q", kept, left)
	}
}
