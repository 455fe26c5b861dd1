package config

// nearest gives the candidate that takes the fewest edits to reach from s.
func nearest(s string, candidates []string) string {
	best, bestCost := "", len(s)+MaxNameBytes
	for _, c := range candidates {
		if cost := edits(s, c); cost < bestCost {
			best, bestCost = c, cost
		}
	}
	return best
}

// edits counts the insertions, deletions and replacements from a to b
// (Levenshtein).
func edits(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], cost
		}
	}
	return row[len(b)]
}
