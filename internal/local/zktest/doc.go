// Package zktest is a plain client of ZooKeeper's protocol for tests and benchmarks. Unlike a real one it
// hides nothing: it neither reconnects nor retries, and shows replies and events in the order of their arrival.
//
// load.go has the load of veche bench zookeeper.
package zktest
