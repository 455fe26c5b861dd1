package etcd

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// watching is an etcdctl watch that runs, with what it has printed.
type watching struct{ *child.Process }

// events returns what was printed: for each event its type, key and value.
func (w watching) events() (all []string) {
	lines := strings.Split(w.Out.String(), "\n")
	for len(lines) > 3 { // the last one is empty
		all = append(all, strings.Join(lines[:3], " "))
		lines = lines[3:]
	}
	return all
}

// watch starts etcdctl watch.
func (c *cluster) watch(args ...string) watching {
	return watching{c.Spawn(exec.Command(c.etcdctl, append([]string{"--endpoints", strings.Join(c.endpoints, ","), "watch"}, args...)...))}
}

// Goal: etcdctl watch prints each change once and in order, whichever member dies.
// Method: watch a key, a prefix, and the prefix from a past revision; write all the time,
// and kill the leader three times. What must be printed is read key by key at each
// revision.
func TestEtcdctl_WatchLosesNothing(t *testing.T) {
	const kills, writesPerKill = 3, 60
	c := start(t, "veche")
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var kvs []pb.KVClient
	for _, m := range c.Members {
		kvs = append(kvs, pb.NewKVClient(m.Conn()))
	}
	n := 0
	write := func(but *testbed.Member) { // an error leaves open whether it was written; the history tells
		if n++; c.Members[n%members] == but {
			n++
		}
		short, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_, _ = kvs[n%members].Put(short, &pb.PutRequest{Key: fmt.Appendf(nil, "k/%d", n%2), Value: fmt.Appendf(nil, "<%d>", n)})
	}
	write(nil)
	write(nil)
	all := map[string]watching{
		"k/1": c.watch("k/1"),
		"k/":  c.watch("k/", "--prefix"),
		"":    c.watch("k/", "--prefix", "--rev", "2"),
	}
	for _, w := range all {
		for len(w.events()) < 3 { // it has begun
			write(nil)
		}
	}
	for range kills {
		leader := c.Leader()
		for i := range writesPerKill {
			if i == writesPerKill/3 {
				leader.Kill()
			}
			if i < writesPerKill/3 {
				write(nil)
			} else {
				write(leader)
			}
		}
		leader.Start()
		c.healthy()
	}
	write(nil)
	write(nil)
	write(nil)

	var history []string
	for rev, last := int64(2), int64(2); rev <= last; rev++ {
		r, err := kvs[0].Range(ctx, &pb.RangeRequest{Key: []byte("k/"), RangeEnd: []byte("k0"), Revision: rev, MinModRevision: rev})
		if err != nil || len(r.Kvs) != 1 {
			t.Fatalf("revision %d: %v, %v", rev, r, err)
		}
		history, last = append(history, fmt.Sprintf("PUT %s %s", r.Kvs[0].Key, r.Kvs[0].Value)), r.Header.Revision
	}
	for key, w := range all {
		want := slices.DeleteFunc(slices.Clone(history), func(e string) bool { return !strings.HasPrefix(e, "PUT "+key) })
		var got []string
		c.Until(fmt.Sprintf("watch %q has the last event", key), func() bool { got = w.events(); return len(got) > 0 && got[len(got)-1] == want[len(want)-1] })
		if key != "" { // it began with some write
			want = want[max(0, slices.Index(want, got[0])):]
		}
		if !slices.Equal(got, want) {
			t.Errorf("watch %q printed %d events, want %d:\n%s", key, len(got), len(want), lines(strings.Join(got, "\n"), strings.Join(want, "\n")))
		}
	}
	t.Logf("%d changes, %d leaders killed", len(history), kills)
}
