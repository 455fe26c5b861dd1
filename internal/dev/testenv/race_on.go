//go:build race

package testenv

// racing is true in a build with the race detector.
const racing = true
