// Package server serves the clients of one member: etcd's v3 API over gRPC, the same as JSON over
// HTTP, and the dashboard, metrics and health checks. One port serves clients, and a second one
// people and monitors.
//
// server.go connects the parts, starts and stops them. They are below internal/service and internal/protocols:
//
//	service   what the service does, in no protocol's terms
//	etcdapi   the front end for etcd's clients
//	zkapi     the front end for ZooKeeper's clients
//	monitor   the front end for people and monitors
//	listen    connections, and the memory of clients
//	auth      who may do what, and who has done what
//	api       the JSON types
//
// aliases.go has the names of theirs that programs use.
package server
