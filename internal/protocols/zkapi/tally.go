package zkapi

import (
	"cmp"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"veche/internal/service"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A tally has the numbers of a connection that cons shows.
type tally struct {
	mu     sync.Mutex // guards: all below
	queued int        // requests without a reply
	counts
}

// counts are the part of a tally that crst resets.
type counts struct {
	received, sent, answered int64
	latest, least, most, sum time.Duration // of the latencies

	// The latest request that was answered.
	op   zkwire.Op
	xid  int32
	zxid int64
	at   time.Time
}

// opHello is ZooKeeper's operation for the beginning of a session.
const opHello zkwire.Op = -10

// opNames are ZooKeeper's.
var opNames = map[zkwire.Op]string{
	opHello: "SESS", zkwire.OpClose: "CLOS", zkwire.OpPing: "PING", zkwire.OpSync: "SYNC", zkwire.OpMulti: "MULT", zkwire.OpMultiRead: "MLTR",
	zkwire.OpCreate: "CREA", zkwire.OpCreate2: "CREA", zkwire.OpCreateContainer: "CREA", zkwire.OpCreateTTL: "CREA",
	zkwire.OpDelete: "DELE", zkwire.OpSet: "SETD", zkwire.OpSetACL: "SETA", zkwire.OpCheck: "CHEC",
	zkwire.OpExists: "EXIS", zkwire.OpGet: "GETD", zkwire.OpGetACL: "GETA", zkwire.OpChildren: "GETC", zkwire.OpChildren2: "GETC",
	zkwire.OpDescendants: "GETACN", zkwire.OpEphemerals: "GETE", zkwire.OpWhoAmI: "HOMI",
	zkwire.OpSetWatches: "SETW", zkwire.OpSetWatches2: "STW2", zkwire.OpAddWatch: "ADDW", zkwire.OpCheckWatches: "CHKW", zkwire.OpRemoveWatches: "REMW",
}

// enter makes the connection known if it still holds its session, and reports whether it does. The tree must not change meanwhile.
func (c *conn) enter(t *znode.Tree) bool {
	c.visit = &service.Visit{Owner: c.client.Owner, Address: c.remote(), Began: time.Now()}
	c.tally.counts = counts{received: 1, sent: 1, op: opHello, zxid: t.Zxid(), at: c.visit.Began}
	holds := c.hub.Add(t, &c.client)
	if holds {
		c.cfg.Service.Visits().Add(c.visit)
	}
	return holds
}

// leave records the end of a connection that has entered.
func (c *conn) leave() {
	c.visit.Close(c.cutOffFor() > c.sessionTimeout()/10 || c.cfg.Service.WhileServing().Err() != nil)
}

func (c *conn) sessionTimeout() time.Duration { return time.Duration(c.out.gate.Timeout) }

// remote returns the client's address in the form that agents parse.
func (c *conn) remote() string {
	at, err := netip.ParseAddrPort(c.socket.From.Addr.String())
	if err != nil { // a unix socket
		return "0.0.0.0:0"
	}
	return at.String()
}

// countRequests counts requests that have arrived together.
func (c *conn) countRequests(n int, arrived time.Time) {
	if n == 0 {
		return
	}
	c.traffic.received.Add(int64(n))
	c.visit.Hear(arrived)
	c.tally.mu.Lock()
	defer c.tally.mu.Unlock()
	c.tally.received += int64(n)
	c.tally.queued += n
}

// countReplies counts the replies to such requests, given the last of them.
func (c *conn) countReplies(n int, last *zkwire.Request, arrived time.Time) {
	t, latency := &c.tally, time.Since(arrived)
	c.traffic.answer(n, latency)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.answered == 0 || latency < t.least {
		t.least = latency
	}
	t.queued, t.sent, t.answered = t.queued-n, t.sent+int64(n), t.answered+int64(n)
	t.latest, t.most, t.sum = latency, max(t.most, latency), t.sum+time.Duration(n)*latency
	t.op, t.zxid, t.at = last.Op, c.cfg.Service.Visits().Zxid(), arrived.Add(latency)
	if last.Xid >= 0 { // pings and logins have fixed negative ones
		t.xid = last.Xid
	}
}

func (c *conn) countEvent() {
	c.traffic.sent.Add(1)
	c.tally.mu.Lock()
	defer c.tally.mu.Unlock()
	c.tally.sent++
}

func (t *tally) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts = counts{xid: -1, zxid: -1, at: time.UnixMilli(0)}
}

// describe returns the connection's line in cons, or its brief one in stat.
func (c *conn) describe(brief bool) string {
	c.tally.mu.Lock()
	queued, t := c.tally.queued, c.tally.counts
	c.tally.mu.Unlock()
	line := fmt.Sprintf(" /%s[1](queued=%d,recved=%d,sent=%d", c.visit.Address, queued, t.received, t.sent)
	if brief {
		return line + ")"
	}
	line += fmt.Sprintf(",sid=%#x,lop=%s,est=%d,to=%d", uint64(c.visit.Session), cmp.Or(opNames[t.op], "NA"),
		c.visit.Began.UnixMilli(), c.sessionTimeout().Milliseconds())
	if t.xid >= 0 {
		line += fmt.Sprintf(",lcxid=%#x", t.xid)
	}
	return line + fmt.Sprintf(",lzxid=%#x,lresp=%d,llat=%d,minlat=%d,avglat=%d,maxlat=%d)",
		uint64(t.zxid), t.at.UnixMilli(), t.latest.Milliseconds(), t.least.Milliseconds(), t.sum.Milliseconds()/max(t.answered, 1), t.most.Milliseconds())
}
