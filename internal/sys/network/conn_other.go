//go:build !linux

package network

import "net"

func wrap(tcp *net.TCPConn) net.Conn { return tcp }
