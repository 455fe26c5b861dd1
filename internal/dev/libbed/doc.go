// Package libbed runs members of the library within the process of a test: on the machines of package vechetest,
// or on the real one where the kernel is the subject. A failure prints all logs on one time line.
//
// The root package's own tests use it. So it cannot import that package, whose types are parameters here. Nor may it
// import package testbed, since the modules of those tests end up in the go.sum of every user.
//
// Start reading with cluster.go.
package libbed
