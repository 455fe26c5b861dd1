// Package transport sends messages between hosts, over TCP connections that begin with a
// hello and continue with frames.
//
// Every node dials every other one, with one connection for each lane, and accepts the
// connections of the others. Frames go only from the dialer to the acceptor. So there are
// two connections for each lane between two nodes; a vote or a heartbeat never waits behind
// entries; and either side can lose and restore its own half independently. Messages keep
// their order within a lane, but not across lanes. Any message may be lost; Raft handles
// that.
//
//	dialer                                     acceptor
//	  hello: cluster, from, to, boot, lane …  →
//	                                          ←  hello, or a refusal with its reason
//	  frame: length, CRC-32C, messages        →
//	  frame                                   →
//	  (a read is pending)                        (a read is pending)
//	                                          ←  rarely: "?", are you alive
//	  an empty frame                          →
//
// Since both ends of every connection are being read, the crash of a process is noticed as
// soon as the kernel closes its sockets. PeerDown is called by the goroutine that sees the
// last connection with one boot of a peer end; the fast detection of a crashed leader is
// built on it. Connections that this node closes itself count, too, after a write that
// timed out, malformed bytes, or a newer connection of the same lane. The peer's process
// may be alive then. But a replacement is counted before the old connection is closed, and
// while the process lives its other connections are open, so PeerDown is called only if all
// of them fail. A connection without a complete hello is never counted. A network that
// drops packets silently closes nothing; timeouts must notice that. A connection that stays silent
// after such a loss is replaced; see stall.go.
//
// The kernel of a killed process frees its memory before it closes its sockets. On Linux there
// are therefore life lanes, one of which ends before that and closes the others; see life.go. If
// no proxy is in between, its end proves that the process has died; see package internal/sys/network.
//
// A node of another cluster, or one that asks for another member, is refused before any
// message is decoded. That check catches wrong addresses, and its error says on both sides
// what to do; whether a message is valid is decided by the core, from the cluster in it.
// Messages from a member id that SetPeer did not name are received, since it may be
// legitimate in a newer configuration. With TLS the certificate must have the name of the
// member as soon as that is known; see verify. If there are too many connections, one of a
// non-member is closed for each new one: the one that has been silent longest, or one of
// the address that has too many.
//
// A member has a recorded address, by SetPeer, and may have others: the one in its latest
// hello, since only the member knows that its machine has moved, and those in Config.Hints,
// since all machines may have moved. A lane dials them in turn and stays where the member
// answers. If that has never been the recorded address, it tries that one every few
// seconds, and returns to it when the member answers there. So neither an old list nor a
// stranger's hello takes away connections that the recorded address would get, and a change
// of the record does not close connections that work.
//
// Two processes over copies of one data directory would be one voter with two votes. The
// later one is refused; see copies.go.
//
// The package must never block in Send, deliver a message under another sender's name,
// panic or allocate without bound for received bytes, or hold a lock during a callback.
//
// Goroutines are started in accept.go (one that accepts, one for each accepted connection),
// lane.go (two for each dialed connection, one that writes and one that reads, and one for
// each dial), stall.go (one for each stalled connection, and its dials),
// transport.go (one for each lane of each peer, which dials) and life_linux.go (two
// with a thread of their own). Close waits for all of them.
//
// Start reading with transport.go (the types), lane.go and prompt.go (sending), accept.go (receiving),
// presence.go and life.go (PeerUp, PeerDown and PeerDied), addresses.go, copies.go,
// names.go, admit.go, requests.go and log_limit.go (special cases), then hello.go and frame.go (the format).
//
// # Reasons
//
// Votes and heartbeats, entries and snapshots have separate connections, so a heartbeat never queues behind data. The
// cost is that the connection for entries falls idle, after which TCP starts slowly again. Between distant members,
// the first large write after a pause then takes a few more round trips. On Linux, sysctl
// net.ipv4.tcp_slow_start_after_idle=0 avoids that.
//
// Waking a thread costs more than handling a small message. So the goroutine that has read a message also processes
// it, and writes the reply (host/host_turn.go, prompt.go).
//
// A crash is noticed without a timeout. On Linux, each server has idle connections, called *life lanes*, which the
// kernel closes first when the process dies (life.go). Their end proves a death only if no proxy is in between, which
// the servers find out for each connection (internal/sys/network). There is no flag to declare that a path has no
// proxy, since it would become wrong when the network changes.
//
// The library's programs are tied to the threads that hold its life lanes (life_files_linux.go). A tie among the
// ordinary files would act only after Linux has freed the memory, when the next job already runs. There is room for
// about 250 programs at once. With more, the next leader waits for the leader lease.
//
// A stalled connection gets a second one. TCP doubles its pauses, so a loss of packets for 0.9 s silences a connection
// for 1.6 s. That would end a master's term at the default TTL. So members (stall.go) and stewards
// (internal/elect/etcdclient/stall.go) dial again when Linux reports such a pause. On other systems they wait for TCP,
// as they do if the packets are lost beyond a proxy.
package transport
