package etcdapi

import (
	"bytes"
	"cmp"
	"math"
	"net"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// reservedMethods begin the names of the methods that may use the reserves of connections and
// memory, and reservedPaths are the same in JSON: those of renewals, probes and operators, and those
// that free something.
var (
	reservedMethods = []string{
		"/etcdserverpb.Lease/LeaseKeepAlive", "/etcdserverpb.Lease/LeaseRevoke", "/etcdserverpb.Lease/LeaseTimeToLive",
		"/etcdserverpb.KV/DeleteRange", "/etcdserverpb.KV/Compact", "/v3lockpb.Lock/Unlock", "/v3electionpb.Election/Resign",
		"/etcdserverpb.Cluster/", "/etcdserverpb.Maintenance/", "/etcdserverpb.Auth/", "/grpc.health.",
	}
	reservedPaths = []string{
		"lease/keepalive", "lease/revoke", "kv/lease/", "lease/timetolive",
		"kv/deleterange", "kv/compaction", "lock/unlock", "election/resign",
		"cluster/", "maintenance/", "auth/",
	}
)

// isReserved reports whether a request may use the reserves. request is nil before it was read.
func isReserved(method string, request any) bool {
	if r, ok := request.(*pb.RangeRequest); ok { // the health checks of etcdctl and Kubernetes
		return len(r.GetRangeEnd()) == 0 && (string(r.GetKey()) == "health" || bytes.HasSuffix(r.GetKey(), []byte("/health")))
	}
	return hasAnyPrefix(method, reservedMethods)
}

// isReservedPath is isReserved for the path of a request in JSON.
func isReservedPath(path string) bool {
	_, below, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/") // after the version
	return hasAnyPrefix(below, reservedPaths)
}

func hasAnyPrefix(s string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(s, prefix) {
			return true
		}
	}
	return false
}

// admit returns an error if the connection may not serve a request to which its client has the right.
func (u *usage) admit(method string, request any) error {
	if u.borrows && !isReserved(method, request) {
		return u.refuse(listen.LimitRequestMemory, errMemoryFull)
	}
	if c := u.socket(); c != nil && !c.Admitted() && !c.Admit(isReserved(method, request)) {
		return u.refuse(listen.LimitConnections, tooMany(listen.LimitConnections))
	}
	return nil
}

// openStream counts a stream to which its client has the right, until done is called.
func (u *usage) openStream(method string) (done func(), err error) {
	if u.json != nil {
		u.json.stream = true
		u.request.Resize(requestOverhead, false) // its body may stay open forever, and has not stalled then
	}
	if err := u.admit(method, nil); err != nil {
		return nil, err
	}
	free := u.reserveStream(method)
	if free == nil {
		return nil, u.refuse(listen.LimitStreams, tooMany(listen.LimitStreams))
	}
	var backup *listen.Charge
	if method == pb.Maintenance_Snapshot_FullMethodName {
		var ok bool
		if backup, ok = u.s.cfg.Memory.Backups.Wait(noWait(), 1); !ok {
			free()
			return nil, u.refuse(listen.LimitBackups, errBackups)
		}
		u.backup = backup
	}
	u.s.cfg.Load.Streams.Add(1)
	return func() {
		backup.Release()
		free()
		u.s.cfg.Load.Streams.Add(-1)
	}, nil
}

// reserveStream holds the memory of a stream until free is called, or returns nil. Watches can use
// up only their part: most connections have paid for one other stream, and more have a reserve.
func (u *usage) reserveStream(method string) (free func()) {
	all, c := u.s.cfg.Memory, u.socket()
	watch := method == pb.Watch_Watch_FullMethodName || strings.HasSuffix(method, "/Observe")
	switch {
	case !watch && c != nil && c.Renewing.CompareAndSwap(false, true):
		return func() { c.Renewing.Store(false) }
	case u.isUnproven() && all.Open.Bytes() > all.Open.Limit()/2: // strangers keep out no client
		return nil
	}
	return all.OpenStream(!watch)
}

// ConnStreams returns the default limit for the requests in progress on one connection. It is more
// than the server admits, so that a client gets a refusal and does not wait without a word.
func ConnStreams(m *listen.Memory) uint32 {
	return uint32(min(2*m.RequestsMax+(m.Open.Max+m.Loan.Max()+m.Renewals.Max)/listen.StreamBytes+2, math.MaxInt32))
}

// pingTime returns a time of gRPC's keepalive: the usual one for 0, and never for a negative one.
func pingTime(d, usual time.Duration) time.Duration {
	if d < 0 {
		return math.MaxInt64
	}
	return cmp.Or(d, usual)
}

// refuse counts and logs that the client has reached a limit, and returns err.
func (u *usage) refuse(limit listen.Limit, err error) error {
	var client net.Addr
	if u.from != nil {
		client = u.from.Addr
	}
	u.s.cfg.Memory.Refusals.Add(limit, client)
	return err
}

// tooMany returns the error for a limit that etcd does not have. It begins with the text of
// etcd's error for an overload, and has its code.
func tooMany(limit listen.Limit) error {
	return status.Errorf(codes.ResourceExhausted, "%s: %s (limit %s)", rpctypes.ErrorDesc(rpctypes.ErrGRPCRequestTooManyRequests), listen.Limits[limit], limit)
}

var errBackups = status.Error(codes.ResourceExhausted, "veche: this member is already sending other backups; ask another member, or try again later (limit backups)")

// limitErrors are the errors of the limits that are not counted where they are checked. Clients know
// most by their texts, which therefore stay etcd's.
var limitErrors = map[listen.Limit]error{
	listen.LimitRequests:    clientError(host.ErrOverloaded),
	listen.LimitWatchers:    clientError(watch.ErrWatchers), // of a lock or an election
	listen.LimitRequestSize: clientError(host.ErrTooLarge),
	listen.LimitLogins:      clientError(auth.ErrTooManyLogins),
	listen.LimitTxnOps:      clientError(store.ErrTooManyOps),
	listen.LimitTxnCost:     clientError(store.ErrTxnCost),
	listen.LimitLeaseTTL:    clientError(store.ErrLeaseTTL),
	listen.LimitQuota:       clientError(store.ErrNoSpace),
	listen.LimitLog:         clientError(host.ErrLogFull),
	listen.LimitLearners:    clientError(service.ErrTooManyLearners),
}

// noteLimit counts err, which a handler has returned, if it is that of a limit. It returns err.
func (u *usage) noteLimit(err error) error {
	if err == nil {
		return nil
	}
	text := status.Convert(err).Message() // locks and elections change the code
	for limit, known := range limitErrors {
		if status.Convert(known).Message() == text {
			return u.refuse(limit, err)
		}
	}
	return err
}

// LimitError returns the text with which a client is refused at a limit, or "" if it gets none from
// this package.
func LimitError(limit listen.Limit) string {
	err := limitErrors[limit]
	switch limit {
	case listen.LimitConnections, listen.LimitStreams, listen.LimitWaiters:
		err = tooMany(limit)
	case listen.LimitMemory, listen.LimitDisk:
		err = limitErrors[listen.LimitQuota]
	case listen.LimitRequestMemory:
		err = errMemoryFull
	case listen.LimitStalledRequest:
		err = errSlowRequest
	case listen.LimitAnswerMemory:
		err = errAnswerMemory
	case listen.LimitAnswerSize:
		err = errAnswerTooLarge
	case listen.LimitBackups:
		err = errBackups
	}
	return status.Convert(err).Message()
}
