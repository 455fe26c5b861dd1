//go:build !linux

package network

import (
	"errors"
	"net"
)

// stampOf returns an error: this system does not tell.
func stampOf(*net.TCPConn) (uint32, error) { return 0, errors.ErrUnsupported }

// SavedSYN returns an error: this system saves none.
func SavedSYN(net.Conn) ([]byte, error) { return nil, errors.ErrUnsupported }
