package config

import "time"

const (
	// selfSignedYearsMax keeps the life of a self-signed certificate within a time.Duration.
	selfSignedYearsMax = 200
	MaxNameBytes       = 249         // so that NAME.veche can be a directory; full host names fit
	maxTokenBytes      = 256         // only told apart, never shown
	MaxAddressBytes    = 259         // the longest DNS name with a port; package transport advertises no more
	maxConfigBytes     = 1 << 20     // a configuration is a page, not a database
	maxElectionTimeout = time.Minute // a typing error, not a wish
	maxDrift           = 200_000     // parts per million: what raft takes
	defaultDrift       = 5_000       // ten times what a crystal drifts
)

const (
	heartbeatsPerTimeout = 3 // as in the defaults; it applies if only the heartbeat is set
	maxTypos             = 3 // a key that is so few edits from a setting is taken for a misspelling of it
)

// Limits of --auto-compaction-retention: a hundred years, in hours, and ten samples a second.
const (
	retentionMax = 1_000_000
	retentionMin = time.Second
)

// DefaultLogBytes is the default of --max-log-bytes.
const DefaultLogBytes = 2 << 30
