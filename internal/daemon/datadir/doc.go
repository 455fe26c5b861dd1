// Package datadir knows the files of a server's data directory: their names, the marks that commands
// leave there, and what etcd or an earlier release has written. Package wal has the format of the log.
//
// What it must never do: remove a file that is not a server's.
//
// Where to start reading: names.go, then datadir.go. etcd.go recognizes the data of etcd, and
// guard.go has the files of a server in its place.
//
// # What deletes data
//
// No address or file name is evidence enough to delete data. In doubt, a member keeps its files, and stops or sets
// them aside. Ephemeral candidates have their own rules. Apart from scratch files, and files whose replacement is
// durable, Veche deletes only these, each on the evidence that follows it:
//
//   - A directory whose first start or join was refused: this process has made it, or it has never had a cluster. It
//     has no other files.
//   - The data of a member that etcd's runbook has replaced: the cluster has the id in this log, and every other
//     member answers that it lacks no value. Otherwise the data move to set-aside.
//   - A log that veche restore finds: it is blank, or it is an unchanged restore that has begun no cluster.
//   - The leftovers of a restore or recovery: they are marked unfinished, or no server has used them.
//   - An older copy, when restored members meet: a majority has chosen a file with the same contents, or a later one
//     of the same origin. Any other copy moves to not-adopted-….
//   - The library's state, by Restore: the program has asked for it, and the entries are committed.
//   - The torn end of a log: no frame shows that it was synced.
//   - The entries after damage in a log: the vote is certain, and there are other voters to fetch them from.
//   - Snapshots that contain a skipped entry: the cluster's configuration names the entry.
//   - The keys of a name, by veche certs revoke: the revocation is stored.
//
// Servers and restores may delete the folder values, files that end in .tmp, and files with Veche's own names
// in a data directory.
package datadir
