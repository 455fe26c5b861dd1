// Package tree tests the source tree as a whole: which package may import which, the table of cases, and the
// examples of the READMEs. Its tests run in the top directory. Start reading with wings_test.go.
package tree
