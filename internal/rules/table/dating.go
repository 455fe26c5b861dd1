package table

// A Dating turns readings of a steward's monotonic clock into dates of the server. So the date of the steward's machine
// never enters the history. The zero value knows no date.
type Dating struct {
	sent Time
	date Micros
}

// Renewed records when a grant or a renewal was sent, and the server's date in its answer.
func (d *Dating) Renewed(sent Time, date Micros) { d.sent, d.date = sent, date }

// Latest returns the latest date that the server may have had at a time, or 0 if that is not known.
func (d *Dating) Latest(at Time) Micros {
	if d.date == 0 {
		return 0
	}
	return d.date + Micros((at-d.sent)/microsecond)
}
