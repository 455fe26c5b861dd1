package load

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Plan says when requests are sent.
type Plan struct {
	Callers int // each has at most one request in flight
	For     time.Duration
	// Rate is how many requests arrive in a second, at independent random moments. If it is 0, each caller sends its
	// next request when the last one is answered.
	Rate float64
	Seed uint64 // of those moments
}

// A Result is what a Plan has measured.
type Result struct {
	Requests int
	Took     time.Duration
	// Latencies exist only with a Rate. They count from the arrival, so they include the wait for a free caller.
	Latencies []time.Duration
}

// Run carries the plan out. It returns the error of one request that has failed, if there is any.
func (p Plan) Run(request func(caller int) error) (Result, error) {
	if p.Rate > 0 {
		return p.runAtRate(request)
	}
	var count atomic.Int64
	began := time.Now()
	err := p.startCallers(func(caller int) (err error) {
		for more := true; more; more = err == nil && time.Since(began) < p.For {
			err = request(caller)
			count.Add(1)
		}
		return err
	})()
	return Result{Requests: int(count.Load()), Took: time.Since(began)}, err
}

func (p Plan) runAtRate(request func(caller int) error) (Result, error) {
	timer, err := NewTimer()
	if err != nil {
		return Result{}, err
	}
	defer timer.Close()
	moments := p.arrivals()
	latencies, arrived, began := make([]time.Duration, len(moments)), make(chan int, len(moments)), time.Now()
	wait := p.startCallers(func(caller int) error {
		for k := range arrived {
			if err := request(caller); err != nil {
				return err
			}
			latencies[k] = time.Since(began) - moments[k]
		}
		return nil
	})
	for k, moment := range moments {
		err = cmp.Or(err, timer.Await(began.Add(moment)))
		arrived <- k
	}
	close(arrived)
	err = cmp.Or(err, wait())
	return Result{len(moments), time.Since(began), latencies}, err
}

func (p Plan) arrivals() []time.Duration {
	random := rand.New(rand.NewPCG(p.Seed, 0))
	moments := make([]time.Duration, max(1, int(p.Rate*p.For.Seconds())))
	for k := range moments {
		moments[k] = time.Duration(random.Float64() * float64(p.For))
	}
	slices.Sort(moments)
	return moments
}

func (p Plan) startCallers(work func(caller int) error) (wait func() error) {
	var all sync.WaitGroup
	errs := make([]error, p.Callers)
	for caller := range errs {
		all.Go(func() { errs[caller] = work(caller) })
	}
	return func() error {
		all.Wait()
		return cmp.Or(errs...)
	}
}
