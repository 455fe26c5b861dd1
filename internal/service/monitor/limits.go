package monitor

import "time"

// Limits of the dashboard.
const (
	// DashboardInterval is the time between two polls of every member. An election
	// takes some 200 ms, and its events carry their own times.
	DashboardInterval = 200 * time.Millisecond
	// DashboardReadersMax limits the pages that follow the cluster through one member.
	// They share its polls, and cost some 10 kB/s each, compressed.
	DashboardReadersMax = 16
	// dashboardMembersMax limits the members that are polled; a cluster has no more.
	dashboardMembersMax = 64
	// dashboardEventsMax limits the events that are kept of each member for pages
	// opened later.
	dashboardEventsMax = 400
	// lookTimeout limits the time in which a member answers: three round trips across the
	// world, for a new connection with TLS.
	lookTimeout = 1500 * time.Millisecond
	// LookEventsMax limits the events of one look, at some 300 bytes each; LookBytesMax
	// limits its size, and LookRowsMax the rows of its tables.
	LookEventsMax = 512
	LookBytesMax  = 1 << 20
	LookRowsMax   = 128
	// LookQueuesMax limits the locks and elections of one look, and lookLeaseKeysMax the
	// keys among which they are searched. lookQueueKeysMax limits the keys that are read in their
	// queues, and lookKeyMax the length of each: about a millisecond, in which nothing is applied.
	lookQueueKeysMax = 10_000
	lookKeyMax       = 2 << 10
	LookQueuesMax    = 100
	lookLeaseKeysMax = 2000
	// LookCommandMax is the largest command that is decoded to show its key. KeyShown
	// limits the length of a key in runes, keyBytesShown in bytes.
	LookCommandMax = 64 << 10
	KeyShown       = 40
	keyBytesShown  = 4 * KeyShown
	// TreeRows limits the children, entries of an ACL and sessions in a page of ZooKeeper's tree, and the ephemeral nodes among
	// which treeOwnedShown are searched for a session. TreeNameShown and TreeDataShown limit a name and a node's data, in bytes.
	TreeRows, treeOwnedShown     = 100, 5
	TreeNameShown, TreeDataShown = 1 << 10, 4 << 10
	// treeOwnedOfOne replaces treeOwnedShown for the session that was asked for.
	treeOwnedOfOne = 50
)

// Limits of what is shown of masters. veche elections shows the rest.
const (
	statusMastersMax = 10  // leaves room for the members on one screen
	lookChangesMax   = 8   // every frame has them of every member
	lookVacantMax    = 20  // elections without a master
	textShown        = 120 // runes of a name or a reason
	// handoverMax is the longest time between two terms that are shown as one change, with one time.
	handoverMax = 2 * time.Second
	// termsEvery is how often the history is decoded while a dashboard is open.
	termsEvery = time.Second
)

// Limits of health checks, metrics and events.
const (
	// roundTripEvery is how often the round trips to the peers are observed.
	roundTripEvery = 5 * time.Second
	// verdictEvery is how often a probe looks at the verdict while its read waits. Kubernetes gives it a second.
	verdictEvery  = 250 * time.Millisecond
	healthTimeout = 5 * time.Second  // for the read of /health, as in etcd
	ScrapesMax    = 16               // requests for /metrics at a time
	streamPing    = 15 * time.Second // interval of comments on an idle event stream
	JournalRing   = 1000             // events that a Journal keeps
	repeatsKept   = 40               // of the steps of pre-votes: more than occur between two looks
	StreamBatch   = 128              // events that are read from a Journal at a time
)
