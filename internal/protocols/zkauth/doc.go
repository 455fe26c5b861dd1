// Package zkauth decides who a ZooKeeper client is, and whether it is served. It is pure.
// What an identity may do with a node is decided by package znode.
//
// It must never put a password, or bytes that a client has sent, into an error.
//
// Start reading with login.go. The other files are:
//
//	digestmd5.go  the server's side of SASL DIGEST-MD5
//	subject.go    the subject of a certificate, as Java prints it
package zkauth
