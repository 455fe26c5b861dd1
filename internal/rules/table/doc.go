// Package table has the rules by which stewards share a table of PostgreSQL as the store of their elections.
// It is pure.
//
// A database ends no lease and reports no change by itself. Its date may be wrong, and a fail-over or a restore may
// take commits back. So each client does these jobs, and none needs to reach another.
//
// The server dates a renewal after the steward has sent it. The steward trusts it for nine tenths of the TTL, and
// nobody ends the lease before a whole TTL has passed. With a TTL of 15 s:
//
//	0 s     a sends a renewal, and its machine is cut off
//	13.5 s  the term of a has ended
//	15 s    a poll of b finds the lease overdue; b deletes it with its keys, and is the oldest candidate
//
// A Calendar decides when a lease is overdue, and a History notices lost commits. A Waiter chooses between hints and
// polls, and Extras says when hints can be sent. An Absence times the creation of the table. A Timeout and a
// Precedence deal with a slow database, and a Share with many puts.
//
// # The rules
//
// With --store, PostgreSQL takes the place of the cluster, and the rules of an election stay the same. So nothing
// depends on reaching another candidate. The cost is that nobody notices a killed container before its TTL has passed.
// internal/elect/pgstore/sql.go has the rows and statements.
//
//  1. Everything is in one table. A client lease is a row with the server's date of its latest renewal. Its keys go
//     with it in the same transaction.
//  2. Any client ends an overdue lease, unless it was renewed meanwhile. A client believes the server's date only as
//     far as its own clock has confirmed it during the last TTL. It ends no lease for a TTL after the server has
//     changed, and renews one that is dated in the future. A new process believes the first answer. Otherwise a lock
//     with --wait 0 would never be free again after a kill. If an overdue lease dates from an earlier server, the
//     process renews it once, since the fail-over may have just happened.
//  3. Tokens are given in the order of the commits. Every write but a renewal first locks the row that has the
//     revision. The next revision is at least the server's date in microseconds, and exceeds all that the client has
//     seen. So tokens also rise after a restore.
//  4. Each request is one message of the simple protocol, which sets its own isolation, durability and lock timeout. A
//     frozen client then blocks no write, and a pooler in transaction mode works. A replica's answer does not count.
//  5. A steward polls, since a notification can be lost, and poolers deliver it to the wrong client. Each write notes
//     the names that it has changed, so a steward reads only those. It polls 5 ms after its queue has moved, and slows
//     to twice a second. If its polls or removals fail for a TTL, it stops renewing.
//  6. No request counts without the primary key, which pg_restore adds last. A process that has seen the table creates
//     it again only after a TTL, and none does while pg_restore is connected.
//  7. Each new server or table records the revision that it has inherited. A client that has seen a later one gives up
//     its lease, and waits for the old master. A put names the server that its client knows, since a restore may bring
//     back the key of an old term.
//
// The table is a stored format, which candidates of several releases share. A release that changes it must raise the
// column version in the row of the kind head. Each request of today's program then fails without effect. Rows name
// their server by an MD5 hash. A server in FIPS mode cannot compute that. Once a client has met one, each of its
// transactions tries the hash, and uses the plain text if it fails.
//
// A steward that stops leaves a row behind for some seconds. From that row, its successor can tell a planned stop from
// a loss.
//
// The history of terms is rows too. They change in the transaction that changes the queue, and have only the
// database's dates. A master carries the date of its latest renewal forward by its monotonic clock.
//
// # A quick hand-over
//
// A hint is a NOTIFY that makes one steward read one queue now. It decides nothing, so the next poll makes up for one
// that is lost.
//
//		steward a                 database                    steward b
//		    │                         │◀──listen veche_LEASE──────│
//		    │──delete its key────────▶│                           │
//		    │◀─b is the oldest now────│                           │
//		    │──notify veche_LEASE────▶│──────────────────────────▶│
//		    │                         │◀──read the queue──────────│──start──▶
//
//	  - Only a direct connection listens or notifies. It is direct if its login has named the process that runs its
//	    statements. PgBouncer invents that number. A pooler in transaction mode that passed the real one on would be
//	    taken for the server.
//	  - A hint has a transaction of its own, after the write. Its commit needs a lock that all notifications of the
//	    server share, so a stuck commit of the application could otherwise keep a master from resigning. A hint waits 50
//	    ms for that lock. After a failure, its steward sends none for 10 s.
//	  - Few stewards listen, since each NOTIFY in the database wakes every listening process. A steward listens while it
//	    is among the first three of a queue or nears them quickly, and for 10 s after that. It uses its one connection,
//	    while that is idle.
//	  - A key says whether its steward could send hints when it entered. A waiter listens either way, but drops its
//	    quick polls only if all keys before it say so.
//	  - Without hints, the next candidate stays alert, since a deploy stops the master some time after the queue has
//	    moved. Its pause is 32 ms after a second, 100 ms after ten, and 500 ms after four minutes. That costs about 500
//	    further polls for each move.
//
// Observers, followers and requests to preempt still wait for a poll.
//
// # A free lock
//
// A write sees a queue as it is at its own revision. If the new key is alone there, the answer to the entry is a whole
// view. So a free lock takes two requests, as a lease in a row of your own would. Each of them waits for its commit.
// Otherwise a crash could undo the key of a running master, or take back a revision that clients have seen.
//
// The server needs longer to plan those statements than to run them. So a direct connection prepares them after its
// eighth write, and its messages then have EXECUTE in their places.
//
// # Many puts
//
// Puts that wait for the connection share one statement, in which each has its own fence. So do gets. None waits for
// another to come. Like any write, the transaction first locks the row with the revision, so no two of them deadlock.
// If the server undoes it, its halves are tried, until the put that is the cause fails alone. If its answer is lost,
// the outcome of all its puts is unknown.
//
// # A slow database
//
// A term needs two answers within three quarters of the TTL. So at the default TTL, no term outlasts answers that take
// more than 5.6 s.
//
//   - An open connection may be silent for a seventh of the TTL, from 6 to 20 s, or for twice the slowest recent
//     answer. It never gets more than two fifths of the TTL. A shorter limit would end terms behind a busy pool, where
//     a new connection only goes to the end of the queue. A longer one would end them if connections are silently
//     dropped.
//   - Renewals go first, and count from when they are sent. If one has taken more than a thirtieth of the TTL, the
//     next shares a transaction with a small request that waits. Above a tenth, it does so with any request. After a
//     failure it goes alone.
//   - No hint follows a request that has taken more than a twentieth of the TTL, or half a second.
//   - A poll follows each renewal at once, so that none begins just before the next.
//   - A steward that stops tries to resign for four round trips, from 2 s to 20 s, and no longer than its lease lasts.
//     It gives up a request that has had no answer for 3 s and for two round trips, so that the resignation gets a new
//     connection. For that, it tries for 5 s if the database is silent without an error.
//
// TestStore_KeepsItsPromises draws faults against a real database. The test bed's virtual time cannot do that, since
// the rules rest on PostgreSQL's locks and snapshots.
package table
