package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/rules/termhistory"
)

// termReport is a term as veche elections --history -o json shows it.
type termReport struct {
	Election string    `json:"election"`
	Master   string    `json:"master"`
	Token    int64     `json:"token"`
	Since    time.Time `json:"since,omitzero"`
	Until    time.Time `json:"until,omitzero"`
	Reason   string    `json:"reason,omitempty"` // absent while the term lasts
	Detail   string    `json:"detail,omitempty"`
	// Before means that the job has ended at an unknown time before Until.
	Before bool `json:"before,omitempty"`
	// GapMS is the time from Until to the next term of the election. It is absent if it is 0 or not known.
	GapMS int64 `json:"gap_ms,omitempty"`
}

// terms returns the history of the named election, or of all.
func (e *electionsCall) terms(ctx context.Context, names []string, present bool) ([]termhistory.Term, error) {
	q := termhistory.Query{Election: strings.Join(names, ""), Present: present}
	if e.store != nil {
		return e.store.Terms(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	return e.client.Terms(ctx, q)
}

// dated adds since when each master rules. The masters matter more, so it waits only briefly, and ignores a failure.
func (e *electionsCall) dated(ctx context.Context, names []string, reports []electionReport) []electionReport {
	ctx, cancel := context.WithTimeout(ctx, electionsCurrent)
	defer cancel()
	terms, _ := e.terms(ctx, names, true)
	present := map[string]termhistory.Term{}
	for _, t := range terms {
		present[t.Election] = t
	}
	shown := map[string]electionReport{}
	for _, r := range e.shown {
		shown[r.Name] = r
	}
	for i, r := range reports {
		if len(r.Queue) == 0 {
			continue
		}
		// The clocks of the members differ a little, and --watch must not take that for a change.
		if old := shown[r.Name]; !old.Since.IsZero() && old.Queue[0].Token == r.Queue[0].Token {
			reports[i].Since = old.Since
		} else if t := present[r.Name]; t.Token == r.Queue[0].Token {
			reports[i].Since = dateOf(t.Since)
		}
	}
	return reports
}

// showHistory writes the last terms.
func (e *electionsCall) showHistory(ctx context.Context, names []string) error {
	terms, err := e.terms(ctx, names, false)
	if err != nil {
		return err
	}
	reports, gaps := []termReport{}, termhistory.Gaps(terms)
	for i, t := range terms {
		reports = append(reports, termReport{
			t.Election, t.Master, t.Token, dateOf(t.Since), dateOf(t.Until), string(t.Reason), t.Why(),
			t.EndedEarlier(), max(0, gaps[i]),
		})
	}
	if e.output == "json" {
		return json.NewEncoder(e.out).Encode(reports)
	}
	table := cli.Table{
		Header: []string{"ELECTION", "MASTER", "TOKEN", "SINCE", "UNTIL", "GAP", "REASON", "DETAIL"},
		Colour: cli.WantsColour(e.out),
	}
	for i, r := range reports {
		table.Rows = append(table.Rows, []cli.Cell{
			{Text: cli.Printable(r.Election)}, {Text: cli.Printable(r.Master)},
			{Text: strconv.FormatInt(r.Token, 10), Right: true}, {Text: dateText(r.Since)}, {Text: r.untilText()},
			{Text: r.gapText(gaps[i] >= 0), Right: true}, {Text: cli.Printable(r.Reason)}, {Text: cli.Printable(r.Detail)},
		})
	}
	_, err = fmt.Fprint(e.out, table.String())
	if len(reports) == 0 && len(names) == 1 {
		fmt.Fprintf(e.progress, "No term of %q is recorded. Leave out the name to see all elections.\n", names[0])
	}
	return err
}

func (r termReport) untilText() string {
	switch {
	case r.Reason == "":
		return "now"
	case r.Before:
		return "before " + dateText(r.Until)
	}
	return dateText(r.Until)
}

// gapText returns for how long the election had no master after the term.
func (r termReport) gapText(known bool) string {
	gap := (time.Duration(r.GapMS) * time.Millisecond).Round(time.Second)
	switch {
	case r.Reason == "":
		return ""
	case !known:
		return "-"
	case r.Before && gap == 0:
		return "unknown"
	case r.Before:
		return ">" + gap.String()
	}
	return gap.String()
}

func dateOf(unixMillis int64) time.Time {
	if unixMillis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(unixMillis).UTC()
}

// dateText returns a date as one word, in the local zone.
func dateText(date time.Time) string {
	if date.IsZero() {
		return "unknown"
	}
	return date.Local().Format(time.RFC3339)
}
