package etcdclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/rules/election"
	"veche/internal/sys/sleep"
)

// TimeoutsInTTL is the ratio of a steward's TTL to its client's timeout.
const TimeoutsInTTL = 10

// loneConns is how many connections a client with one address may open. That may be a balancer's, so a late answer is
// a reason to ask over another connection, as at another address. Each is opened when it is first needed.
const loneConns = 3

// Client sends requests to the endpoints of one cluster.
type Client struct {
	endpoints []*endpoint
	timeout   time.Duration // after which the next endpoint is asked too
	log       *slog.Logger
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	began     time.Time
	lone      bool // its endpoints have one address; see loneConns
	roams     bool // see AmongVoters
	vouched   bool // see Through

	barred atomic.Int32 // the requests to enter a queue that wait for room

	mu       sync.Mutex // guards: the rest
	identity election.Identity
	current  int
	founded  chan struct{} // closed when SetVoters names another cluster
	moved    chan struct{} // closed when another endpoint becomes current
	answered time.Time     // the latest answer of any endpoint
	warned   time.Time     // the latest warning that none answers; zero after an answer
	failed   time.Time     // the latest warning that a request fails while others succeed
	resumed  time.Time     // the first answer after the latest such warning
	trouble  string        // the cause in the latest warning
	reads    []read        // that wait; the first ones are under way
	pace     election.Pace // of reads
	watches  *watchStream  // to the current endpoint; may be nil
}

