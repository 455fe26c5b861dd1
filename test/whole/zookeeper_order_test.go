package whole

import (
	"math/rand/v2"
	"time"

	"veche/internal/state/zkwire"
)

const sawZooOrder = "a read between writes in flight"

// stepBusily is the step of a client that only sends bursts. It keeps its session for as long as it can.
func (z *zooClient) stepBusily(d *rand.Rand) {
	if z.conn == nil {
		_ = z.connect(pick(d, z.nodes...))
	} else if z.burst(d) != nil || oneIn(d, 12) {
		z.hangUp()
	}
}

// burst sends writes, reads and syncs for the session's node at once. The node's version counts the writes, so each reply
// must show exactly those before it. The event of a watch must come just before the reply to the next write, and no zxid may fall.
// After a broken connection, the node must have all answered writes, and no more than were sent.
func (z *zooClient) burst(d *rand.Rand) error {
	conn, path := z.conn, "/"+z.name()
	defer time.AfterFunc(requestMax, func() { conn.Close() }).Stop()
	write, read := zkwire.Request{Op: zkwire.OpSet, Path: path, Number: zkwire.AnyVersion}, zkwire.Request{Op: zkwire.OpExists, Path: path}
	watch := zkwire.Request{Op: zkwire.OpExists, Path: path, Watch: true}
	first, err := z.do(read)
	if err != nil {
		return err
	}
	version := first.Stat().Version
	if version < z.answered || version > z.sent {
		z.violated("%s shows %d writes of a session that has sent %d, of which %d were answered", z.at, version, z.sent, z.answered)
	}
	requests := []zkwire.Request{write, read}
	for range d.IntN(30) {
		requests = append(requests, pick(d, write, write, read, watch, zkwire.Request{Op: zkwire.OpSync, Path: "/"}))
	}
	requests = append(requests, write)
	z.answered, z.sent = version, version
	for _, q := range requests {
		if q.Op.Writes() {
			z.sent++
		}
	}
	if _, err := conn.Send(requests...); err != nil {
		return err
	}
	for i, q := range requests {
		zxid, events := conn.Hello.Zxid, 0
		r, err := conn.Await(first.Xid + 1 + int32(i))
		if err != nil {
			return err
		}
		switch {
		case q.Op.Writes() && r.Code == zkwire.SystemError: // a full member has refused it
			z.sent--
			continue
		case q.Op.Writes():
			if z.answered++; z.watching {
				events, z.watching = 1, false
			}
		}
		if got := r.Stat().Version; r.Code != zkwire.OK || r.Zxid < zxid || len(conn.Events) != events || q.Op != zkwire.OpSync && got != z.answered {
			z.violated("%s answers request %d of a burst with the code %d, the version %d instead of %d, the zxid %d after %d, and the events %v instead of %d",
				z.at, i, r.Code, got, z.answered, r.Zxid, zxid, conn.Events, events)
		}
		z.watching, conn.Events = z.watching || q.Watch, nil
	}
	z.saw(sawZooOrder)
	return nil
}
