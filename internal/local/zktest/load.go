package zktest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"veche/internal/state/zkwire"
)

const (
	// loadTimeout is the timeout that the sessions of a Load ask for.
	loadTimeout = 30 * time.Second
	// loadPings is how often they ping. ZooKeeper 3.8.0 may hold a reply until the next request.
	loadPings = 100 * time.Millisecond
	// tidyAtOnce limits the deletes in flight after a failure, and tidyAttempts how often each member is tried.
	tidyAtOnce, tidyAttempts = 500, 3
)

// LoadNames are those of the requests that a Load measures, in their order.
var LoadNames = [...]string{"create", "set", "get", "delete"}

// A Load measures an ensemble. Each client has a session, and one request in flight.
type Load struct {
	Members       []string // among which the clients are spread
	Clients, Each int      // and the nodes of each
	Size          int      // of a node's data
	// Root is the node below which all happens. It must not exist.
	Root string
	// CPU, unless it is nil, returns the processor time that the members have used.
	CPU func() (time.Duration, error)
}

// A Cost is what one kind of request has taken.
type Cost struct {
	CPU         time.Duration // of all members for one request; 0 if it is unknown
	Median, P99 time.Duration
	Rate        float64 // requests in a second
}

// NewRoot returns a name for the Root of a Load that nobody else uses.
func NewRoot() string { return "/veche-bench-" + rand.Text()[:8] }

// Run creates, sets, gets and deletes all nodes. It removes them also after an error or the end of ctx, or else says that they are left.
func (l *Load) Run(ctx context.Context) (costs [len(LoadNames)]Cost, err error) {
	var clients []*Client
	hangUp := func() {
		_ = atOnce(clients, func(_ int, c *Client) error { c.leave(); return nil })
	}
	for i := range l.Clients {
		c, err := join(l.Members[i%len(l.Members)])
		if err = cmp.Or(err, ctx.Err()); c != nil {
			clients = append(clients, c)
		}
		if err != nil {
			hangUp()
			return costs, err
		}
	}
	r, err := clients[0].Do(zkwire.Request{Op: zkwire.OpCreate, Path: l.Root, ACL: Open})
	if err == nil && r.Code != zkwire.OK {
		hangUp()
		return costs, fmt.Errorf("%s refuses to create %s, with the code %d; a client without an identity must be allowed that", l.Members[0], l.Root, r.Code)
	}
	data := bytes.Repeat([]byte("v"), l.Size)
	for k, q := range [len(costs)]zkwire.Request{
		{Op: zkwire.OpCreate, Data: data, ACL: Open}, {Op: zkwire.OpSet, Data: data, Number: zkwire.AnyVersion},
		{Op: zkwire.OpGet}, {Op: zkwire.OpDelete, Number: zkwire.AnyVersion},
	} {
		if err == nil {
			costs[k], err = l.measure(ctx, clients, LoadNames[k], q)
		}
	}
	hangUp()
	return costs, errors.Join(err, l.tidy())
}

func join(address string) (*Client, error) {
	c, err := Connect(address, zkwire.Hello{Timeout: int32(loadTimeout.Milliseconds())})
	if err != nil {
		return nil, fmt.Errorf("open a session at %s: %w", address, err)
	}
	c.KeepAlive(loadPings)
	return c, nil
}

// leave ends the session and the connection. After an error the session expires.
func (c *Client) leave() {
	_, _ = c.Do(zkwire.Request{Op: zkwire.OpClose})
	_ = c.Close()
}

// atOnce returns one of the errors.
func atOnce(clients []*Client, f func(int, *Client) error) error {
	errs := make([]error, len(clients))
	var all sync.WaitGroup
	for i, c := range clients {
		all.Go(func() { errs[i] = f(i, c) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// measure sends a request for each node.
func (l *Load) measure(ctx context.Context, clients []*Client, name string, like zkwire.Request) (Cost, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	latencies := make([]time.Duration, l.Clients*l.Each)
	before, err := l.cpu()
	if err != nil {
		return Cost{}, err
	}
	began := time.Now()
	err = atOnce(clients, func(i int, c *Client) error {
		for n, q := i*l.Each, like; n < (i+1)*l.Each && ctx.Err() == nil; n++ {
			q.Path = l.Root + "/" + strconv.Itoa(n)
			sent := time.Now()
			r, err := c.Do(q)
			if latencies[n] = time.Since(sent); err == nil && r.Code != zkwire.OK {
				err = fmt.Errorf("the code %d", r.Code)
			}
			if err != nil {
				fail(fmt.Errorf("%s %s at %s: %w", name, q.Path, c.RemoteAddr(), err))
			}
		}
		return context.Cause(ctx)
	})
	took, all := time.Since(began), len(latencies)
	after, cpuErr := l.cpu()
	slices.Sort(latencies)
	return Cost{(after - before) / time.Duration(all), latencies[all/2], latencies[all*99/100], float64(all) / took.Seconds()}, cmp.Or(err, cpuErr)
}

func (l *Load) cpu() (time.Duration, error) {
	if l.CPU == nil {
		return 0, nil
	}
	return l.CPU()
}

// tidy removes Root and its children through any member.
func (l *Load) tidy() (err error) {
	for attempt := range tidyAttempts * len(l.Members) {
		time.Sleep(time.Duration(attempt/len(l.Members)) * time.Second / time.Duration(len(l.Members))) // for an election
		var c *Client
		if c, err = join(l.Members[attempt%len(l.Members)]); err != nil {
			continue
		}
		err = c.deleteWithChildren(l.Root)
		if c.leave(); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s may be left; remove it with deleteall in ZooKeeper's shell: %w", l.Root, err)
}

func (c *Client) deleteWithChildren(path string) error {
	r, err := c.Do(zkwire.Request{Op: zkwire.OpChildren, Path: path})
	if err != nil {
		return err
	}
	var deletes []zkwire.Request
	for _, name := range r.Texts() {
		deletes = append(deletes, zkwire.Request{Op: zkwire.OpDelete, Path: path + "/" + name, Number: zkwire.AnyVersion})
	}
	for some := range slices.Chunk(append(deletes, zkwire.Request{Op: zkwire.OpDelete, Path: path, Number: zkwire.AnyVersion}), tidyAtOnce) {
		last, err := c.Send(some...)
		for xid := last - int32(len(some)) + 1; xid <= last && err == nil; xid++ {
			r, err = c.Await(xid)
		}
		if err != nil {
			return err
		}
	}
	if r.Code != zkwire.OK && r.Code != zkwire.NoNode {
		return fmt.Errorf("its delete has the code %d", r.Code)
	}
	return nil
}
