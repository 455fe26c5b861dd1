package steward

import (
	"cmp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// reportMax is how long a scrape waits for the loop.
const reportMax = 5 * time.Second

// An electionReport has the figures of a lasting election, or the sums of a set.
type electionReport struct {
	wanted, vacancies, standbys int
	failures                    failures
}

// report returns the figures by the value of the label election.
func (l *lasting) report() map[string]*electionReport {
	all := map[string]*electionReport{}
	of := func(name string) *electionReport {
		name = strings.ToValidUTF8(name, "?")
		all[name] = cmp.Or(all[name], &electionReport{})
		return all[name]
	}
	for name, set := range l.sets {
		of(name).failures = *set
	}
	for name := range l.stays {
		s := l.lasts(name)
		if s == nil {
			continue
		}
		r := of(cmp.Or(s.set, name))
		if s.set == "" {
			r.failures = s.failures
		}
		if l.finished(s) {
			continue
		}
		r.wanted++
		if queued, leads := l.rules.Place(name); !queued {
			r.vacancies++
		} else if !leads {
			r.standbys++
		}
	}
	return all
}

// electionMetrics collects those figures. It has none unless the loop runs.
type electionMetrics struct{ loop atomic.Pointer[loop] }

// Describe sends nothing, since the series come and go.
func (*electionMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *electionMetrics) Collect(to chan<- prometheus.Metric) {
	all, _ := fromLoop(m.loop.Load(), func(l *loop) map[string]*electionReport { return l.lasting.report() })
	for name, r := range all {
		gauge := func(metric, help string, v float64, label, value string) {
			to <- constant(prometheus.GaugeValue, metric, help, v, label, value)
		}
		counter := func(metric, help string, v float64, label, value string) {
			to <- constant(prometheus.CounterValue, metric, help, v, label, value)
		}
		gauge("veche_election_vacancies", "1 if this candidate is not in the queue, and so knows of no master. "+
			"For an Erlang set of singletons, it is the number of such shards.", float64(r.vacancies), "election", name)
		gauge("veche_election_standbys", "1 if this candidate waits behind a master. For an Erlang set of "+
			"singletons, it is the number of such shards.",
			float64(r.standbys), "election", name)
		gauge("veche_election_finished", "1 if the work has finished here, so that no master is missed.",
			bit(r.wanted == 0), "election", name)
		counter("veche_election_failures_total", "Failovers to this candidate after a master has failed. "+
			"An Erlang set of singletons counts only repeated failures, and at most one per TTL.",
			float64(r.failures.count), "election", name)
		if r.failures.count > 0 {
			gauge("veche_election_failure_timestamp_seconds", "Unix time of the last failover after a failure. "+
				"It changes even if each failure restarts the process.",
				float64(r.failures.date.UnixMilli())/1000, "election", name)
		}
	}
}

func constant(kind prometheus.ValueType, name, help string, v float64, label, value string) prometheus.Metric {
	return prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, []string{label}, nil), kind, v, value)
}

func bit(b bool) float64 { return map[bool]float64{true: 1}[b] }

// fromLoop returns the result of a function that the loop calls, unless that is nil, has ended or takes too long.
func fromLoop[T any](l *loop, f func(*loop) T) (result T, ok bool) {
	if l == nil {
		return result, false
	}
	results := make(chan T, 1)
	go l.post(func() { results <- f(l) })
	select {
	case result = <-results:
		return result, true
	case <-l.ctx.Done():
	case <-time.After(reportMax):
	}
	return result, false
}

// voterMetrics collects what the alerts need of a voter with a disk. That voter's own routes have it already.
type voterMetrics struct{ loop *loop }

// Describe sends nothing, since the voter may start later.
func (voterMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m voterMetrics) Collect(to chan<- prometheus.Metric) {
	leader, _ := fromLoop(m.loop, func(l *loop) Leader { return l.leader })
	if voter, ok := leader.(interface{ HasLeader() bool }); ok {
		desc := prometheus.NewDesc("etcd_server_has_leader", "1 when a leader is known", nil, nil)
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, bit(voter.HasLeader()))
	}
}
