//go:build !linux

package testenv

// isolateProcess does nothing, since the tests of inherited signals run only on Linux.
func isolateProcess() {}
