// Package drift says how long to wait until the terms of an earlier cluster have ended. It is pure.
//
// docs/start/guarantees.md#after-a-restore describes that wait for users.
package drift
