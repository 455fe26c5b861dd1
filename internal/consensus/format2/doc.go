// Package format2 reads what release 0ad6395 stored, which is directory format 2, and
// translates it into format 3. It knows bytes only: wal/format2.go opens the files and
// replaces them, and package service below adds what is particular to veche serve.
//
// The members of a cluster convert their directories independently, with different
// snapshots and logs, and without knowing which entries are committed. So every entry keeps
// its index and term, and its translation depends only on the entries before it.
//
// log.go has the encodings of packages wal and raft, host.go those of package host.
package format2
