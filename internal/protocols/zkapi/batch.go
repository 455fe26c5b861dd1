package zkapi

import (
	"context"
	"errors"
	"time"

	"veche/host"
	"veche/internal/protocols/zkconn"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A batch is a zkconn.Batch with the memory for the replies to its reads.
type batch struct {
	*zkconn.Batch
	c *conn

	room   int            // what remains for the replies
	charge *listen.Charge // for them; nil if they are small
	slow   bool           // they have not fitted, so each is sent before the next is made
	kept   int64          // memory of Watchers for the clone since then; the hub's lock guards it until End
}

// write replicates the writes among the first n requests as one command, and queues the replies to all n. n is 0 if the
// first request is to be answered alone. Unless the error says that the store or the log is full, the writes may still be applied.
func (c *conn) write(requests []zkwire.Request) (n int, err error) {
	n, mixed := zkconn.Together(requests)
	if n == 0 {
		return 0, nil
	}
	if c.queued() > 0 && !c.send() { // earlier replies need not wait
		return n, errClosing
	}
	b := &batch{c: c}
	defer b.release()
	if mixed {
		if n = b.reserve(requests[:n]); n == 0 {
			return 0, nil
		}
	}
	closes := requests[0].Op == zkwire.OpClose
	c.out.closing.Store(closes)
	command := &znode.Command{Verb: znode.Write, Owner: c.client.Owner, Time: time.Now().UnixMilli(), Who: c.client.Who,
		NoIPv6: c.refusesIPv6(requests[:n])}
	b.Batch = c.hub.Expect(&c.client, command, requests[:n])
	defer b.End()
	if err = c.commit(command, requests[:n]); err == nil && !b.Answer(func(reply []byte) { c.queue(reply, closes) }, b.read) {
		err = errClosing
	}
	if err != nil && closes { // it may have passed over a reason to close
		c.close()
	}
	return n, err
}

// commit replicates the command of a batch.
func (c *conn) commit(command *znode.Command, requests []zkwire.Request) error {
	syncs := int64(0)
	for i := range requests {
		if requests[i].Op == zkwire.OpSync {
			syncs++
		}
	}
	c.traffic.syncs.Add(syncs)
	defer c.traffic.syncs.Add(-syncs)
	ctx, cancel := c.timeout(c.out.gate.Timeout)
	defer cancel()
	began := time.Now()
	_, err := c.cfg.Service.ChangeTree(ctx, command)
	for errors.Is(err, host.ErrOverloaded) && ctx.Err() == nil {
		time.Sleep(busyPause)
		_, err = c.cfg.Service.ChangeTree(ctx, command)
	}
	c.in.pace.commit, c.synced = time.Since(began), c.synced || err == nil
	return err
}

// reserve takes memory for the replies to reads, and returns for how many requests that is. It does not wait, since a
// shorter batch needs none.
func (b *batch) reserve(requests []zkwire.Request) (n int) {
	large, bytes := &b.c.cfg.Memory.Large, 0
	fit := func(room int) {
		b.c.cfg.Service.View(func(s *store.Store) { n, bytes = zkconn.Fit(s.Tree(), requests, room) })
	}
	b.room = freeBytes / 2
	if fit(max(b.room, int(min((large.MajorLimit()-large.Bytes())/batchPart, batchBytesMax)))); bytes <= b.room {
		return n
	}
	bytes += bytes / 8 // the nodes may grow meanwhile
	if b.charge = chargeNow(large, replyCopies*int64(bytes)); b.charge != nil {
		b.room = bytes
	} else {
		fit(b.room)
	}
	return n
}

// chargeNow returns a bulk charge, or nil if that would have to wait.
func chargeNow(budget *listen.Budget, bytes int64) *listen.Charge {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	charge, _ := budget.Wait(ctx, bytes)
	return charge
}

// read queues the reply to a read of the batch, and reports whether the connection goes on.
func (b *batch) read(clone *znode.Tree, q *zkwire.Request) bool {
	c := b.c
	if !b.slow && b.room > 0 {
		w := zkwire.Writer{Bytes: c.reply, Limit: max(b.room, idleBytes)}
		err := c.read(clone, q, &w)
		if c.reply, b.room = kept(w.Bytes), b.room-len(w.Bytes); err != nil || w.Excess == 0 {
			return err == nil
		}
	}
	if !b.slow {
		b.slow = true
		b.Wait(b.keep)
		b.sendCharged() // so that it holds no memory for replies while it waits for more
	}
	return (c.queued() <= freeBytes/2 || c.send()) && c.answer(clone, q) == nil
}

// keep holds memory for what only the clone still has, within the limit for unread events.
func (b *batch) keep(bytes int64) bool {
	memory := b.c.cfg.Memory
	if !b.c.mayLag(b.kept) || !b.c.socket.Hold(bytes) {
		go memory.Refusals.Add(listen.LimitBacklog, b.c.socket.From.Addr) // the log may block
		return false
	}
	b.kept += bytes
	return true
}

// sendCharged sends the replies if they have a charge, and releases that.
func (b *batch) sendCharged() {
	if b.charge != nil {
		b.charge.Begin(b.charge.Bytes(), b.c.socket)
		b.c.send()
		b.charge.Release()
		b.charge = nil
	}
}

// release frees the memory of a batch that has ended.
func (b *batch) release() {
	if b.kept > 0 {
		b.c.socket.Hold(-b.kept)
	}
	b.sendCharged()
}
