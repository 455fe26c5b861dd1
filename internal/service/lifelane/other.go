//go:build !linux

package lifelane

import (
	"context"
	"errors"
	"net"
)

// pocket does not exist on this system, which cannot tell whether a connection is direct.
type pocket struct{}

func newPocket() (*pocket, error)      { return nil, errors.ErrUnsupported }
func (*pocket) put(*net.TCPConn) error { return errors.ErrUnsupported }
func (*pocket) arm(bool)               {}
func (*pocket) empty()                 {}
func closedByPeer(*net.TCPConn) bool   { return false }

// Offer returns an error.
func (*Lanes) Offer(context.Context, net.Listener) (func() bool, error) {
	return nil, errors.ErrUnsupported
}
