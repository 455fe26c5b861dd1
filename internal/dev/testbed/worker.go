package testbed

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"veche/internal/rules/election"
)

// A Worker plays an application as a package does. It asks for promises, runs a job in each term that has one, and
// releases the term as soon as the job is to end. The test says in which queues it is.
type Worker struct {
	app   *Application
	leave func()        // tells run to release the terms and to return
	ended chan struct{} // closed when run has returned
	taken int           // how many tokens NextToken has returned

	// Only the goroutine of run uses these.
	rules election.Deadlines
	held  []*election.Held
	asks  <-chan time.Time // nil before the steward's hello

	mu   sync.Mutex // guards: jobs
	jobs []Job
}

// A Job is the work of a Worker in one term.
type Job struct {
	Election     string
	Token        int64
	Began, Ended time.Time // Ended is zero while it runs
}

// Work hands the application to a Worker, which campaigns in some elections.
// Nothing else may read Lines afterwards.
func (a *Application) Work(elections ...string) *Worker {
	leaving, leave := context.WithCancel(context.Background())
	w := &Worker{app: a, leave: leave, ended: make(chan struct{})}
	if a.hello != "" {
		w.hear(strings.Fields(a.hello))
	}
	for _, name := range elections {
		a.Say("campaign %s", name)
	}
	a.m.c.tasks.Go(func() { w.run(leaving.Done()) })
	a.m.c.Cleanup(func() { // or the steward would outlast the test by a whole promise
		w.quit()
		a.m.c.Pass(pollMin)
	})
	return w
}

// Jobs returns the jobs that have begun so far, in that order.
func (w *Worker) Jobs() []Job {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.jobs)
}

// Running returns how many jobs run.
func (w *Worker) Running() int {
	return len(slices.DeleteFunc(w.Jobs(), func(j Job) bool { return !j.Ended.IsZero() }))
}

// NextToken waits for the job after the one whose token it has returned last, and returns its token.
func (w *Worker) NextToken() int64 {
	m := w.app.m
	m.c.Helper()
	m.c.Until(m.Name+" has begun a further job", func() bool { return len(w.Jobs()) > w.taken })
	w.taken++
	return w.Jobs()[w.taken-1].Token
}

// Leave ends the jobs, releases their terms, and then is Stop of the member.
func (w *Worker) Leave() {
	w.app.m.c.Helper()
	w.quit()
	w.app.m.Stop()
}

// quit waits until the worker has released its terms and ended.
func (w *Worker) quit() {
	w.leave()
	<-w.ended
}

func (w *Worker) run(leaving <-chan struct{}) {
	defer close(w.ended)
	defer func() {
		for _, t := range w.held {
			w.endJob(t)
		}
	}()
	for {
		select {
		case line, more := <-w.app.Lines:
			if !more {
				return
			}
			w.hear(strings.Fields(line))
		case <-w.asks:
			w.ask()
		case <-w.expire():
		case <-leaving:
			for len(w.held) > 0 {
				w.app.Say("withdraw %s", w.held[0].Election)
				w.release(w.held[0])
			}
			return // the steward itself releases a later term, since that gets no promise
		}
	}
}

func (w *Worker) hear(words []string) {
	number := func(k int) int64 {
		n, err := strconv.ParseInt(words[k], 10, 64)
		if err != nil {
			w.app.m.c.Errorf("%s says %q: %v", w.app.m, words, err)
		}
		return n
	}
	switch words[0] {
	case "hello":
		w.asks = time.Tick(time.Duration(number(2)) * time.Millisecond)
		w.rules.Grace = election.Time(number(3)) * election.Millisecond
	case "elected":
		w.held = append(w.held, w.rules.Elected(words[1], number(2)))
		w.ask()
	case "valid":
		for _, t := range w.rules.Promised(w.now(), uint64(number(1)), number(2)) {
			w.mu.Lock()
			w.jobs = append(w.jobs, Job{Election: t.Election, Token: t.Token, Began: time.Now()})
			w.mu.Unlock()
		}
	case "stop", "yield": // the job ends at once, so the reason does not matter
		if t := w.rules.Stop(w.now(), words[1], number(2), election.Lapsed); t != nil {
			w.release(t)
		}
	}
}

func (w *Worker) ask() { w.app.Say("ask %d", w.rules.Ask(w.now())) }

// expire releases the terms whose deadlines are near. The channel fires when the next one is.
func (w *Worker) expire() <-chan time.Time {
	ending, wake := w.rules.Expire(w.now())
	for _, t := range ending {
		w.app.Say("stopping %s %d", t.Election, t.Token)
		w.release(t)
	}
	if wake == election.Never {
		return nil
	}
	return time.After(time.Duration(wake - w.now()))
}

func (w *Worker) release(t *election.Held) {
	w.endJob(t)
	w.rules.Done(t)
	w.held = slices.DeleteFunc(w.held, func(other *election.Held) bool { return other == t })
	w.app.Say("done %s %d", t.Election, t.Token)
}

// endJob ends the job of a term, if one has begun.
func (w *Worker) endJob(t *election.Held) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for k, j := range w.jobs {
		if j.Election == t.Election && j.Ended.IsZero() {
			w.jobs[k].Ended = time.Now()
		}
	}
}

// now returns the application's clock, which must be positive.
func (w *Worker) now() election.Time {
	return election.Time(time.Hour + time.Since(w.app.m.c.history.Began))
}
