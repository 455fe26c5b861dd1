package leases

import "veche/internal/state/store"

const (
	// Forever is the wait of an Expirer that has nothing to time.
	Forever store.Time = 1 << 40

	// RecordBytes is the most memory that a leader needs for a kept lease: its record, and its places in a map and a heap.
	RecordBytes = 100

	// restMax is the longest wait while leases are kept. A pause of the leader that is longer does
	// not count against them, and discounting one makes them late by no more than this.
	restMax store.Time = 500
	// firstTick is after how long a new leader first advances the store's clock.
	firstTick store.Time = 10
	// Leases whose silence ends within a grainsPerTTL-th of their TTL are closed by one command.
	grainsPerTTL = 20
	// jitter is how late a renewal may be. etcd's client renews a lease of 2 or 3 s after just half of its TTL.
	jitter store.Time = 150
	// looksMax limits the leases that one call of Next looks at: about a millisecond, for which notes wait.
	looksMax = store.LeaseCloseMax
)
