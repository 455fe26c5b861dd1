package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/rules/chronicle"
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
}

// terms returns the history of the named election, or of all.
func (e *electionsCall) terms(ctx context.Context, names []string, present bool) ([]chronicle.Term, error) {
	q := chronicle.Query{Election: strings.Join(names, ""), Present: present}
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
	present := map[string]chronicle.Term{}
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
	reports := []termReport{}
	for _, t := range terms {
		reports = append(reports, termReport{
			t.Election, t.Master, t.Token, dateOf(t.Since), dateOf(t.Until), string(t.Reason), t.Why(),
		})
	}
	if e.output == "json" {
		return json.NewEncoder(e.out).Encode(reports)
	}
	table := cli.Table{
		Header: []string{"ELECTION", "MASTER", "TOKEN", "SINCE", "UNTIL", "REASON", "DETAIL"}, Colour: cli.WantsColour(e.out),
	}
	for _, r := range reports {
		until := "now"
		if r.Reason != "" {
			until = dateText(r.Until)
		}
		table.Rows = append(table.Rows, []cli.Cell{
			{Text: cli.Printable(r.Election)}, {Text: cli.Printable(r.Master)},
			{Text: strconv.FormatInt(r.Token, 10), Right: true}, {Text: dateText(r.Since)}, {Text: until},
			{Text: cli.Printable(r.Reason)}, {Text: cli.Printable(r.Detail)},
		})
	}
	_, err = fmt.Fprint(e.out, table.String())
	if len(reports) == 0 && len(names) == 1 {
		fmt.Fprintf(e.progress, "No term of %q is recorded. Leave out the name to see all elections.\n", names[0])
	}
	return err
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
