// Package pgroup starts programs in process groups that end with the process that has started them.
//
// Package elect links it, so it must import only the standard library.
//
// Start reading with groups.go, then tie_linux.go and hold_linux.go.
package pgroup
