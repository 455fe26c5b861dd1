//go:build faults && linux

package faults

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var loadFor = flag.Duration("load-for", 20*time.Second, "how long TestFullLoad_GetsNoFinding runs")

// Goal: members that are merely busy get no finding. Method: 96 clients write and read without a pause, beside two
// busy processes. Each finding would be in the logs.
func TestFullLoad_GetsNoFinding(t *testing.T) {
	testenv.Long(t)
	c := testbed.Options{Flags: []string{"--auto-compaction-retention=30s"}}.Processes(t, 3)
	for range 2 {
		c.Spawn(exec.Command("sh", "-c", "while :; do :; done"))
	}
	ctx, cancel := context.WithTimeout(t.Context(), *loadFor)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	var puts atomic.Int64
	for k := range 96 {
		kv, value := pb.NewKVClient(c.Members[k%3].Conn()), make([]byte, 16<<(k%10))
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Append(nil, k, "/", n%1000)
				if _, err := kv.Put(ctx, &pb.PutRequest{Key: key, Value: value}); err == nil && puts.Add(1)%4 == 0 {
					_, _ = kv.Range(ctx, &pb.RangeRequest{Key: key}) // it is only load
				}
			}
		})
	}
	finding := regexp.MustCompile(`.*( is stuck| is behind|writes wait).*`)
	for began, before := time.Now(), int64(0); ctx.Err() == nil; before = puts.Load() {
		<-time.After(10 * time.Second)
		if code, text := c.Veche("status", "--endpoints", c.Members[0].ClientAddr()); code != 0 || puts.Load() == before && ctx.Err() == nil {
			t.Errorf("after %d more puts, veche status exits with %d:\n%s", puts.Load()-before, code, text)
		}
		t.Logf("%v: %d puts", time.Since(began).Round(time.Second), puts.Load())
	}
	for _, m := range c.Members {
		for _, line := range finding.FindAllString(m.Log(), -1) {
			t.Errorf("%s has logged: %s", m, line)
		}
	}
}
