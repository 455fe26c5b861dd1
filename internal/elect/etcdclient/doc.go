// Package etcdclient is the client of veche elect and veche elections, for Veche and for etcd.
//
// etcd's own client balances requests over all endpoints and waits for a silent one until the
// deadline, which would cost a short lease. This one stays with an endpoint while it answers, and
// also asks the next one as soon as an answer is late.
//
// It must never repeat a request that its caller has not declared safe to repeat, or pass on an
// answer of another cluster.
//
// Start reading with client.go, then call.go, identity.go and watch.go.
package etcdclient
