// Package manual checks the Markdown pages of the tree, and writes those in docs/reference.
//
// Its tests resolve links, anchors, paths, names, make targets and quoted messages, and derive the
// tables of limits, metrics and routes. Checks that need a package's own tables are tests of that
// package: cmd/veche has the commands, and internal/daemon/config the settings.
//
//	make reference    rewrites the references; without it, a stale one fails its test
//
// Where to start reading: page.go, then pages_test.go.
package manual
