// Package drift says how long to wait until the terms of an earlier cluster have ended. It is pure.
//
// docs/reference/replaced-clusters.md describes that wait for users.
package drift
