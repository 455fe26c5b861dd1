// Package memnet is a network in memory, for the virtual time of testing/synctest. It never opens a socket.
//
// A connection behaves as TCP does towards its two programs. It has a delay and a window, and it loses nothing:
// what a Link drops is sent again, and holds up all that follows. Unlike TCP, it goes on as soon as the link
// heals, unless that had Loses. It sends no keep-alive probes.
// Addresses are IP addresses, or host names that Net.Name has given out. There are no unix sockets.
//
// Start reading with net.go.
package memnet
