// Package service converts what veche serve of release 0ad6395 stored beyond the log: who the
// server is (origin.go), and the commands and snapshots of its store (store.go). It is apart
// from package format2 so that programs on the library do not link the store.
package service
