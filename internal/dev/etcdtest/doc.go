// Package etcdtest lets tests use etcd's own Go client in virtual time.
//
// Only tests may import it. Start reading with client.go.
package etcdtest
