package pgstore

import (
	"context"

	"veche/internal/elect/backend"
)

// A Range is the stored values whose keys are at least From, and below To unless that is empty.
type Range struct{ From, To string }

// A Listing is the values of a Range at one revision.
type Listing struct {
	Revision, Count int64
	Entries         []Entry
}

// List returns a range in the order of its keys. A limit of 0 means all entries.
func (c *Client) List(ctx context.Context, r Range, limit int64, keysOnly bool) (Listing, error) {
	bytes := ValueMax
	if keysOnly {
		bytes = 0
	}
	return c.count(ctx, read, r, bind(sqlList, r.From, r.To, nameMax, bytes, limit))
}

// DeleteRange deletes a range. The result has no entries.
func (c *Client) DeleteRange(ctx context.Context, r Range) (Listing, error) {
	return c.count(ctx, write, r, bind(sqlDeleteRange, r.From, r.To, nameMax))
}

// count counts a range, and then runs a statement that may return entries.
func (c *Client) count(ctx context.Context, k kind, r Range, then statement) (Listing, error) {
	statements := fixed(bind(sqlCount, r.From, r.To, nameMax), then)
	a, err := c.call(ctx, request{kind: k, once: true, bulky: true, statements: statements})
	if err != nil {
		return Listing{}, err
	}
	l := Listing{Revision: a.Revision, Count: row(a.rows[0][0]).number(0)}
	for _, r := range a.rows[1] {
		l.Entries = append(l.Entries, parseEntry(r))
	}
	return l, nil
}

// Put writes a value without a term.
func (c *Client) Put(ctx context.Context, key, value string) error {
	if key == "" {
		return backend.Refusal("the key is empty")
	} else if err := checkValue(value); err != nil {
		return err
	}
	name, rest := split(key)
	sql := bind(sqlPut, nil, nil, nil, name, rest, value)
	_, err := c.call(ctx, request{kind: write, once: true, statements: fixed(sql)})
	return err
}

// Queues returns the queues with some names, or all that have a candidate. It only reads.
func (c *Client) Queues(ctx context.Context, names []string) (map[string]backend.View, error) {
	a, err := c.call(ctx, request{kind: read, bulky: true, statements: fixed(bind(sqlQueues, names))})
	if err != nil {
		return nil, err
	}
	views := map[string]backend.View{}
	for _, name := range names {
		views[name] = backend.View{Revision: a.Revision}
	}
	for _, r := range a.rows[0] {
		e := parseEntry(r)
		views[e.Subject.Name] = backend.View{Revision: a.Revision, Keys: append(views[e.Subject.Name].Keys, e.Candidate)}
	}
	return views, nil
}
