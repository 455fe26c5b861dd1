// Package recent lets a report use a source that may hang, such as a disk or a state machine.
// Its values may be outdated, so nothing must be decided by them.
package recent
