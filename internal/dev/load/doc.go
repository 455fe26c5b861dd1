// Package load sends the requests of a benchmark, either as fast as they are answered or at a fixed arrival rate.
// It needs Linux.
package load
