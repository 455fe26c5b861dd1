package cli

import (
	"io"
	"os"
	"strings"

	"charm.land/lipgloss/v2"
	"golang.org/x/term"
)

// Cell is one field of a table. A nil style is plain.
type Cell struct {
	Text  string
	Style *lipgloss.Style
	Right bool // numbers stand under numbers
}

// Table lays out rows in columns, with colours if Colour is set.
type Table struct {
	Header []string
	Rows   [][]Cell
	Colour bool
	Gap    int // spaces between columns; 0 means 2
}

// String returns the table with a line feed after every line.
func (t *Table) String() string {
	widths := make([]int, len(t.Header))
	for i, h := range t.Header {
		widths[i] = lipgloss.Width(h)
	}
	for _, row := range t.Rows {
		for i, c := range row {
			widths[i] = max(widths[i], lipgloss.Width(c.Text))
		}
	}
	var b strings.Builder
	dim := lipgloss.NewStyle().Bold(true)
	head := make([]Cell, len(t.Header))
	for i, h := range t.Header {
		head[i] = Cell{Text: h, Style: &dim}
		if len(t.Rows) > 0 {
			head[i].Right = t.Rows[0][i].Right
		}
	}
	t.line(&b, head, widths)
	for _, row := range t.Rows {
		t.line(&b, row, widths)
	}
	return b.String()
}

func (t *Table) line(b *strings.Builder, row []Cell, widths []int) {
	gap := t.Gap
	if gap == 0 {
		gap = 2
	}
	last := len(row) - 1
	for last > 0 && row[last].Text == "" {
		last-- // no trailing spaces
	}
	for i, c := range row[:last+1] {
		if i > 0 {
			b.WriteString(strings.Repeat(" ", gap))
		}
		fill := strings.Repeat(" ", widths[i]-lipgloss.Width(c.Text))
		text := c.Text
		if t.Colour && c.Style != nil {
			text = c.Style.Render(text)
		}
		switch {
		case c.Right:
			b.WriteString(fill + text)
		case i == last:
			b.WriteString(text)
		default:
			b.WriteString(text + fill)
		}
	}
	b.WriteByte('\n')
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// WantsColour reports whether w is a terminal that shows colours, unless NO_COLOR is set.
func WantsColour(w io.Writer) bool {
	return IsTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
