// Package lookup finds all addresses of a name, or fails. It never returns a part of them.
//
// Go's resolver is made for dialing, where any address will do. It prefers the hosts file, passes over most errors
// of one address family or search domain, and lets a query share an earlier one's answer. So this package asks the
// servers itself. It uses neither the C library nor nsswitch.conf.
//
// Start reading with resolver.go. reply.go judges what a server says.
package lookup
