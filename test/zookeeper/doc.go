// Package zookeeper tests the port for ZooKeeper's clients with whole servers. The tests without a build tag run in
// virtual time. Those that need the kernel or the commands of veche have the tag system. Those that need more than Go
// have the tag zookeeper: they compare Veche with ZooKeeper, and run its real clients.
package zookeeper
