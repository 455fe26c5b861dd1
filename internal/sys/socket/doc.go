// Package socket reads and writes TCP connections without waking other threads.
//
// Go treats each system call as one that may block. In a process that was idle, the first call wakes the runtime's
// monitor thread, which then polls for a while. That costs more than a small message does. The sockets of
// package net never block, so their calls need no monitor. Files do block, and must never be used this way.
package socket
