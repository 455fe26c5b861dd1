//go:build !linux

package socket

import "net"

func wrap(tcp *net.TCPConn) net.Conn { return tcp }
