// Package bench measures how clusters of real processes behave: the time without a leader
// after a crash (failover.go, election.go), what keys cost beside etcd (kv.go) and
// nodes beside ZooKeeper (zookeeper.go), what history takes (history.go), and stores that are
// large (store.go) or larger than memory (large.go). run.go has the runner that most of these commands share.
package bench
