package pgstore

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"veche/internal/elect/backend"
	"veche/internal/elect/postgres"
	"veche/internal/rules/election"
	"veche/internal/sys/sleep"
)

// Do implements backend.Client.
func (c *Client) Do(
	ctx context.Context, r election.Request, ttl time.Duration, now func() election.Time,
) (backend.Result, error) {
	res := backend.Result{Answer: election.Answer{Request: r, Sent: now()}, Granted: ttl}
	var err error
	switch r.Kind {
	case election.Grant:
		err = c.grant(ctx, &res, now)
	case election.Renew:
		err = c.renew(ctx, &res, now)
	case election.Revoke:
		err = c.revoke(ctx, r, now)
	case election.Remove:
		err = c.remove(ctx, r, now)
	case election.Preempt:
		err = c.preempt(ctx, r)
	}
	return res, err
}

// grant gets a lease. Each attempt draws another id, so that a late one brings back no lease that has ended.
func (c *Client) grant(ctx context.Context, res *backend.Result, now func() election.Time) error {
	for {
		row, err := c.waitOutWitness(ctx)
		if err != nil {
			return err
		}
		a, err := c.call(ctx, request{kind: write, floor: row.floor, clock: now, statements: func() []statement {
			res.Lease = 1 + rand.Int64N(math.MaxInt64)
			grant := bind(sqlGrant, res.Lease, res.Granted.Microseconds(), c.cfg.Witness)
			return append([]statement{grant}, c.holdWitness(res.Lease, row.version)...)
		}})
		if err != nil {
			return err
		}
		switch res.Sent = a.sent; {
		case c.witnessIn(a) != held:
			if err := c.revoke(ctx, election.Request{Lease: res.Lease}, now); err != nil {
				return err
			}
			continue
		case c.setLease(res.Lease, a.origin):
			go c.warnOfWitnesses()
		default: // after a lapse, the rules want a renewal before they enter a queue; an earlier time makes that due now
			res.Sent -= election.Time(res.Granted / 5)
		}
		return nil
	}
}

// renew lets the lease lapse if the client cannot see its turn or cannot pass it on, as on a link that drops large
// packets. Its keys would otherwise block their queues for ever.
func (c *Client) renew(ctx context.Context, res *backend.Result, now func() election.Time) error {
	for c.stuck.Load() > 0 {
		if !sleep.For(ctx, retryMax) {
			return ctx.Err()
		}
	}
	for {
		a, err := c.call(ctx, request{kind: renewal, clock: now, statements: func() []statement {
			return append([]statement{bind(sqlRenew, res.Lease)}, c.holdWitness(res.Lease, anyUnwritten)...)
		}})
		if err != nil {
			return err
		}
		if hold := c.witnessIn(a); hold != unasked {
			if hold == taken && len(a.rows[0]) > 0 {
				c.cfg.Log.Warn("giving up the lease, since the row of the witness has another cluster", "name", c.cfg.Witness)
			}
			_, sound := c.placeOf(res.Lease)
			res.Sent, res.NoLease = a.sent, len(a.rows[0]) == 0 || hold == taken || !sound
			signal(c.polls.wake) // so that no poll begins just before the next renewal, which would wait for it
			return nil
		}
	}
}

func (c *Client) revoke(ctx context.Context, r election.Request, now func() election.Time) error {
	_, err := c.call(ctx, request{kind: write, hints: true, statements: func() []statement {
		drop := bindKey(sqlDropKeys, r, c.endingOf(r, now()))
		return slices.Concat([]statement{bind(sqlRevoke, r.Lease), drop}, c.closeWitness(), []statement{bind(sqlHeirs)})
	}})
	return err
}

func (c *Client) remove(ctx context.Context, r election.Request, now func() election.Time) error {
	hints := !c.polls.isGroup(r.Election)
	_, err := c.call(ctx, request{kind: write, vital: true, hints: hints, statements: func() []statement {
		return []statement{bindKey(sqlRemove, r, c.endingOf(r, now())), bind(sqlHeir, r.Election, r.Token)}
	}})
	c.polls.left(r.Election)
	return err
}

func (c *Client) preempt(ctx context.Context, r election.Request) error {
	preempt := bind(sqlPreempt, r.Lease, r.Election, r.Token)
	_, err := c.call(ctx, request{kind: write, vital: true, statements: fixed(preempt)})
	c.polls.wrote(r.Election)
	return err
}

// Enter implements backend.Client.
func (c *Client) Enter(
	ctx context.Context, all []election.Request, now func() election.Time,
) ([]election.Answer, error) {
	var names, rests, values, elections []string
	for _, r := range all {
		if !r.Member {
			elections = append(elections, r.Election)
		}
		names, rests, values = append(names, r.Election), append(rests, r.Key()[len(r.Election):]), append(values, r.Value)
	}
	var sent election.Time
	alone := map[string]soleKey{}
	defer c.polls.entering(all)(alone)
	a, err := c.call(ctx, request{kind: write, enters: true, statements: func() []statement {
		sent = now()
		reason := text("")
		if c.hinting.Load() {
			reason = "hints"
		}
		return []statement{
			bind(sqlEnter, all[0].Lease, names, rests, values, reason), bind(sqlEntered, all[0].Lease, names),
			bind(sqlBeginTerms, elections),
		}
	}})
	if err != nil {
		return nil, err
	}
	keys, answers := a.rows[1], make([]election.Answer, len(all))
	for i, r := range all {
		answers[i] = election.Answer{Request: r, Sent: sent, Repeated: a.repeated, NoLease: len(keys) != len(all)}
		if !answers[i].NoLease {
			answers[i].Token, answers[i].Rank = row(keys[i]).number(0), election.RankOf(row(keys[i]).bytes(1))
		}
		if !answers[i].NoLease && answers[i].Token == a.Revision && row(keys[i]).isTrue(2) {
			key := election.Candidate{Key: r.Key(), Value: r.Value, Lease: r.Lease, Token: a.Revision, Version: 1}
			alone[r.Election] = soleKey{key, a.origin}
		}
	}
	return answers, nil
}

// LeaseTTL implements backend.Client.
func (c *Client) LeaseTTL(ctx context.Context, lease int64) (time.Duration, error) {
	a, err := c.call(ctx, request{kind: read, statements: fixed(bind(sqlLeaseTTL, lease))})
	if err != nil {
		return 0, err
	}
	return parseTTL(a.rows[0]), nil
}

func parseTTL(rows postgres.Rows) time.Duration {
	if len(rows) == 0 {
		return 0
	}
	ttl := time.Duration(row(rows[0]).number(0)) * time.Microsecond
	return (ttl + time.Second - 1).Truncate(time.Second)
}
