// Package auth decides what a client may do, by its certificate or token, and logs who has
// changed what and who was refused. It must never log a secret.
//
// rights.go has the role that each method and path needs; gate.go applies it. users.go
// does the same for etcd's users, with tokens.go and passwords.go; the store has their rights on keys.
package auth
