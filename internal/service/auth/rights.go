package auth

import (
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
)

// A right is what a request needs.
type right struct {
	least secure.Role // if the server has keys, and the caller is no user
	// more is the least role for requests that change something, if not all do.
	more secure.Role
	// hashes is set if the answer has those of passwords, with which a reader could find root's. It may also have ZooKeeper's tree.
	hashes bool
	users  need // if the caller has no role
	// certified is set if a Certified caller needs no user. Patroni lists the members before it logs
	// in, and etcd allows that, since its gateway passes the request on with the server's certificate.
	certified bool
}

// A need is what a user needs for a request while authentication is enabled.
type need uint8

const (
	root         need = iota // the role of that name
	rootToChange             // the same if the request changes something, and else anyUser
	allKeys                  // the right to read them
	anyUser
	byKeys // the service checks the keys, leases, users or roles of the request
	open   // nothing, unless the server has keys: then anyUser
)

// of returns the need of one request; see Gate.Authorize for changes.
func (n need) of(changes func() bool) need {
	if n == rootToChange && changes != nil && changes() {
		return root
	}
	return n
}

// check returns an error unless an actor meets the need. etcd tells an anonymous client what is
// wrong with its request before it refuses it, so byKeys leaves that to the service too, unless
// the server has keys.
func (n need) check(a *store.Auth, who store.Actor) error {
	switch r := a.Rights(who); {
	case n == root:
		return r.Administer()
	case n == allKeys:
		return r.Read([]byte{0}, []byte{0})
	case n == byKeys && !who.Guest:
		return nil
	default:
		return r.Identified()
	}
}

// and returns the right with a need for users.
func (r right) and(n need) right {
	r.users = n
	return r
}

// The rights that most rows of the table have. Users need the role root for all but the first.
var (
	forAll       = right{least: secure.Nobody, users: open}
	forReaders   = right{least: secure.Reader}
	forWriters   = right{least: secure.Writer}
	forOperators = right{least: secure.Operator}
	forMembers   = right{least: secure.Member}
)

