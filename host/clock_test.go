package host

import (
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: the patient clock is never ahead of the slowest clock, nor the eager one behind the
// fastest. Method: steps of the kernel's clocks, and the expected results.
func TestClocks_PatientAndEager(t *testing.T) {
	for _, c := range []struct {
		name           string
		step           kernelClocks
		patient, eager int64
	}{
		{"all alike", kernelClocks{10, 10, 10}, 10, 10},
		{"steered faster", kernelClocks{12, 10, 12}, 10, 12},
		{"steered slower", kernelClocks{8, 10, 8}, 8, 10},
		{"suspended", kernelClocks{10, 10, 1000}, 10, 1000},
		{"one goes back", kernelClocks{-5, 10, 10}, 0, 10},
		{"all go back", kernelClocks{-5, -5, -5}, 0, 0},
	} {
		last := mark{kernel: kernelClocks{100, 200, 300}}
		k := last.advance(kernelClocks{100 + c.step.steered, 200 + c.step.raw, 300 + c.step.boot})
		if k.patient != c.patient || k.eager != c.eager {
			t.Errorf("%s: patient %d, eager %d; want %d, %d", c.name, k.patient, k.eager, c.patient, c.eager)
		}
	}
	exact, plain := newClocks(true, nil), newClocks(false, nil)
	for range 3 {
		for _, k := range []*clocks{exact, plain} {
			p1, e1 := k.now()
			p2, e2 := k.now()
			if p1 < 1 || p2 < p1 || e2 < e1 || e1 < p1 {
				t.Errorf("patient %d then %d, eager %d then %d", p1, p2, e1, e2)
			}
		}
	}
}

// Goal: however often they are read, both clocks stay within 0.1 % of real time, and err only to
// their safe side. Method: a kernel whose clocks are exact, but whose reader is delayed between
// them, now and then for as long as a preemption takes.
func TestClocks_ReadOften(t *testing.T) {
	for pause, preemptOneIn := range map[time.Duration]int{0: 50_000, 100 * time.Microsecond: 1000, 50 * time.Millisecond: 20} {
		random, passed := rand.New(rand.NewPCG(testenv.Seed(t), 0)), int64(0)
		tick := func() int64 {
			if passed += 50 + random.Int64N(500); passed > 1e6 && random.IntN(preemptOneIn) == 0 {
				passed += int64(20 * time.Millisecond)
			}
			return passed
		}
		var c clocks
		c.useKernel(func() kernelClocks { return kernelClocks{tick(), tick(), tick()} })
		first := c.mark.Load()
		for range 200_000 {
			passed += int64(pause)
			before := passed - first.kernel.boot
			patient, eager := c.now()
			if after := passed - first.kernel.steered; int64(patient)-1 > after || int64(eager)-1 < before {
				t.Fatalf("between %d and %d ns the patient clock shows %d, and the eager one %d", before, after, patient, eager)
			}
		}
		patient, eager := c.now()
		if p, e := float64(patient)/float64(passed), float64(eager)/float64(passed); math.Abs(p-1) > 0.001 || math.Abs(e-1) > 0.001 {
			t.Errorf("read every %v, the patient clock runs at %.4f of real time, and the eager one at %.4f", pause, p, e)
		}
		if c.mark.Load() == first {
			t.Errorf("read every %v, no mark was set", pause)
		}
	}
}

// Goal: a reader that is preempted delays no other, and no clock goes back when it continues.
// Method: it is stopped in each of its readings of the kernel, while another one reads.
func TestClocks_PreemptedReader(t *testing.T) {
	for name, read := range map[string]func(*clocks){"now": func(c *clocks) { c.now() }, "eager": func(c *clocks) { c.eager() }} {
		var c clocks
		var k kernelClocks
		var preempt func()
		c.useKernel(func() kernelClocks {
			seen := k
			if p := preempt; p != nil {
				preempt = nil
				p()
				preempt = p
			}
			return seen
		})
		var patient, eager raft.Time
		check := func() {
			p, e := c.now()
			if p < patient || e < eager {
				t.Errorf("%s: patient %d then %d, eager %d then %d", name, patient, p, eager, e)
			}
			patient, eager = p, e
		}
		k = kernelClocks{2e7, 3e7, 2e7}
		preempt = func() { // the steered clock was slow, and catches up
			k = kernelClocks{k.steered + 2000, k.raw + 1000, k.boot + 2000}
			var other sync.WaitGroup
			other.Go(check)
			other.Wait()
		}
		read(&c)
		if preempt = nil; patient == 0 {
			t.Errorf("%s was not preempted", name)
		}
		check()
	}
}

// Goal: a reading that is used again never makes the eager clock slow. Method: what Go's clocks may
// show after it; and the real ones, between two exact readings.
func TestClocks_RecentReading(t *testing.T) {
	const us = time.Microsecond
	for name, c := range map[string]struct {
		monotonic, wall, real time.Duration
		used                  bool
	}{
		"a moment later":  {9 * us, 9 * us, 9 * us, true},
		"steered slower":  {9 * us, 9 * us, 10 * us, true},
		"a short suspend": {9 * us, 50 * us, 50 * us, true},
		"suspended":       {9 * us, time.Hour, time.Hour, false},
		"set back":        {9 * us, -time.Hour, time.Hour, false},
		"old":             {time.Second, 9 * us, time.Second, false},
	} {
		if bound, used := new(recentReading).bound(c.monotonic, c.wall); used != c.used || used && bound < raft.Time(c.real) {
			t.Errorf("%s: bound %d, used: %v", name, bound, used)
		}
	}
	c := newClocks(true, nil)
	for range 1000 {
		before := c.eager()
		if late := c.eagerOrLater(raft.Never); late < before {
			t.Fatalf("it shows %d after %d", late, before)
		}
		if exact, after := c.eagerOrLater(before), c.eager(); exact < before || exact > after {
			t.Fatalf("after the deadline it shows %d, between %d and %d", exact, before, after)
		}
	}
}

func BenchmarkClocks_Eager(b *testing.B) {
	c := newClocks(true, nil)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			c.eagerOrLater(raft.Never)
		}
	})
}
