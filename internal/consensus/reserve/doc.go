// Package reserve holds disk space for a member, so that it can delete, compact, save a snapshot and
// restart after other files have filled its volume.
//
// The space is that of one file in the data directory. A call that fails because the disk is full releases
// a piece of the file and is repeated. So another program that keeps writing gets at most what is left of
// each piece. A failed sync is never repeated, since the kernel may have dropped the data.
//
// Start reading with reserve.go. fs.go connects the log.
package reserve
