//go:build !wasip1

package sim

// weather reports whether this program contains the faults that a seed draws.
const weather = true
