// Package endpoint reads the addresses of servers, and listens and dials at them.
//
// An address is host:port, or a list of URLs with commas between them. Their schemes are etcd's:
// http, https, and unix and unixs for sockets. The package knows which of them ask for TLS, and
// leaves TLS itself to package secure.
//
// Start reading with url.go.
package endpoint
