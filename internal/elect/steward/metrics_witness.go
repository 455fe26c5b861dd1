package steward

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"veche/internal/service/api"
)

// witnessGauges are the figures of a candidate with a witness.
var witnessGauges = []witnessGauge{
	{"veche_witness_held", "1 if this candidate renews the Lease object for its cluster.",
		func(r *api.WitnessReport) float64 { return bit(r.Held) }},
	{"veche_witness_cover_seconds",
		"Seconds until the cluster stops unless the Lease object is renewed, as far as this candidate knows.",
		func(r *api.WitnessReport) float64 { return float64(r.Cover) / 1000 }},
	{"veche_witness_timeout_seconds", "The --witness-timeout of this candidate.",
		func(r *api.WitnessReport) float64 { return float64(r.Timeout) / 1000 }},
	{"veche_witness_wait_seconds",
		"Seconds until this candidate bootstraps a new cluster, or 0 if it does not wait for that.",
		func(r *api.WitnessReport) float64 { return float64(r.Founds) / 1000 }},
}

type witnessGauge struct {
	name, help string
	value      func(*api.WitnessReport) float64
}

func (g witnessGauge) desc() *prometheus.Desc { return prometheus.NewDesc(g.name, g.help, nil, nil) }

// witnessMetrics collects those. It has none before ShowWitness, or without a witness.
type witnessMetrics struct {
	report atomic.Pointer[func() *api.WitnessReport]
}

// ShowWitness adds the figures of a witness. report may return nil, and must not wait.
func (m *Metrics) ShowWitness(report func() *api.WitnessReport) { m.witness.report.Store(&report) }

// Describe implements prometheus.Collector.
func (*witnessMetrics) Describe(to chan<- *prometheus.Desc) {
	for _, g := range witnessGauges {
		to <- g.desc()
	}
}

// Collect implements prometheus.Collector.
func (w *witnessMetrics) Collect(to chan<- prometheus.Metric) {
	report := w.report.Load()
	if report == nil {
		return
	}
	if r := (*report)(); r != nil {
		for _, g := range witnessGauges {
			to <- prometheus.MustNewConstMetric(g.desc(), prometheus.GaugeValue, g.value(r))
		}
	}
}
