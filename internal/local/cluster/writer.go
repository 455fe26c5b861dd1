package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
)

// Clients are gRPC connections to the members of a cluster.
type Clients struct {
	conns []*grpc.ClientConn
	KV    []pb.KVClient
}

// Dial prepares connections with the keys of ctx; none is made before it is needed.
func Dial(ctx context.Context, endpoints []string) (*Clients, error) {
	c := &Clients{}
	for _, e := range endpoints {
		conn, err := cli.Dial(ctx, e)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.conns = append(c.conns, conn)
		c.KV = append(c.KV, pb.NewKVClient(conn))
	}
	return c, nil
}

// Close closes the connections.
func (c *Clients) Close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// Writer is a client that writes all the time, and remembers every write that was
// acknowledged. Every write has a key of its own. Its methods may be called from any
// goroutine.
type Writer struct {
	Every   time.Duration
	Timeout time.Duration // of one write

	prefix  string
	clients *Clients
	targets []int // the members that it writes to, at random
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu       sync.Mutex // guards: all below
	sent     uint64
	inflight int
	failed   uint64
	lastErr  error
	latency  time.Duration // of the newest acknowledged write
	acks     []Ack         // in order of arrival
	waiters  []*ackWaiter
}

// Ack is one acknowledged write.
type Ack struct {
	Seq  uint64
	Term uint64
	At   time.Time

	revision int64
	began    time.Time
}

type ackWaiter struct {
	term  uint64 // above this
	began time.Time
	got   chan Ack
}

// NewWriter returns a writer to the members at the positions in targets, whose keys begin
// with prefix. Run starts it.
func NewWriter(c *Clients, prefix string, targets []int) *Writer {
	return &Writer{prefix: prefix, clients: c, targets: targets, Every: writeEvery, Timeout: WriteMax}
}

// Run writes until Stop.
func (w *Writer) Run() {
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	w.wg.Go(func() {
		t := time.NewTicker(w.Every)
		defer t.Stop()
		for {
			select {
			case <-t.C:
			case <-ctx.Done():
				return
			}
			w.One()
		}
	})
}

// One begins one write, unless too many are under way. It must not be called after Stop.
func (w *Writer) One() {
	if seq, ok := w.next(); ok {
		w.wg.Go(func() { w.put(seq, w.targets[rand.IntN(len(w.targets))]) })
	}
}

// Insist writes to several members at once, and to each again until it acknowledges a write in a
// term above term. It returns the first such acknowledgement.
func (w *Writer) Insist(ctx context.Context, members []int, term uint64) (Ack, error) {
	began := time.Now()
	for _, i := range members {
		w.wg.Go(func() {
			for ctx.Err() == nil {
				if seq, ok := w.next(); ok && w.put(seq, i) > term {
					return
				}
			}
		})
	}
	return w.FirstAck(ctx, began, term)
}

// Stop ends the writing and waits for the writes under way, up to their own
// timeout.
func (w *Writer) Stop() {
	if w.cancel != nil {
		w.cancel()
	}
	w.wg.Wait()
}

// next numbers a write, unless too many are under way.
func (w *Writer) next() (uint64, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.inflight >= maxInflightWrites {
		return 0, false
	}
	w.inflight++
	w.sent++
	return w.sent, true
}

// Key returns the key of a write.
func (w *Writer) Key(seq uint64) []byte {
	return fmt.Appendf(nil, "%s%010d", w.prefix, seq)
}

// value returns the value of a write. It is computed from the number, so that a wrong one is
// noticed.
func (w *Writer) value(seq uint64) []byte {
	return strconv.AppendUint([]byte("v"), seq*0x9E3779B97F4A7C15, 36)
}

// put carries out one numbered write. It returns the term in which that was acknowledged, or 0.
// Stop does not cut it off, since its outcome is worth knowing.
func (w *Writer) put(seq uint64, target int) (term uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout)
	defer cancel()
	began := time.Now()
	r, err := w.clients.KV[target].Put(ctx, &pb.PutRequest{Key: w.Key(seq), Value: w.value(seq)})
	at := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inflight--
	if err != nil {
		w.failed++
		w.lastErr = err
		return 0
	}
	a := Ack{Seq: seq, began: began, At: at}
	if h := r.GetHeader(); h != nil {
		a.revision, a.Term = h.Revision, h.RaftTerm
	}
	w.latency = at.Sub(began)
	w.acks = append(w.acks, a)
	kept := w.waiters[:0]
	for _, x := range w.waiters {
		if a.Term > x.term && !began.Before(x.began) {
			x.got <- a // has room for one
			continue
		}
		kept = append(kept, x)
	}
	w.waiters = kept
	return a.Term
}

