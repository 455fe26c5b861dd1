// Package zookeeper tests the port for ZooKeeper's clients with real servers. The tests that need more than Go have
// the build tag zookeeper: they compare Veche with ZooKeeper, and run its real clients.
package zookeeper
