// Package lifelane proves to a server that a steward and its application have both died.
//
// A shared life lane is an idle TCP connection from the steward to a server, which names a client
// lease. The kernel closes a socket when its last holder is gone. So the steward gives the socket a
// second holder, the application, and the server revokes the lease when the lane ends in good order.
//
// The application never has the lane itself. It has one unix socket, the token, which it does not
// use. The lanes lie unread in queues below that token, where the steward replaces them by itself:
//
//	application ── token ── its queue ─┬─ pocket ── its queue ── lane to one server
//	                                   └─ pocket ── its queue ── lane to another
//	steward ────── has the pockets and the lanes too
//
// An orderly end must never come from anything but both deaths. It rests on this:
//
//   - A lane is armed only while the application has the token and no term has programs. A lane that is
//     not armed has a linger time of 0, so it ends with a reset, which proves nothing. Arming
//     is local, so the server cannot learn of it too late.
//   - A steward disarms a lane before it lets go of it.
//   - The application keeps the token until one TTL after its steward has ended. If it loses the token
//     while the steward lives, the steward disarms the lanes.
//   - A process's files are closed only after all its threads have ended. A child that has inherited
//     the token delays the end.
//   - The connection is direct, and nothing forges its end; see package direct.
//
// Start reading with lanes.go, which is the steward's side, and accept.go, which is the server's.
package lifelane
