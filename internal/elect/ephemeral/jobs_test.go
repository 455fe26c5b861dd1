package ephemeral_test

import (
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

// jobs are the applications of some pods, which campaign in one election.
type jobs struct {
	*workload
	workers map[*testbed.Worker]*testbed.Member
}

// work has some pods campaign, and waits for a master.
// At the end, terms must not have overlapped, and tokens have risen.
func (w *workload) work(pods ...*testbed.Member) *jobs {
	w.Helper()
	j := &jobs{w, map[*testbed.Worker]*testbed.Member{}}
	w.Cleanup(func() {
		all := j.all()
		for k := 1; k < len(all); k++ {
			if a, b := all[k-1], all[k]; a.Ended.IsZero() || a.Ended.After(b.Began) || a.Token >= b.Token {
				w.Errorf("the job %+v has followed %+v", b, a)
			}
		}
	})
	for _, m := range pods {
		j.add(m)
		j.master()
	}
	return j
}

// add has the latest process of a pod campaign.
func (j *jobs) add(m *testbed.Member) *testbed.Member {
	j.workers[m.App().Work("job")] = m
	return m
}

func (j *jobs) all() (all []testbed.Job) {
	for worker := range j.workers {
		all = append(all, worker.Jobs()...)
	}
	slices.SortFunc(all, func(a, b testbed.Job) int { return a.Began.Compare(b.Began) })
	return all
}

// master waits until a job runs, and returns its pod.
func (j *jobs) master() (master *testbed.Member) {
	j.Helper()
	j.Until("a job runs", func() bool {
		for worker, m := range j.workers {
			if worker.Running() > 0 {
				master = m
			}
		}
		return master != nil
	})
	return master
}

// replacedWithin checks that a further job begins after an event, and when.
func (j *jobs) replacedWithin(least, most time.Duration, event func()) {
	j.Helper()
	before, began := len(j.all()), time.Now()
	event()
	j.Until("a further job has begun", func() bool { return len(j.all()) > before })
	took := j.all()[before].Began.Sub(began)
	if j.Log("the next job has begun after", took); took < least || took > most {
		j.Fatalf("the next job has begun after %v; want %v to %v", took, least, most)
	}
}

// undisturbed checks that the present job runs on through an event, and for some time after it.
func (j *jobs) undisturbed(after time.Duration, event func()) {
	j.Helper()
	j.master()
	before := j.all()
	event()
	if j.Pass(after); !slices.Equal(j.all(), before) {
		j.Fatalf("the jobs are %+v, and were %+v", j.all(), before)
	}
}
