//go:build !linux && system

package transport

import (
	"syscall"
)

// useMemory does nothing: there are no life lanes to test.
func useMemory() {}

// endChild does nothing.
func endChild(*Transport) {}

// childAttributes returns none.
func childAttributes() *syscall.SysProcAttr { return nil }
