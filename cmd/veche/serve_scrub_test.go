//go:build system

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// Goal: flipped bits on one member at a time cause no wrong answer and no failed write, and in the end each member
// holds every value. Method: flip 200 bits in the files of three running servers, which clients write to and read
// from. Then read all values from each server while the others are down. It is a system test for its cost.
func TestServe_RepairsFlippedBits(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	testbed.Options{Flags: scrubbing, Disk: 8 << 30}.Virtual(t, 3, flipUnderClients)
}

func flipUnderClients(c *testbed.Cluster) {
	const count, rounds, flips = 40, 5, 200
	n1 := c.Members[0]
	random := rand.New(rand.NewPCG(testenv.Seed(c), 0))
	putLarge(c, n1, 0, count)
	awaitCheckpoint(c, n1)
	var clients sync.WaitGroup
	var over atomic.Bool
	var requests atomic.Int64
	end := func() { over.Store(true); clients.Wait() }
	defer end()
	for i, m := range c.Members {
		m.Conn() // the clients only look it up
		clients.Go(func() {
			for n := i; !over.Load() && !c.Failed(); n = (n + 7) % count {
				if err := useValue(c, m, n, requests.Add(1)); err != nil {
					c.Errorf("%s, value %d: %v", m.Name, n, err)
				}
				<-time.After(40 * time.Millisecond)
			}
		})
	}
	var repaired, faults uint64
	for round := range rounds {
		m := c.Members[round%3]
		for left := flips / rounds; left > 0; {
			names := valueFiles(m, []string{"*.blob", "*.blob", "*"}[round%2*random.IntN(3)])
			if len(names) == 0 {
				c.Pass(time.Millisecond) // they are being replaced
				continue
			}
			name := names[random.IntN(len(names))]
			if info, err := os.Stat(name); err == nil && info.Size() > 0 && flipBit(name, random.Int64N(info.Size()), random.IntN(8)) == nil {
				left--
			}
		}
		awaitScrub(c, m)
	}
	end()
	for _, m := range c.Members {
		mustHold(c, m, 0, count)
		r := valuesOf(c, m)
		if repaired, faults = repaired+r.Repaired, faults+r.Faults; r.Lost != 0 {
			c.Errorf("%s reports %+v", m.Name, r)
		}
	}
	if c.Logf("%d requests, %d faults, %d values repaired", requests.Load(), faults, repaired); repaired < 10 {
		c.Error("the bits have hardly hit a value")
	}
	if out := mustRunAt(c, n1, "status"); !strings.Contains(out, "has found damage since its start") {
		c.Errorf("the status does not mention the damage:\n%s", out)
	}
	c.StopAll()
	for _, m := range c.Members {
		m.Start()
		mustHold(c, m, 0, count)
		m.Stop()
	}
}

// useValue reads a value, and writes in a way that needs it. Every request must succeed at the first attempt.
func useValue(c *testbed.Cluster, m *testbed.Member, n int, turn int64) error {
	key, value, kv := fmt.Append(nil, "k", n), []byte(valueNumber(n)), kvOf(m)
	if got, err := getValue(c, m, n); err != nil || got != string(value) {
		return fmt.Errorf("a read returns %.20q, %w", got, err)
	}
	put := &pb.PutRequest{Key: []byte("small"), Value: key}
	switch turn % 16 {
	case 0:
		put = &pb.PutRequest{Key: key, IgnoreValue: true}
	case 1:
		put = &pb.PutRequest{Key: key, Value: value, PrevKv: true}
	}
	is := &pb.Compare{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: value}}
	r, err := kv.Txn(c.Context(), &pb.TxnRequest{Compare: []*pb.Compare{is}, Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}})
	if err == nil && !r.Succeeded {
		return errors.New("the value differs")
	}
	if err == nil && turn%64 == 2 {
		_, _ = kv.Compact(c.Context(), &pb.CompactionRequest{Revision: r.Header.Revision - 20}) // another client may be ahead
	}
	return err
}

// awaitScrub waits until a node has read all values from now on, and has repaired what it has found.
func awaitScrub(c *testbed.Cluster, m *testbed.Member) {
	c.Helper()
	for before, was := valuesOf(c, m), (api.ValuesReport{Faults: 1 << 60}); before.Faults != was.Faults; {
		was = before
		c.Until("it has scrubbed its values", func() bool {
			before = valuesOf(c, m)
			return before.Scrubs >= was.Scrubs+2 && before.Damaged == 0
		})
	}
}
