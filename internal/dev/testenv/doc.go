// Package testenv gives tests what the Makefile passes in the environment: the seed, whether
// speed thresholds apply, and programs that are already built. Every setting has a default,
// so go test works without make. It also isolates tests from their caller, checks errors, waits for
// conditions, runs tests in virtual time, and reads the examples of the manual. See CONTRIBUTING.md.
package testenv
