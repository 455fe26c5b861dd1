package daemon

import (
	"context"
	"testing"

	"veche/host"
)

// removedWhileReading is a host whose read succeeds with the entry that removes it.
type removedWhileReading struct{}

func (removedWhileReading) Brief() host.Brief                                   { return host.Brief{} }
func (removedWhileReading) Read(context.Context, func(host.StateMachine)) error { return nil }
func (removedWhileReading) Err() error                                          { return host.ErrRemoved }

// Goal: a member that learns of its removal while it catches up does not say that it is ready.
// Method: a host that has stopped when its read returns.
func TestReady_NotAfterTheHostHasStopped(t *testing.T) {
	if awaitReady(t.Context(), removedWhileReading{}) {
		t.Error("it is ready")
	}
}
