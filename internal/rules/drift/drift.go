package drift

// Wait returns how long to wait until a TTL has passed on every machine's clock. That is 1.25 times the TTL.
//
// A master of a replaced cluster may still run, and its term ends within a TTL on its own clock. The wait is
// measured on another clock. The speeds of two clocks may differ by a tenth, and the extra quarter covers that.
//
// The result is exact if the TTL is a multiple of four units, so callers convert seconds to a finer unit first.
// Package kube writes the result into a Lease, and recognizes the Lease of an earlier release by it.
func Wait[T ~int64](ttl T) T { return ttl / 4 * 5 }
