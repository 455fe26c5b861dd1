package steward

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"

	"veche/internal/daemon/cli"
	"veche/internal/rules/election"
	"veche/internal/rules/termhistory"
)

// scrapersMax is how many connections --listen-metrics serves at once, and scrapeMax how long each may be silent.
const scrapersMax, scrapeMax = 64, time.Minute

// Metrics are the figures of a steward's terms. They name no lock, since --listen-metrics shows them to anyone.
type Metrics struct {
	*prometheus.Registry
	terms   prometheus.Gauge
	ended   *prometheus.CounterVec
	margins prometheus.Histogram
	witness witnessMetrics
	lasting electionMetrics

	queued    prometheus.Gauge
	takeOvers *prometheus.CounterVec
	unplanned *prometheus.GaugeVec // has no series before the first such take-over
}

// NewMetrics returns the metrics for a steward with a TTL.
func NewMetrics(ttl time.Duration) *Metrics {
	var buckets []float64
	for step := ttl / 20; len(buckets) < 14; {
		buckets = append(buckets, float64(step*time.Duration(len(buckets)+1))/float64(time.Second))
	}
	m := &Metrics{
		Registry: prometheus.NewRegistry(),
		terms:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "veche_elect_terms", Help: "Elections in which this candidate is the master."}),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "veche_elect_terms_ended_total", Help: "Terms of this candidate that have ended, by reason.",
		}, []string{"reason"}),
		margins: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "veche_elect_margin_seconds", Buckets: buckets,
			Help: "How much longer the master could have paused without losing its term. It records the least margin " +
				"once per TTL, and 0 for a term that runs out.",
		}),
		queued: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "veche_elect_queued", Help: "Elections in which this candidate is the master or a standby.",
		}),
		takeOvers: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "veche_elect_takeovers_total",
			Help: "Failovers and handovers to this candidate, by the reason why the previous term ended.",
		}, []string{"reason"}),
		unplanned: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "veche_elect_unplanned_takeover_timestamp_seconds",
			Help: "Unix time of this candidate's last takeover after a failure, in a lock or in an " +
				"election without metrics of its own.",
		}, nil),
	}
	setting := prometheus.NewGauge(prometheus.GaugeOpts{Name: "veche_elect_ttl_seconds", Help: "The TTL of this candidate."})
	setting.Set(ttl.Seconds())
	for why := range explanations { // or Prometheus would miss the first increase
		m.ended.WithLabelValues(string(why))
	}
	for _, why := range termhistory.Reasons() {
		m.takeOvers.WithLabelValues(string(why))
	}
	m.MustRegister(m.terms, m.ended, m.margins, setting, &m.witness, &m.lasting, m.queued, m.takeOvers, m.unplanned)
	return m
}

func (m *Metrics) notice(n election.Notice) {
	switch n.Kind {
	case election.Elected:
		m.terms.Inc()
	case election.Released:
		m.terms.Dec()
		m.ended.WithLabelValues(string(cmp.Or(n.RanOut, n.Why))).Inc()
		if n.RanOut != "" {
			m.margins.Observe(0)
		}
	case election.Measured:
		m.margins.Observe(time.Duration(n.Margin).Seconds())
	}
}

// tookOver counts a take-over. The old master may not live to count its own end.
func (m *Metrics) tookOver(why termhistory.Reason) {
	if !slices.Contains(termhistory.Reasons(), why) { // any client can write a record
		why = termhistory.Unknown
	}
	m.takeOvers.WithLabelValues(string(why)).Inc()
}

// serveMetrics serves the metrics until the loop ends. It waits for a port that is taken, as by another worker of the application.
func (l *loop) serveMetrics() {
	port, err := l.cfg.ListenMetrics()
	if errors.Is(err, syscall.EADDRINUSE) {
		l.cfg.Log.Warn("this candidate serves no metrics until the port of --listen-metrics is free", "err", err)
	}
	for ; errors.Is(err, syscall.EADDRINUSE); port, err = l.cfg.ListenMetrics() {
		select {
		case <-time.After(time.Second):
		case <-l.ctx.Done():
			return
		}
	}
	if err != nil {
		l.failUnlessEnded(l.ctx, cli.Usagef("--listen-metrics: %v", err))
		return
	}
	routes, voter := http.NewServeMux(), prometheus.NewRegistry()
	voter.MustRegister(voterMetrics{l})
	routes.Handle("GET /metrics", promhttp.HandlerFor(prometheus.Gatherers{l.cfg.Metrics, voter}, promhttp.HandlerOpts{}))
	server := &http.Server{Handler: routes, ReadTimeout: scrapeMax, WriteTimeout: scrapeMax}
	defer server.Close()
	l.cleanups.Go(func() { _ = server.Serve(netutil.LimitListener(port, scrapersMax)) }) // it ends with Close
	<-l.ctx.Done()
}
