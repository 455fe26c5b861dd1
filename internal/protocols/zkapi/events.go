package zkapi

import "veche/internal/protocols/zkconn"

// eventMemory is the memory of some events.
type eventMemory struct {
	held    int64 // of Watchers
	lasting int64 // of the events of persistent watches, whether it is held or not
}

// chargeEvent holds memory for an event of some bytes, and reports whether that may be queued. The caller holds the output's mu.
//
// The event of a one-time watch always may. It takes the place of its watch, so the limit for watches also limits such events.
func (c *conn) chargeEvent(bytes int, once bool) bool {
	o, size := &c.out, int64(bytes+bytes/4) // the buffer has room to grow
	if !once {
		o.events.lasting, o.backlog = o.events.lasting+size, o.backlog+size
	}
	certain := once || o.backlog <= freeBytes
	switch {
	case len(o.bytes)+bytes <= freeBytes:
	case (certain || c.mayLag(o.backlog)) && c.socket.Hold(size):
		o.events.held += size
	default:
		return certain
	}
	return true
}

func (c *conn) mayLag(backlog int64) bool {
	watchers := &c.cfg.Memory.Watchers
	return zkconn.MayLag(backlog, watchers.Bytes(), watchers.Limit())
}
