// Package etcd is a module of its own, so that what it compares Veche with
// stays out of Veche's own dependencies: the real etcdctl and the real etcd.
// Both are built from their modules, which go.mod pins as tools.
//
//	cd test/etcd && go test -v .
//
// The test runs one script of etcdctl commands against every member of a
// cluster of Veche and of a cluster of etcd, and compares what is printed, field
// by field. Another sends both the same random requests about keys, leases and
// watches, -diff of them, and compares the answers. Another plays a crash of the
// leader on both, and prints how long it takes until a write is acknowledged
// again. Another, in virtual time, shows that a lease read of etcd's raft is
// stale where Veche's is not. faults_diff_test.go sends the same clients through the same faults at both.
// Its full disk needs Linux and root.
//
// Clients run here as they come from their registries: the packages of etcd's clientv3, also the
// one for Kubernetes, Node's etcd3, Debian's python3-etcd3, Patroni and tooz, and the programs of
// examples/erlang, which need Debian's erlang-base and curl. The last line tells how many cases
// have passed.
//
// What it must never do: call two outputs equal by masking what a program could
// act on, or compare clusters that were not run side by side.
//
// Where to start reading: etcdctl_test.go.
//
// Tests that mostly wait run in parallel. Those that keep the processors busy run alone.
package etcd