// rights has a row for each method of gRPC and each path of HTTP, on both ports. What has no
// row is refused. A request in JSON needs the right of its path and that of its method.
var rights = map[string]right{
	"/etcdserverpb.KV/Range":       forReaders.and(byKeys),
	"/etcdserverpb.KV/RangeStream": forReaders.and(byKeys),
	"/etcdserverpb.KV/Put":         forWriters.and(byKeys),
	"/etcdserverpb.KV/DeleteRange": forWriters.and(byKeys),
	"/etcdserverpb.KV/Txn":         {least: secure.Reader, more: secure.Writer, users: byKeys},
	"/etcdserverpb.KV/Compact":     forWriters,

	"/etcdserverpb.Watch/Watch": forReaders.and(byKeys),

	"/etcdserverpb.Lease/LeaseGrant":      forWriters.and(byKeys),
	"/etcdserverpb.Lease/LeaseRevoke":     forWriters.and(byKeys),
	"/etcdserverpb.Lease/LeaseKeepAlive":  forWriters.and(byKeys),
	"/etcdserverpb.Lease/LeaseTimeToLive": forReaders.and(byKeys),
	"/etcdserverpb.Lease/LeaseLeases":     forReaders.and(byKeys),

	"/v3lockpb.Lock/Lock":             forWriters.and(byKeys),
	"/v3lockpb.Lock/Unlock":           forWriters.and(byKeys),
	"/v3electionpb.Election/Campaign": forWriters.and(byKeys),
	"/v3electionpb.Election/Proclaim": forWriters.and(byKeys),
	"/v3electionpb.Election/Resign":   forWriters.and(byKeys),
	"/v3electionpb.Election/Leader":   forReaders.and(byKeys),
	"/v3electionpb.Election/Observe":  forReaders.and(byKeys),

	"/etcdserverpb.Cluster/MemberList":    {least: secure.Reader, users: anyUser, certified: true},
	"/etcdserverpb.Cluster/MemberAdd":     forOperators,
	"/etcdserverpb.Cluster/MemberRemove":  forOperators,
	"/etcdserverpb.Cluster/MemberUpdate":  forOperators,
	"/etcdserverpb.Cluster/MemberPromote": forOperators,

	"/etcdserverpb.Maintenance/Status":     forReaders.and(anyUser),
	"/etcdserverpb.Maintenance/Alarm":      {least: secure.Reader, more: secure.Operator, users: rootToChange},
	"/etcdserverpb.Maintenance/Hash":       forReaders,
	"/etcdserverpb.Maintenance/HashKV":     forReaders,
	"/etcdserverpb.Maintenance/Snapshot":   {least: secure.Reader, hashes: true},
	"/etcdserverpb.Maintenance/Defragment": forOperators,
	"/etcdserverpb.Maintenance/MoveLeader": forOperators,
	"/etcdserverpb.Maintenance/Downgrade":  forOperators,

	"/etcdserverpb.Auth/AuthEnable":           forOperators,
	"/etcdserverpb.Auth/AuthDisable":          forOperators,
	"/etcdserverpb.Auth/AuthStatus":           forReaders.and(byKeys),
	"/etcdserverpb.Auth/Authenticate":         forAll,
	"/etcdserverpb.Auth/UserAdd":              forOperators,
	"/etcdserverpb.Auth/UserGet":              forOperators.and(byKeys),
	"/etcdserverpb.Auth/UserList":             forOperators,
	"/etcdserverpb.Auth/UserDelete":           forOperators,
	"/etcdserverpb.Auth/UserChangePassword":   forOperators,
	"/etcdserverpb.Auth/UserGrantRole":        forOperators,
	"/etcdserverpb.Auth/UserRevokeRole":       forOperators,
	"/etcdserverpb.Auth/RoleAdd":              forOperators,
	"/etcdserverpb.Auth/RoleGet":              forOperators.and(byKeys),
	"/etcdserverpb.Auth/RoleList":             forOperators,
	"/etcdserverpb.Auth/RoleDelete":           forOperators,
	"/etcdserverpb.Auth/RoleGrantPermission":  forOperators,
	"/etcdserverpb.Auth/RoleRevokePermission": forOperators,

	"/grpc.health.v1.Health/Check": forAll,
	"/grpc.health.v1.Health/List":  forAll,
	"/grpc.health.v1.Health/Watch": forAll,

	"GET /health":                   forAll,
	"GET /livez":                    forAll,
	"GET /livez/serializable_read":  forAll,
	"GET /readyz":                   forAll,
	"GET /readyz/data_corruption":   forAll,
	"GET /readyz/serializable_read": forAll,
	"GET /readyz/linearizable_read": forAll,
	"GET /readyz/non_learner":       forAll,
	"GET /readyz/progress":          forAll,
	"GET /version":                  forAll,

	"GET /veche/v1/status":     forReaders.and(anyUser),
	"GET /metrics":             forReaders.and(open),
	"GET " + api.LookPath:      forMembers,
	"GET " + api.VisitsPath:    forMembers,
	"POST " + api.ChangePath:   forOperators,
	"POST " + api.TransferPath: forOperators,
	"POST " + api.LanePath:     forWriters.and(byKeys),
	"/v3/":                     forReaders.and(byKeys),
	"/v3/auth/authenticate":    forAll,
	"/v3/lock/lock":            forWriters.and(byKeys),
	"/v3/election/campaign":    forWriters.and(byKeys),
	"/v3/election/observe":     forReaders.and(byKeys),
	"/v3/lease/keepalive":      forWriters.and(byKeys),
	"/v3/watch":                forReaders.and(byKeys),

	"GET /leader":      forReaders.and(open),
	"GET /status":      forReaders.and(anyUser),
	"GET /events":      forReaders.and(anyUser),
	"GET /cluster":     forReaders.and(allKeys),
	"GET /{$}":         forReaders.and(allKeys),
	"GET /replay.html": forReaders.and(open),
	"GET /model":       forReaders.and(open),
	"GET /model/{$}":   forReaders.and(open),
	"GET /web/":        forReaders.and(open),
	"GET /built/":      forReaders.and(open),

	// As for a backup of the tree. A reader may be kept from ZooKeeper's port, and so from the nodes that have no ACL.
	"GET /zookeeper/nodes":    forOperators,
	"GET /zookeeper/sessions": forOperators,
}

// Rights returns the least role for each method of gRPC and each path of HTTP.
func Rights() map[string]secure.Role {
	least := make(map[string]secure.Role, len(rights))
	for row, r := range rights {
		least[row] = r.least
	}
	return least
}

// HasRight reports whether a method or path has a row in the table of rights.
func HasRight(row string) bool {
	_, known := rights[row]
	return known
}
