package transport

import (
	"errors"
	"fmt"
	"net"

	"veche/internal/sys/secure"
	"veche/raft"
)

// errNotAdmitted is the error of a dial that Config.Admit has ended.
var errNotAdmitted = errors.New("the other side is not admitted")

// admitDialed returns an error unless Config.Admit accepts a connection to an address. It comes before
// the hellos, since even a refusal by the other side can stop this node.
func (t *Transport) admitDialed(conn net.Conn, addr string) error {
	if t.cfg.Admit == nil {
		return nil
	}
	if secured, ok := conn.(*secure.Conn); ok {
		if _, err := secured.Certificates(); err != nil {
			return fmt.Errorf("exchange hellos: %w", err)
		}
	}
	if err := t.cfg.Admit(conn, addr); err != nil {
		return fmt.Errorf("%w: %w", errNotAdmitted, err)
	}
	return nil
}

// Drop closes the connections to and from peers for which judge returns an error. It is for a change
// of what Config.Admit accepts.
func (t *Transport) Drop(judge func(net.Conn) error) {
	links := map[*link]raft.NodeID{}
	t.mu.Lock()
	for id, p := range t.peers {
		for _, k := range t.heard[id] {
			links[k] = id
		}
		for _, l := range p.lanes {
			if l != nil && l.link != nil {
				links[l.link] = id
			}
		}
	}
	t.mu.Unlock()
	for k, id := range links {
		if err := judge(k.conn); err != nil && k.conn.Close() == nil {
			t.noteRefusal(k.conn, id, RefusedCertificate, err.Error())
		}
	}
}
