// Package testsource finds out from the sources what a test consists of, so that the release check can leave out a
// test that would only repeat work: one that -short does not change, or one that is as in the last release.
//
// A test consists of its function, of the declarations in its package's tests and in the test bed to which that leads,
// and of the files that those name. The product is no part of it.
//
// It goes by names and ignores types, so it takes in more than a test uses. It must never take in less.
//
// Start reading with package.go. declaration.go reads the names, and data.go finds the files.
package testsource
