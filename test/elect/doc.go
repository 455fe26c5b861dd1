// Package elect tests veche elect and veche elections. Those of its tests that need commands, signals or life lanes
// run real processes, and have the build tag system. The others run in virtual time.
// Those of them that need further commands, such as veche restore, are in cmd/veche.
//
// A test that expects a release gives its stewards a TTL of ten minutes, so that an expiry cannot
// pass for one. The others wait for a lease of a few seconds to run out.
package elect