// FirstAck waits for a write begun at or after since and acknowledged in a term
// above term.
func (w *Writer) FirstAck(ctx context.Context, since time.Time, term uint64) (Ack, error) {
	x := &ackWaiter{term: term, began: since, got: make(chan Ack, 1)}
	w.mu.Lock()
	for _, a := range w.acks {
		if a.Term > term && !a.began.Before(since) {
			w.mu.Unlock()
			return a, nil
		}
	}
	w.waiters = append(w.waiters, x)
	w.mu.Unlock()
	select {
	case a := <-x.got:
		return a, nil
	case <-ctx.Done():
		w.mu.Lock()
		defer w.mu.Unlock()
		return Ack{}, errors.Join(errors.New("no write was acknowledged in time"), w.lastErr)
	}
}

// WriterStats are a writer's counts.
type WriterStats struct {
	Acked, Failed uint64
	Inflight      int
	Latency       time.Duration
	LastErr       error
	Term          uint64 // of the newest acknowledgement
	LastAck       time.Time
}

// Stats returns the counts so far.
func (w *Writer) Stats() WriterStats {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := WriterStats{Acked: uint64(len(w.acks)), Failed: w.failed, Inflight: w.inflight, Latency: w.latency, LastErr: w.lastErr}
	if n := len(w.acks); n > 0 {
		s.Term, s.LastAck = w.acks[n-1].Term, w.acks[n-1].At
	}
	return s
}

// LongestGap returns the longest time between two acknowledgements from since to
// until, both ends counted as acknowledgements.
func (w *Writer) LongestGap(since, until time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	last, longest := since, time.Duration(0)
	for _, a := range w.acks {
		if a.At.Before(since) || a.At.After(until) {
			continue
		}
		longest = max(longest, a.At.Sub(last))
		last = a.At
	}
	return max(longest, until.Sub(last))
}

// Verify reads everything back from member target, through the cluster or,
// when local, from its own memory. It counts the acknowledged writes that are
// missing or wrong, and returns what is wrong with the first one.
func (w *Writer) Verify(ctx context.Context, target int, local bool) (acked, lost int, what string, err error) {
	w.mu.Lock()
	acks := w.acks[:len(w.acks):len(w.acks)]
	w.mu.Unlock()
	found, err := w.readBack(ctx, target, local)
	if err != nil {
		return len(acks), 0, "", err
	}
	for _, a := range acks {
		kv := found[string(w.Key(a.Seq))]
		wrong := ""
		switch {
		case kv == nil:
			wrong = "is missing"
		case !bytes.Equal(kv.Value, w.value(a.Seq)):
			wrong = fmt.Sprintf("has the value %q instead of %q", kv.Value, w.value(a.Seq))
		case kv.ModRevision != a.revision:
			wrong = fmt.Sprintf("was acknowledged at revision %d and stands at %d", a.revision, kv.ModRevision)
		default:
			continue
		}
		if lost++; what == "" {
			what = fmt.Sprintf("%s (acknowledged in term %d) %s", w.Key(a.Seq), a.Term, wrong)
		}
	}
	return len(acks), lost, what, nil
}

// readBack reads all keys of this writer, page by page. The first page is
// linearizable unless local; the others are read at its revision.
func (w *Writer) readBack(ctx context.Context, target int, local bool) (map[string]*mvccpb.KeyValue, error) {
	found := map[string]*mvccpb.KeyValue{}
	from := []byte(w.prefix)
	end := append([]byte(w.prefix), 0xff)
	revision := int64(0)
	for {
		r, err := RetryRead(ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
			return w.clients.KV[target].Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: end,
				Limit: readPage, Revision: revision, Serializable: local})
		})
		if err != nil {
			return nil, fmt.Errorf("read the writes back: %w", err)
		}
		for _, kv := range r.Kvs {
			found[string(kv.Key)] = kv
		}
		if !r.More || len(r.Kvs) == 0 {
			return found, nil
		}
		if revision == 0 {
			revision = r.Header.GetRevision()
		}
		from = append(bytes.Clone(r.Kvs[len(r.Kvs)-1].Key), 0)
	}
}

// RetryRead repeats a read, which is harmless, until it succeeds or ctx ends.
func RetryRead(ctx context.Context, read func(context.Context) (*pb.RangeResponse, error)) (*pb.RangeResponse, error) {
	for {
		once, cancel := context.WithTimeout(ctx, WriteMax)
		r, err := read(once)
		cancel()
		if err == nil {
			return r, nil
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(sampleEvery):
		}
	}
}
