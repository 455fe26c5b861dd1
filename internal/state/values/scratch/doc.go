// Package scratch holds the large values of a store for a command that converts or checks data, and
// has no data directory. Nothing of them outlasts the process.
package scratch
