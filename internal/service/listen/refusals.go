package listen

import (
	"log/slog"
	"net"
	"sync"
	"time"
)

// A Limit is the name of a limit in errors, the log, metrics and the manual.
type Limit string

// The limits for which a client may be refused or disconnected.
const (
	LimitConnections    Limit = "connections"
	LimitAddressShare   Limit = "address_share"
	LimitHandshakes     Limit = "handshakes"
	LimitStreams        Limit = "streams"
	LimitWatchers       Limit = "watchers"
	LimitWaiters        Limit = "lock_waiters"
	LimitRequests       Limit = "requests"
	LimitRequestMemory  Limit = "request_memory"
	LimitRequestSize    Limit = "request_size"
	LimitFrameSize      Limit = "zookeeper_frame_size"
	LimitClientConns    Limit = "zookeeper_client_connections"
	LimitBacklog        Limit = "zookeeper_events"
	LimitStalledRequest Limit = "stalled_request"
	LimitAnswerMemory   Limit = "response_memory"
	LimitAnswerSize     Limit = "response_size"
	LimitStalledAnswer  Limit = "stalled_response"
	LimitBackups        Limit = "backups"
	LimitDashboards     Limit = "dashboards"
	LimitLogins         Limit = "logins"
	LimitTxnOps         Limit = "txn_operations"
	LimitTxnCost        Limit = "txn_cost"
	LimitLeaseTTL       Limit = "lease_ttl"
	LimitQuota          Limit = "quota"
	LimitMemory         Limit = "memory"
	LimitDisk           Limit = "disk"
	LimitLog            Limit = "log"
	LimitLearners       Limit = "learners"
)

const moreMemory = "; use another member, or give this one more memory"

// Limits has all limits, each with what it means to have reached it.
var Limits = map[Limit]string{
	LimitConnections:    "the server has as many connections as its open files (ulimit -n) and its memory allow; use another member, or raise those",
	LimitAddressShare:   "the server is full, and has closed a connection of the address that holds the most, for a ZooKeeper client at another",
	LimitHandshakes:     "a connection has not completed its handshake in time, or before too many newer ones began theirs",
	LimitStreams:        "the memory for open streams is used up" + moreMemory,
	LimitWatchers:       "the memory for watchers is used up" + moreMemory,
	LimitWaiters:        "the memory for requests that wait for a lock or an election is used up" + moreMemory,
	LimitRequests:       "too many requests are in progress, or wait for the leader",
	LimitRequestMemory:  "the memory for requests is full" + moreMemory,
	LimitRequestSize:    "a request is too large; see --max-request-bytes",
	LimitFrameSize:      "a ZooKeeper client has sent too large a request, and was disconnected; see --zookeeper-max-buffer",
	LimitClientConns:    "an address has too many connections; see --zookeeper-max-client-connections",
	LimitBacklog:        "a ZooKeeper client has left too many events unread, and was disconnected",
	LimitStalledRequest: "a request has stopped arriving",
	LimitAnswerMemory:   "no memory for a response became free in time" + moreMemory,
	LimitAnswerSize:     "a response needs more memory than the server has for all; read it in parts",
	LimitStalledAnswer:  "a client has stopped reading its responses, and was disconnected",
	LimitBackups:        "other backups are being sent",
	LimitDashboards:     "too many pages follow the cluster through this member",
	LimitLogins:         "too many logins wait for their passwords to be checked",
	LimitTxnOps:         "a transaction has too many operations; see --max-txn-ops",
	LimitTxnCost:        "a transaction reads or compares too much",
	LimitLeaseTTL:       "the time to live of a lease is too long",
	LimitQuota:          "the quota leaves no space for puts; see --quota-backend-bytes",
	LimitMemory:         "the memory of a member leaves no space for puts; veche status says what helps",
	LimitDisk:           "the disk of a member leaves no space for puts; veche status says what helps",
	LimitLog:            "the log is full",
	LimitLearners:       "the cluster has too many learners",
}

// Refusals count and log how often each limit was reached.
type Refusals struct {
	Log *slog.Logger // may be nil
	// Scarcest, if not nil, returns the limit that LimitQuota stands for, since the three limits of the store share one error.
	Scarcest func() Limit

	mu     sync.Mutex // guards: counts, logged
	counts map[Limit]uint64
	logged map[Limit]time.Time
}

// Add counts a refusal, and logs it unless one of that limit was logged recently. client may be nil.
// details are further keys and values for the log.
func (r *Refusals) Add(limit Limit, client net.Addr, details ...any) {
	if limit == LimitQuota && r.Scarcest != nil {
		limit = r.Scarcest()
	}
	r.mu.Lock()
	if r.counts == nil {
		r.counts, r.logged = map[Limit]uint64{}, map[Limit]time.Time{}
	}
	r.counts[limit]++
	total := r.counts[limit]
	due := total == 1 || time.Since(r.logged[limit]) >= refusalsEvery
	if due {
		r.logged[limit] = time.Now()
	}
	r.mu.Unlock()
	if !due || r.Log == nil {
		return
	}
	from := "unknown"
	if client != nil {
		from = client.String()
	}
	r.Log.Warn("limit reached: "+Limits[limit], append([]any{"limit", string(limit), "client", from, "total", total}, details...)...)
}

// Count returns how often a limit was reached.
func (r *Refusals) Count(limit Limit) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[limit]
}
