// Package etcdapi is the front end for etcd's clients: its v3 API over gRPC, and the same as JSON
// over HTTP. It checks who may send a request, reserves its memory, and translates between etcd's
// messages and package service.
//
// It must never use an error text of its own where etcd has one, use the server's rights for a
// client, or import another front end.
//
// Start reading with front.go, and with kv.go: a request from the check to the answer. The other
// files are:
//
//	grpc.go receive.go access.go     how requests arrive, and who sends them
//	http.go gateway.go websocket.go  requests in JSON
//	memory.go                        the memory of requests and answers
//	kv_convert.go range_stream.go    etcd's messages, and answers in parts
//	watch.go watch_encode.go         watches
//	lease.go lock.go election.go     leases, locks and elections
//	members.go member_forward.go     changes of the membership
//	maintenance.go                   status, alarms, leadership, hashes, backups
//	errors.go                        the error that a client gets
//	protocol.go                      what package service needs from here
package etcdapi
