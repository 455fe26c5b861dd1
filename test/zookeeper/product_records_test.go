package zookeeper

import (
	"bytes"
	"crypto/tls"
	"net"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

// heldConn keeps what is written while held is not nil.
type heldConn struct {
	net.Conn
	held *bytes.Buffer
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(p)
	}
	return c.Conn.Write(p)
}

// Goal: writes that arrive together share commands also if each has a record of its own, and a record may arrive in two parts.
func TestTLS_WritesShareCommands(t *testing.T) {
	const writes = 200
	virtual(t, 1, testbed.Options{TLS: true}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		raw := &heldConn{Conn: must(network.Dial(bed.Context(), "tcp", n1.ZooKeeperAddr()))}
		defer raw.Close()
		c := client{must(zktest.Greet(tls.Client(raw, &tls.Config{InsecureSkipVerify: true}), zkwire.Hello{Timeout: 40_000})), bed} //nolint:gosec // the server's side is tested
		before := n1.Status().Commit
		raw.held = new(bytes.Buffer)
		for range writes {
			must(c.Send(create("/n", "", zkwire.Sequential)))
		}
		must(raw.Conn.Write(raw.held.Next(raw.held.Len() - 1)))
		for xid := range int32(writes) {
			if xid == writes-1 {
				must(raw.Conn.Write(raw.held.Bytes()))
			}
			if r := must(c.Await(xid + 1)); r.Code != zkwire.OK {
				bed.Fatalf("write %d gets the code %d", xid, r.Code)
			}
		}
		if entries := n1.Status().Commit - before; entries > writes/2 {
			bed.Errorf("%d writes have taken %d entries", writes, entries)
		}
	})
}
