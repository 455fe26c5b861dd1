package monitor

import (
	"veche/internal/service/api"
	"veche/internal/state/values"
)

// valuesReport returns the status of the values on disk, or nil if there is nothing to report.
func valuesReport(h values.Health) *api.ValuesReport {
	r := api.ValuesReport{
		Damaged: h.Damaged, Lost: h.Lost, Blocked: uint64(h.Blocked), Awaited: h.Awaited, Repaired: h.Repaired, Faults: h.Faults,
		DamagedSnapshots: h.DamagedSnapshots, Scrubs: h.Scrubs, Scrubbed: h.Scrubbed,
		Scrubbing: h.Scrubbing, ScrubDone: h.ScrubDone, ScrubTotal: h.ScrubTotal,
	}
	if r == (api.ValuesReport{}) {
		return nil
	}
	return &r
}

// values sends the findings and the progress of the scrub, and the state of the repairs.
func (g gatherer) values(h values.Health) {
	g.gauge("veche_values_damaged", "Values that this member cannot read, and is asking the others for.", float64(h.Damaged))
	g.gauge("veche_values_lost", "Values that are damaged on all members. Requests that need one fail.", float64(h.Lost))
	g.counter("veche_values_damaged_total", "Values that were found damaged or missing on this member.", float64(h.Found))
	g.counter("veche_values_repaired_total", "Damaged values that were replaced with an intact copy.", float64(h.Repaired))
	g.counter("veche_values_file_faults_total", "Damaged places in the files of the values, including those that harm no value.", float64(h.Faults))
	g.counter("veche_scrub_damaged_snapshots_total", "Snapshots and files of the log that a scrub has found damaged. They are written again.", float64(h.DamagedSnapshots))
	g.counter("veche_scrub_passes_total", "Scrubs that have read all values.", float64(h.Scrubs))
	g.counter("veche_scrub_read_bytes_total", "Size of the values that scrubs have read.", float64(h.Scrubbed))
	progress := 1.0
	if h.Scrubbing {
		progress = float64(h.ScrubDone) / float64(max(h.ScrubTotal, 1))
	}
	g.gauge("veche_scrub_progress_ratio", "The part of the values that the running scrub has read, or 1 if none runs.", progress)
}
