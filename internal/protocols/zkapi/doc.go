// Package zkapi is the front end for ZooKeeper's clients. It runs the rules of package zkconn with sockets,
// a clock and the memory of clients, and reaches the cluster through package service.
//
// Each connection has one goroutine, which handles its requests in turn. Another one runs while there are events to send.
//
// It must never make the state machine wait for a client.
//
// Start reading with front.go and conn.go. The other files are:
//
//	hello.go     opening and resuming a session
//	elsewhere.go sending clients to other members
//	input.go     reading frames
//	gather.go    waiting briefly for more of them
//	batch.go     writes, and the reads between them
//	output.go    sending replies and events through the gate
//	events.go    the memory of unsent events
//	addresses.go the limit of connections for one address
//	renewer.go   renewing the sessions of all connections
//	identity.go  logins, and what is refused without one
//	lobby.go     a new client that must log in before it gets a session
//	words.go     the four-letter commands; words_lists.go has their long answers
//	tally.go     what those show of a connection
//
// # Order
//
// A connection has one command under way, with all the writes that have arrived. A command is applied whole or not at
// all, so there can be no hole in a client's writes. Several commands in flight would need numbers in the state, and a
// way to send them again after one was refused. The cost is that a write which arrives just after a command has left
// waits for up to two commits.
//
// A command waits briefly for further requests (gather.go). Otherwise the threads of a client would form two groups,
// each of which waits for the other's commit.
//
// Reads between writes are answered from a clone of the tree (internal/protocols/zkconn/batch.go). So the log has only
// writes. The cost is that one member executes those writes twice.
//
// # Sessions
//
// A session is a client lease that is renewed outside the log. So idle sessions write nothing, and a change of leader
// costs a pause, but no connection.
//
// A member answers a client only shortly after a majority has confirmed its session
// (internal/protocols/zkconn/gate.go). So Java's client gives up at least a twelfth of the timeout before the session
// can end. ZooKeeper's follower answers pings by itself, and so goes on for up to syncLimit ticks after it is cut off.
// Veche's rule has three costs:
//
//   - A ping after an idle period waits for a round trip to a majority.
//   - An event may cause a renewal, which can lengthen a dead client's session by up to half the timeout.
//   - The twelfth must cover the way to the client, a pause of the server, and the difference of the clocks. Otherwise
//     a client may trust an ended session for the excess.
//
// A client's address is no part of the state (internal/service/tree_visits.go), so it needs no new format. The cost is
// that a member's restart loses the addresses of clients that do not come back.
//
// A full store still opens a few sessions, since a client without one could not delete a node.
//
// A restore makes all sessions unresumable, since their clients remember writes that may be lost.
//
// The member that has the connection decides who its client is (internal/protocols/zkauth/login.go). Only the
// resulting identities go into the log, so no member needs another's passwords.
//
// # Differences from ZooKeeper
//
// docs/zookeeper/clients.md has the main differences, and points here for the rest. These follow ZooKeeper 3.9, and
// differ from 3.8:
//   - One-time, persistent and recursive watches of one connection can be on the same path. Removing one kind
//     leaves the others. checkWatches looks only at its own connection.
//   - An event carries the zxid of its change, or -1 if the client missed the change between connections.
//   - In a multi, create2 is answered with the node's Stat.
//
// These are Veche's own:
//   - A member answers a client only while a majority has renewed the session within the last quarter of its
//     timeout.
//   - The zxid rises with every write, even one that fails, but not when a session opens. A client that resumes
//     with a later zxid than the cluster's is told that its session has expired.
//   - A write that follows a setACL is checked against the new ACL, even if both are in flight.
//   - Containers and TTL nodes are deleted only while a member with the port runs. A container that has never had a
//     child stays. A wrong clock can delete a TTL node late by its whole error, or early by at most a second, a
//     64th of the TTL, and the time for which that member was out of touch. For its first minute, a member deletes
//     no node that was written before its start.
//   - A multi may have 75,000 parts, or more with much memory. An ACL must be under 1 MiB. Only the member that
//     receives a request checks its size, so --zookeeper-max-buffer can change one member at a time.
//   - Four-letter commands do not count against --zookeeper-max-client-connections. Connections that send nothing
//     are counted separately, so an address can hold twice the limit.
//   - A client that pauses for 5 s within a large request or reply may lose its connection while memory is scarce.
//   - An ip entry for IPv6 matches no IPv4 client. Java 17 garbles subjects of the types BMPString and non-ASCII
//     T61String, so an ACL with such a subject must be set again.
//   - The JAAS file has Java's syntax. Each option user_NAME in the section Server is a user, whatever the login
//     module. Kerberos's module, an empty password, or a password with ${...} stops the start.
//   - With --zookeeper-require-auth, a connection that breaks before its first login loses its session.
//
// The four-letter commands differ from those of ZooKeeper 3.8 as follows:
//   - While a member does not serve, only ruok, isro, conf and envi work. gtmk, stmk and hash are never allowed.
//   - Lists are sent while they are made, so concurrent changes may be missing or repeated. A member sends 32 lists
//     at a time, and further ones wait up to 20 s.
//   - Connections, Received and Sent count only sessions. Node count is one lower, because ZooKeeper counts the
//     root twice. Proposal sizes are always -1.
//   - Each member counts its own pending_syncs. The leader counts as followers the members that it has heard within
//     2 s, or within a longer election timeout.
//   - lresp is in Unix milliseconds, and serverId is the member's id without its highest bit. The version has the
//     date 01/01/1970, because Metricbeat and Go's client need a date.
//   - A leader's dump also lists the sessions with their timeouts. Sessions without watches or nodes get no empty
//     entry. Unprintable bytes of a path are written like \x0a.
//   - dirs reports the sizes of the store and of the retained log. srst also resets the metrics.
package zkapi
