//go:build system

package daemon

var (
	IsRealtime   = isRealtime
	RaiseThreads = raiseThreads
)
