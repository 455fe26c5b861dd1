// Package child runs a process for a test, and lets the test wait for its lines and its exit.
// The process ends with the test, and a test that fails prints what the process wrote.
//
// It imports no other module but golang.org/x/sys, so that the library's tests can use it.
package child
