//go:build !linux

package loopback

import "net"

// Release closes a listener, so that another program can listen on its port.
func Release(l net.Listener) { l.Close() }
