// Package lookup finds an address of a name soon, even if a name server is silent.
package lookup
