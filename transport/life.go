package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// When a process is killed, Linux frees its memory before it closes its sockets. With 1 GiB
// that takes 150 ms, in which the others consider the process alive. So each node has one more
// lane to every other one, on which nothing is sent. The sockets of these lanes are in a table
// of files that belongs to one thread, and the kernel closes that table as soon as this thread
// has ended. But the last thread of a process frees the memory before it closes its files, so there
// are two such threads, with a life lane each.
//
// An orderly end of a life lane therefore means that the process has ended. The acceptor then
// closes the other connections with that process, and PeerDown follows. A node that closes a
// life lane while it lives resets it, which means nothing.
//
// A voter may even break its promise to a leader that has died (raft/lease.go), so PeerDied must
// never be called for a living process. It rests on this:
//
//   - When a process is killed or exits, or when another program takes its place, the kernel
//     stops all its threads before it closes the files of the first. At most a system call that
//     has begun is completed, and what was written before is still sent.
//   - The thread with the life lanes does not end alone; see lifeThread.
//   - The connection is direct; see package internal/sys/network.
//   - Nothing forges its end, which is not signed, with or without TLS. Where others can write
//     packets into the network, Config.NoLifeLanes must be set on all nodes.
//
// What else ends the connection makes a reset or an error, and proves nothing: a firewall, the
// keep-alive probes of either side, ss -K, Close. A child process that has inherited the socket
// delays its end.
//
// If a process sends something after its life lane has ended, it was alive. So only the first
// end of the life lane of a process counts; and if PeerDied was called for it, no end of that
// peer's lanes proves anything from then on.

// lifeHolder holds the sockets of the life lanes. On systems without one there are no such
// lanes, and a process's end is noticed when all its connections have closed.
type lifeHolder interface {
	// hold passes the socket of conn to the holder. If the caller closes conn then, the other
	// side does not notice it.
	hold(conn net.Conn) (*heldConn, error)
	// reset closes the socket of a connection with a reset.
	reset(c *heldConn) error
	// tie makes the end of the holder kill a process group before any lane ends in good order.
	tie(group int) (kill func(), err error)
	// close kills the tied groups, resets all connections, and ends the holder.
	close()
}

// heldConn is a connection whose socket a lifeHolder has.
type heldConn struct {
	net.Conn // closed here
	holder   lifeHolder
	open     context.Context // canceled when the socket has closed
	end      context.CancelFunc
}

func newHeldConn(conn net.Conn, h lifeHolder) *heldConn {
	c := &heldConn{Conn: conn, holder: h}
	c.open, c.end = context.WithCancel(context.Background())
	return c
}

// Read returns when the connection has closed.
func (c *heldConn) Read([]byte) (int, error) {
	<-c.open.Done()
	return 0, io.EOF
}

// Close resets the connection.
func (c *heldConn) Close() error { return c.holder.reset(c) }

var errNotTCP = errors.New("a life lane needs TCP")

// onlyTCP returns a function that dials life lanes. A unix socket has none, since it cannot be reset.
func onlyTCP(d *net.Dialer) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if network != "tcp" {
			return nil, errNotTCP
		}
		return d.DialContext(ctx, network, addr)
	}
}

// below returns the connection that was dialed or accepted, without TLS.
func below(conn net.Conn) net.Conn {
	if c, ok := conn.(*secure.Conn); ok {
		conn = c.NetConn()
	}
	return network.Unwrap(conn)
}

// holdLife moves the connection of a life lane to the holder, and then writes its signs.
func (t *Transport) holdLife(lane Lane, k *link, s network.Signs) error {
	defer t.closeConn(k.conn)
	held, err := t.life[lane].hold(k.conn)
	if err != nil {
		return err
	}
	if _, err := k.conn.Write(s.Encode()); err != nil {
		held.Close()
		return err
	}
	if !t.addConn(held) {
		held.Close()
		return errDialCanceled
	}
	k.conn = held
	return nil
}

