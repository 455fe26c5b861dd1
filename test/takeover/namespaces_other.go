//go:build !linux

package main

import "syscall"

// newNamespaces is never called, since this system has no unshare.
func newNamespaces() *syscall.SysProcAttr { return nil }
