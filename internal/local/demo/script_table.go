package demo

import (
	"fmt"
	"strconv"
	"strings"

	"charm.land/lipgloss/v2"

	"veche/internal/daemon/cli"
)

// scriptTable returns the reports as a table: one row a situation, and
// below it what was expected and what was seen.
func scriptTable(reports []report, colour bool) string {
	good := lipgloss.NewStyle().Foreground(lipgloss.Color("10")).Bold(true)
	bad := lipgloss.NewStyle().Foreground(lipgloss.Color("9")).Bold(true)
	t := cli.Table{Header: []string{"SITUATION", "LEADERLESS", "ACKED", "LOST", "OK", "EXPECTED"}, Colour: colour}
	acked, lost, failed := 0, 0, 0
	for _, r := range reports {
		mark, style, lostStyle := "✓", &good, &good
		if !r.OK {
			mark, style = "✗", &bad
			failed++
		}
		if r.Lost > 0 {
			lostStyle = &bad
		}
		t.Rows = append(t.Rows, []cli.Cell{
			{Text: r.Situation},
			{Text: cli.LeaderlessText(r.LeaderlessMs), Right: true},
			{Text: strconv.Itoa(r.Acked), Right: true},
			{Text: strconv.Itoa(r.Lost), Style: lostStyle, Right: true},
			{Text: mark, Style: style},
			{Text: r.expected},
		})
		acked, lost = acked+r.Acked, max(lost, r.Lost)
	}
	var b strings.Builder
	b.WriteString(t.String())
	b.WriteString("\nWhat was seen:\n")
	for i, r := range reports {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, r.Detail)
	}
	verdict := fmt.Sprintf("\n%d of %d as expected; %d writes acknowledged, %d lost.\n", len(reports)-failed, len(situations()), acked, lost)
	switch {
	case !colour:
	case failed > 0 || lost > 0:
		verdict = "\n" + bad.Render(strings.TrimSpace(verdict)) + "\n"
	default:
		verdict = "\n" + good.Render(strings.TrimSpace(verdict)) + "\n"
	}
	b.WriteString(verdict)
	return b.String()
}