// readLife reads an accepted life lane until it ends.
func (t *Transport) readLife(k *link, p *peer) error {
	var b [network.SignsBytes]byte
	if _, err := io.ReadFull(k.conn, b[:]); err != nil {
		return err
	}
	indirect := network.Check(below(k.conn), network.DecodeSigns(b[:]))
	if errors.Is(indirect, net.ErrClosed) {
		return indirect // the end of the other life lane closes this one, which is no sign of a proxy
	}
	believed := indirect == nil && !t.cfg.NoLifeLanes
	t.mu.Lock()
	k.direct = believed
	t.mu.Unlock()
	if indirect != nil && !t.cfg.NoLifeLanes {
		if times := t.logLimiter.due(t.noticeOf(p.id, "", "indirect"), time.Now()); times > 0 {
			t.log.Info("a peer's life lane is not direct, as far as can be seen: a pledge to that peer lasts its full time, even if its process dies",
				"peer", t.peerName(p.id), "from", k.from, "reason", indirect, "times", times)
		}
	}
	_, err := io.ReadFull(k.conn, b[:1])
	if err == io.EOF {
		_, err = io.ReadFull(below(k.conn), b[:1]) // it may have been the end of TLS only
	}
	switch err {
	case nil:
		t.totals.malformed.Add(1)
		return fmt.Errorf("%w: bytes on a life lane", ErrMalformed)
	case io.EOF:
		t.lifeEnded(k, p)
	}
	return err
}

// lifeEnded is called when a life lane has ended in good order. It reports the death of the
// process if that is certain, and closes all connections with it.
//
// After a report the closing waits for deathRest, since it would take the processor from the election.
// The connections deliver nothing meanwhile: an old heartbeat would make the dead leader seem alive.
func (t *Transport) lifeEnded(k *link, p *peer) {
	certain := t.verify(k) == nil && (k.named || t.cfg.Keys == nil)
	t.mu.Lock()
	if t.closed || t.cfg.NoLifeLanes || p.ended == k.hello.Process {
		t.mu.Unlock()
		return
	}
	certain = certain && k.direct && !p.undead && !p.stranger // nothing is remembered of strangers
	p.ended, p.died = k.hello.Process, certain
	links := t.linksWith(k.hello.Process, p)
	t.mu.Unlock()
	if certain && t.cfg.PeerDied != nil {
		for _, o := range links {
			o.muted.Store(true)
		}
		t.cfg.PeerDied(p.id, k.hello.Boot)
		select {
		case <-time.After(deathRest):
		case <-t.ctx.Done():
		}
	}
	for _, o := range links {
		o.conn.Close()
	}
}

// linksWith returns the connections with a process of a peer. The caller holds mu.
func (t *Transport) linksWith(process uint64, p *peer) (links []*link) {
	for _, o := range t.heard[p.id] {
		if o.hello.Process == process {
			links = append(links, o)
		}
	}
	for _, l := range p.lanes[:LaneLife] { // this node's own life lanes would take longer, and end by themselves
		if l != nil && l.link != nil && l.link.hello.Process == process {
			links = append(links, l.link)
		}
	}
	return links
}

// outlived is called when something has arrived on k that its process has sent after the end of
// its life lane.
func (t *Transport) outlived(k *link, p *peer) {
	t.mu.Lock()
	died := p.died
	p.died, p.undead = false, p.undead || died
	t.mu.Unlock()
	if died {
		t.log.Error("a peer that seemed certainly dead is alive, so two leaders may have been valid at once: something ends connections in its name, or has ended one of its threads. "+
			"Find it, or turn life lanes off on all servers; until this server restarts, it believes no death of that peer",
			"peer", t.peerName(p.id), "boot", uint64(k.hello.Boot), "from", k.from)
		return
	}
	if times := t.logLimiter.due(t.noticeOf(p.id, "", "outlived"), time.Now()); times > 0 {
		t.log.Info("a peer's life lane was closed while its process lived, as some proxies do with idle connections; if that process is killed, it is noticed later",
			"peer", t.peerName(p.id), "from", k.from, "times", times)
	}
}
