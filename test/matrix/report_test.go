//go:build matrix && linux

package matrix

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// A row is the result of a cell.
type row struct {
	cell
	floor        float64 // ms
	ours, theirs figures
}

// leads returns how many times better Veche is in rate, CPU time, median and 99th percentile.
func (r row) leads() [4]float64 {
	return [4]float64{r.ours.rate / r.theirs.rate, r.theirs.cpu / r.ours.cpu, r.theirs.median / r.ours.median, r.theirs.p99 / r.ours.p99}
}

// lead is the lower of those in rate and in the 99th percentile.
func (r row) lead() float64 { return min(r.leads()[0], r.leads()[3]) }

func number(x float64) string {
	if x < 100 {
		return fmt.Sprintf("%.1f", x)
	}
	return fmt.Sprintf("%.0f", x)
}

// table returns Markdown. Each of Veche's figures is followed by the peer's, and is bold if it is worse.
func table(rows []row) string {
	var b strings.Builder
	b.WriteString("| Peer | Load | Clients | Distance | Rate, 1/s | CPU, µs | Arrivals, 1/s | Floor, ms | Median, ms | p99, ms |\n|---|---|---|---|--:|--:|--:|--:|--:|--:|\n")
	for _, r := range rows {
		pair := func(k int, ours, theirs float64) string {
			if r.leads()[k] < 1 && number(ours) != number(theirs) {
				return fmt.Sprintf("**%s** (%s)", number(ours), number(theirs))
			}
			return fmt.Sprintf("%s (%s)", number(ours), number(theirs))
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join([]string{r.peer.name, r.title(), r.clients(), r.conditions(),
			pair(0, r.ours.rate, r.theirs.rate), pair(1, r.ours.cpu, r.theirs.cpu), fmt.Sprint(r.arrivals), number(r.floor),
			pair(2, r.ours.median, r.theirs.median), pair(3, r.ours.p99, r.theirs.p99)}, " | "))
	}
	return b.String()
}

// draw returns an SVG with a bar for each lead, on a logarithmic scale.
func draw(rows []row) string {
	const labels, panel, top, step, doubling = 490, 130, 60, 20, 20
	width, height := labels+4*panel, top+step*len(rows)+10
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="Arial, Helvetica, sans-serif" font-size="12">`+"\n", width, height)
	box := func(x, y, w, h int, colour string) {
		fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, w, h, colour)
	}
	text := func(x, y int, style, words string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, style, html.EscapeString(words))
	}
	axis := func(k int) int { return labels + k*panel + 3*doubling }
	box(0, 0, width, height, "white")
	text(8, 22, `font-size="16" font-weight="bold"`, "How many times better Veche is than its peer")
	text(8, 42, "", "The scale is logarithmic, and bars end at a factor of 8 each way.")
	for i, r := range rows {
		y := top + i*step
		if i%2 == 0 {
			box(0, y, width, step, "#f3f4f6")
		}
		text(8, y+14, "", r.name())
		for k, lead := range r.leads() {
			bar := int(doubling * min(max(math.Log2(lead), -3), 3))
			if lead >= 0.995 { // it is printed as 1.00
				box(axis(k), y+4, bar, step-8, "#2166ac")
				text(axis(k)-4, y+14, `text-anchor="end"`, fmt.Sprintf("%.2f", lead))
			} else {
				box(axis(k)+bar, y+4, -bar, step-8, "#d6604d")
				text(axis(k)+4, y+14, `fill="#b2182b"`, fmt.Sprintf("%.2f", lead))
			}
		}
	}
	for k, name := range []string{"Rate", "CPU time", "Median", "99th percentile"} {
		text(axis(k), top-8, `text-anchor="middle" font-weight="bold"`, name)
		box(axis(k), top, 1, step*len(rows), "#555")
	}
	return b.String() + "</svg>\n"
}
