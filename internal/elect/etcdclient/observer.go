package etcdclient

import (
	"context"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/rules/election"
	"veche/internal/sys/sleep"
)

// Observer watches subjects, and tells whether their views are current by the rule of
// election.Freshness. One probe serves all its subjects, and it writes nothing.
type Observer struct {
	client *Client
	ttl    time.Duration
	epoch  time.Time

	mu       sync.Mutex // guards: observed and its keys, probing
	observed map[*observed]struct{}
	probing  bool
}

// observed is the state of a call of Observe.
type observed struct {
	subject Subject
	show    func(v View, current bool)
	alarm   *time.Timer // rings when the view ceases to be current

	rule     election.Freshness
	view     View
	shown    bool               // the latest call of show had this view
	stale    bool               // the latest call of show said that there is no current view
	endWatch context.CancelFunc // nil until the view is read
}

// NewObserver returns an observer whose views are current for ttl after a majority has confirmed them.
func NewObserver(c *Client, ttl time.Duration) *Observer {
	return &Observer{client: c, ttl: ttl, epoch: time.Now(), observed: map[*observed]struct{}{}}
}

func (o *Observer) now() election.Time { return election.Time(time.Since(o.epoch)) }

// Observe is like Client.Watch, but shows only current views. If there is none for a TTL, it calls show
// once with current false and the last view that it has. It shows the next current view even if that is
// the same. Calls of show do not overlap, and hold up all subjects.
func (o *Observer) Observe(ctx context.Context, s Subject, show func(v View, current bool)) error {
	w := o.add(s, show)
	defer o.remove(w)
	for retry := retryMin; ; retry = min(2*retry, retryMax) {
		sent := o.now()
		v, err := o.client.Read(ctx, s)
		if err != nil {
			return err
		}
		watching, endWatch := context.WithCancel(ctx)
		o.update(w, func() {
			w.rule.Read(sent, v.Revision)
			w.view, w.shown, w.endWatch = v, w.shown && slices.Equal(v.Keys, w.view.Keys), endWatch
		})
		o.client.track(watching, s, v, func(v View, changed bool) {
			retry = retryMin
			o.update(w, func() {
				w.rule.Reached(v.Revision)
				w.view, w.shown = v, w.shown && !changed
			})
		})
		if watching.Err() != nil {
			retry = retryMin // the watch was too slow, and the probes limit how often it is replaced
		}
		if endWatch(); !sleep.For(ctx, retry) {
			return ctx.Err()
		}
	}
}

func (o *Observer) add(s Subject, show func(View, bool)) *observed {
	o.mu.Lock()
	defer o.mu.Unlock()
	w := &observed{subject: s, show: show, rule: election.Freshness{TTL: election.Time(o.ttl)}}
	w.alarm = time.AfterFunc(o.ttl, func() { o.update(w, func() {}) })
	o.observed[w] = struct{}{}
	if !o.probing {
		o.probing = true
		go o.probe()
	}
	return w
}

func (o *Observer) remove(w *observed) {
	o.mu.Lock()
	defer o.mu.Unlock()
	w.alarm.Stop()
	delete(o.observed, w)
}

// update changes a subject's state, unless its call has returned, and shows the result.
func (o *Observer) update(w *observed, change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, running := o.observed[w]; running {
		change()
		w.judge(o.now())
	}
}

// judge shows the view, or that it is stale, unless that was shown last.
func (w *observed) judge(now election.Time) {
	current := w.rule.Current(now)
	if current {
		w.alarm.Reset(time.Duration(w.rule.Until() - now))
	}
	if (current && !w.shown) || (!current && !w.stale) {
		w.shown, w.stale = current, !current
		w.show(w.view, current)
	}
}

// probe reads the cluster's revision at intervals, until nothing is observed.
func (o *Observer) probe() {
	type answer struct {
		sent     election.Time
		revision int64
	}
	for sent := o.now(); sleep.For(o.client.ctx, time.Duration(sent+election.ProbeEvery(election.Time(o.ttl))-o.now())); {
		key, ok := o.probedKey()
		if !ok {
			return
		}
		a, err := Call(o.client.ctx, o.client, func(ctx context.Context, conn Conn) (answer, error) {
			sent := o.now()
			r, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: key, CountOnly: true})
			return answer{sent, r.GetHeader().GetRevision()}, err
		})
		if sent = o.now(); err == nil { // a refusal confirms nothing, like silence
			sent = a.Value.sent
			if o.probed(sent, a.Value.revision) {
				go o.client.stream().askProgress() // a stream that hangs must not hold up the probes
			}
		}
	}
}

// probedKey returns a key that this client has the right to read, or false if probing is over.
func (o *Observer) probedKey() ([]byte, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for w := range o.observed {
		key, _ := span(w.subject)
		return key, true
	}
	o.probing = false
	return nil, false
}

// probed passes the answer to a probe to all views, and reports whether one needs its watch's progress.
func (o *Observer) probed(sent election.Time, revision int64) (ask bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for w := range o.observed {
		if w.endWatch == nil {
			continue // its first read is under way
		}
		switch w.rule.Probed(sent, revision) {
		case election.AskProgress:
			ask = true
		case election.ReadAgain:
			w.endWatch()
		}
		w.judge(o.now())
	}
	return ask
}
