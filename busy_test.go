package veche

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// beBusy leads with a job of so many goroutines that never wait. It writes when each job began,
// and when its context was last seen alive.
func beBusy(n *Node, name string, goroutines int) error {
	out := json.NewEncoder(os.Stdout)
	return n.Lead(context.Background(), func(ctx context.Context, t Term) error {
		began, alive := time.Now().UnixNano(), make([]int64, goroutines)
		_ = out.Encode(sight{name, t.Token(), false, began, began})
		var working sync.WaitGroup
		for k := range alive {
			working.Go(func() {
				var last int64
				for now := time.Now(); ctx.Err() == nil; now = time.Now() {
					last = now.UnixNano()
				}
				alive[k] = last
			})
		}
		working.Wait()
		return out.Encode(sight{name, t.Token(), true, began, slices.Max(alive)})
	})
}

// BenchmarkLead_BusyJob runs a job of 32 busy goroutines on two processors, with no settings. It
// counts the jobs of the first 12 s and of the following minute. Outside make bench it runs for 3 s.
func BenchmarkLead_BusyJob(b *testing.B) {
	first, rest := testenv.Pick(2*time.Second, 12*time.Second), testenv.Pick(time.Second, time.Minute)
	peers, sights := freePeers(b, "a", "b", "c"), make(chan sight, 1000)
	for name := range peers {
		text, _ := json.Marshal(memberSettings{Name: name, Dir: b.TempDir(), Peers: peers, Busy: 32})
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), "GOMAXPROCS=2", memberVariable+"="+string(text))
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
		go func() {
			for lines, s := bufio.NewScanner(out), (sight{}); lines.Scan() && json.Unmarshal(lines.Bytes(), &s) == nil; {
				sights <- s
			}
		}()
	}
	var all []sight
	select {
	case s := <-sights:
		all = append(all, s)
	case <-time.After(time.Minute):
		b.Fatal("no job begins")
	}
	var early, late int
	for b.Loop() {
		if early > 0 {
			continue // one run is the measurement
		}
		<-time.After(first + rest)
		for len(sights) > 0 {
			all = append(all, <-sights)
		}
		for _, s := range all {
			if !s.Job && s.From-all[0].From <= int64(first) {
				early++
			} else if !s.Job {
				late++
			}
		}
	}
	compareSights(b, all, nil)
	b.ReportMetric(float64(early), "jobs-at-first")
	b.ReportMetric(float64(late), "jobs-later")
	if early > 3 || late > 0 {
		testenv.TooSlow(b, "%d jobs in the first %v and %d later, want at most 3 and none", early, first, late)
	}
}
