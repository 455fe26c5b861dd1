// Package zoocfg reads the settings of a ZooKeeper. From those and its data, it derives the flags of veche serve,
// and lists what will differ.
//
// It must never run a script, show a secret, or pass over a setting without a word.
//
//	read.go    zoo.cfg, its dynamic file, and the flags of the JVM
//	advice.go  the result, and the order of the work
//	ports.go   addresses, members and TLS
//	logins.go  who must log in, and who passes every ACL
//	bounds.go  timeouts, sizes and commands
//	rest.go    the settings that have no flag
//	tree.go    what the ACLs and quotas in the data show
package zoocfg
