package server

import (
	"time"
)

// Defaults and limits of Config.
const (
	// DefaultRequestBytes is the default limit for the size of a request, as in etcd.
	// RequestBytesMax is the highest limit: all members must accept what one forwards, and
	// two such commands must fit into the leader's memory for uncommitted ones.
	DefaultRequestBytes = 1536 << 10
	RequestBytesMax     = 32 << 20
	// DefaultRequestTimeout is the default limit for the duration of a request: 5 s of
	// work and one election, as in etcd.
	DefaultRequestTimeout = 7 * time.Second
	requestWork           = 5 * time.Second
	// DefaultWatchProgress is how often idle watches learn the progress, as in etcd.
	DefaultWatchProgress = 10 * time.Minute
	// DefaultQuota is the quota of the store, as in etcd.
	DefaultQuota = 2 << 30
)

const (
	// healthInterval is how often the time without a leader is checked.
	healthInterval = 100 * time.Millisecond
	// drainMax limits the time that Stop waits for requests.
	drainMax = 3 * time.Second
)
