// Package cost counts what the commonest requests cost whole servers, so that no change raises that unnoticed.
// It measures no time.
//
// Allocations are counted for the whole process, so this package must have no other test.
// Start reading with cost_test.go.
package cost