func newClient(endpoints []*endpoint, timeout time.Duration, log *slog.Logger) *Client {
	c := &Client{endpoints: endpoints, timeout: timeout, log: log, began: time.Now()}
	c.founded, c.moved = make(chan struct{}), make(chan struct{})
	c.pace.TTL = election.Time(TimeoutsInTTL * timeout)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Over returns a client of a server in this process.
func Over(name string, conn *grpc.ClientConn, timeout time.Duration, log *slog.Logger) *Client {
	e := &endpoint{conn: conn, inside: true}
	e.addr.Store(&name)
	c := newClient([]*endpoint{e}, timeout, log)
	c.identity.Listed = true
	return c
}

// Dial returns a client of some addresses, with the keys of ctx. It succeeds if none answers. Unless
// id knows the cluster, it refuses addresses that answer for different clusters within timeout of
// each other.
func Dial(
	ctx context.Context, addrs []string, id election.Identity, timeout time.Duration, log *slog.Logger,
) (*Client, error) {
	c := newClient(nil, timeout, log)
	if c.lone = len(addrs) == 1; c.lone {
		addrs = slices.Repeat(addrs, loneConns)
	}
	c.identity, c.identity.Endpoints = id, len(addrs)
	for _, addr := range addrs {
		e, err := dialEndpoint(ctx, addr)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.endpoints = append(c.endpoints, e)
	}
	if err := c.survey(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// survey asks all endpoints for their cluster, and makes the quickest one current.
func (c *Client) survey(ctx context.Context) error {
	if c.lone || c.identity.Cluster != 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptMin)
	defer cancel()
	type answer struct {
		at      int
		cluster uint64 // 0 if it is not known
	}
	answers := make(chan answer, len(c.endpoints))
	for i, e := range c.endpoints {
		go func() {
			r, _ := pb.NewClusterClient(e.conn).MemberList(ctx, &pb.MemberListRequest{}) // Call reports errors
			answers <- answer{i, r.GetHeader().GetClusterId()}
		}()
	}
	var first answer
	for range c.endpoints {
		switch a := <-answers; {
		case a.cluster == 0:
		case first.cluster == 0:
			first, c.current = a, a.at
			defer time.AfterFunc(c.timeout, cancel).Stop()
		case a.cluster != first.cluster:
			return cli.Usagef("the endpoints %s and %s belong to different clusters, which would each elect a master; name those of one",
				c.endpoints[first.at].name(), c.endpoints[a.at].name())
		}
	}
	return nil
}

// Close closes the connections.
func (c *Client) Close() {
	c.cancel()
	for _, e := range c.endpoints {
		e.conn.Close()
	}
}

// Conn returns the connection to the likeliest endpoint, for a request that must not be repeated.
func (c *Client) Conn() Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.connTo(c.first())
}

// Probe asks the cluster whenever nothing was answered for a while, so that watches leave an
// endpoint that is lost or cut off. It returns when ctx ends or the service refuses.
func (c *Client) Probe(ctx context.Context, quiet time.Duration) error {
	for sleep.For(ctx, quiet) {
		c.mu.Lock()
		due := time.Since(c.answered) >= quiet
		c.mu.Unlock()
		if !due {
			continue
		}
		if err := c.Confirm(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Confirm returns once a majority of the cluster has answered.
func (c *Client) Confirm(ctx context.Context) error {
	_, err := c.members(ctx)
	return err
}

func (c *Client) members(ctx context.Context) (Answer[*pb.MemberListResponse], error) {
	return Call(ctx, c, func(ctx context.Context, conn Conn) (*pb.MemberListResponse, error) {
		return pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	})
}

// note records an attempt at an endpoint, or its failure.
func (c *Client) note(at int, failed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.endpoints[at].standing
	s.asked(time.Now())
	s.failed = s.failed || failed
}

// noteAnswer makes an endpoint current if the current one yields.
func (c *Client) noteAnswer(at int, began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	text := "the cluster answers again"
	if c.answered.IsZero() {
		text, c.resumed = "the cluster answers", time.Now() // other requests have waited for the same start
	}
	c.answered = time.Now()
	c.pace.RoundTrip(election.Time(c.answered.Sub(began)))
	c.endpoints[at].standing.answers(began, c.answered)
	if at != c.current && c.endpoints[c.current].standing.yields(began, c.answered, c.timeout) {
		if from, to := c.endpoints[c.current].name(), c.endpoints[at].name(); from == to {
			c.log.Info("moved to another connection to the same server, since the old one had stalled", "endpoint", to)
		} else if from != "" {
			c.log.Info("moved to another endpoint, since the last one did not serve", "from", from, "to", to)
		}
		c.makeCurrent(at)
	}
	if !c.warned.IsZero() {
		c.log.Info(text, "endpoint", c.endpoints[at].name())
		c.warned, c.trouble, c.resumed = time.Time{}, "", c.answered
	}
}

// makeCurrent has requests and watches go to another endpoint. The caller holds mu.
func (c *Client) makeCurrent(at int) {
	c.current = at
	close(c.moved)
	c.moved = make(chan struct{})
	if c.watches != nil {
		c.watches.cancel()
	}
}

// noteSilence warns of a request that has not succeeded since a time, at most every warnEvery. An
// outage that is over does not count.
func (c *Client) noteSilence(since time.Time, errs []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if since.Before(c.resumed) {
		since = c.resumed
	}
	for i, e := range c.endpoints {
		if e.name() != "" && errors.Is(errs[i], errUnasked) && !c.lone && time.Since(since) < 2*warnAfter {
			return // that one may answer at once
		}
	}
	text, warned := "the cluster does not answer", &c.warned
	if c.answered.After(since) && time.Since(c.answered) < max(warnAfter, 4*c.timeout) {
		text, warned = "a request keeps failing", &c.failed
	}
	if slices.ContainsFunc(errs, func(err error) bool { return errors.Is(err, rpctypes.ErrGRPCNoSpace) }) {
		text = "the cluster has no room for this candidate"
	}
	if time.Since(since) < warnAfter || time.Since(*warned) < warnEvery || c.vacant() { // then the candidate says why
		return
	}
	starts := warned.IsZero() && c.answered.IsZero() && c.endpoints[0].inside &&
		(unanswered(errs[0]) || status.Code(errs[0]) == codes.Unavailable) // a voter that joins starts twice
	*warned, c.trouble = time.Now(), text+": "+c.describe(errs)
	if starts { // the voter warns if it finds no leader, and knows why
		c.log.Info("waiting for the cluster to serve; if that lasts, veche status says what is missing")
		return
	}
	c.log.Warn(text+"; trying again", "for", time.Since(since).Round(time.Millisecond), "err", c.describe(errs))
}

// Trouble returns why a request has recently failed for long, or "".
func (c *Client) Trouble() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trouble
}

// describe returns what went wrong at each endpoint.
func (c *Client) describe(errs []error) string {
	var parts []string
	for i, e := range c.endpoints {
		part := fmt.Sprintf("%s: %s", e.name(), e.explain(errs[i]))
		if e.name() != "" && !slices.Contains(parts, part) && (!c.lone || !errors.Is(errs[i], errUnasked)) {
			parts = append(parts, part)
		}
	}
	if c.lone && len(parts) == 0 {
		return fmt.Sprintf("%s: %v", c.endpoints[0].name(), errUnasked)
	}
	return cmp.Or(strings.Join(parts, "; "), errVacant.Error())
}
