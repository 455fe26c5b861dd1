// Package reach visits all states of a small model, for tests that try every order of events.
//
// It knows states by 64-bit hashes. A collision may hide a state, but cannot invent a failure.
package reach
