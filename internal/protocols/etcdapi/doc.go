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
//
// # Differences from etcd
//
// docs/etcd/clients.md has the main differences, and points here for the rest.
//
// Without a leader:
//   - Once a member has noticed that the leader is lost, new writes wait up to 4 s for the next one, or three times
//     the upper end of the election timeout if that is longer. Later writes fail at once, but etcd's Go client
//     repeats them for about 10 s while more than 5 s of its deadline remain.
//   - A read ends with DEADLINE_EXCEEDED just before the client's deadline. If that is more than 7 s away, it ends
//     with UNAVAILABLE and "no leader".
//   - A request or stream that requires a leader waits up to 250 ms for a failover. Open streams end after at most
//     4 s without a leader.
//   - A restarted member that reaches no peer fails requests, and its plain watches stay silent. Stop it until its
//     network works. After 4 s it answers serializable reads from its own copy, which after a crash may lack the
//     last 100 ms of writes.
//   - A snapshot includes every acknowledged write, unless its member has known no leader for about 4 s.
//
// At a member that is stuck, out of space or catching up, while others can serve:
//   - New reads and writes, even serializable reads and snapshots, are refused with UNAVAILABLE. Reads and renewals
//     in progress end, and so does all that requires a leader. Status and alarms still work.
//   - Other watches and waits for locks stay open, as at a stalled etcd. A member that is out of space ends them
//     too after 4 s, because that state may last for days.
//   - etcd's Go client with no other address waits until its deadline, for up to 15 minutes, or two to three
//     minutes without a leader. Clients on gRPC's C core wait only at a member that has restarted.
//   - JSON gets status 503. The response ends at once if the request has Grpc-Metadata-Hasleader or Grpc-Timeout,
//     and is broken off for Patroni's User-Agent. Otherwise it ends 7 s after the request began, or when the member
//     serves again.
//   - A member that returns by a snapshot may report a timeout for its first writes, although they are committed.
//
// Keys:
//   - During the alarm NOSPACE, a put that still fits succeeds.
//   - A transaction that deletes all keys from some key on cannot then put one of them with ignore_value or
//     ignore_lease.
//   - RangeStream accepts only ascending order by key. Its parts have about 192 KiB.
//   - Keys-only reads include leases.
//   - A serializable read at a revision that the member lacks becomes linearizable.
//   - HashKV covers the keys at one revision without their history, and refuses every compacted revision.
//   - History exceeds a periodic retention by up to a tenth. After a restart, the leader waits for one retention
//     before it compacts, unless space is short.
//   - JSON errors have their text in both message and error, and do not quote undecodable input.
//
// Watches:
//   - A watcher that is behind gets about 128 KiB in each response.
//   - A progress request is answered once all watchers have caught up. Canceled watchers do not delay it, and a
//     watch from the next revision receives it too.
//   - A response's revision is never ahead of undelivered events.
//
// Leases and locks:
//   - However often the leader changes, at least half of each leader's time counts against a lease.
//   - A renewal writes to disk if it is the first under its leader, or comes more than half a TTL after the
//     previous one. While the disks of a majority stall, no lease expires, and only those renewals wait, so the
//     answers on one stream can change their order. The gRPC metadata veche-keep on a grant has the effect of a
//     first renewal.
//   - On a slow link, a renewal may wait behind a large write. The TTL should be at least three times as long as
//     that write.
//   - If the key of a waiting Lock or Campaign request is deleted while its lease lives, the request joins the
//     queue again. A canceled request removes its key only if no other request has written it since.
//   - If a Lock request names no lease, the server makes one, and renews it while the client waits.
//   - LeaseLeases sorts a lease that is being renewed as if its whole TTL were left.
//   - Proclaim without a lease keeps the key's lease.
//
// Access:
//   - A simple token works on every member, and each use renews it on that member. A JWT is never renewed. Both end
//     when their user is deleted or gets a new password, but not when other users change.
//   - With --client-cert-auth, a certificate's common name identifies a user in JSON too, and any verified
//     certificate may list the members.
//   - UserAdd honors hashedPassword.
//   - WebSocket requests from other origins are refused, unless --cors allows them.
//   - The port for metrics also serves the dashboard if it has https, or if it is on loopback and the server has no
//     TLS.
package etcdapi
