package listen

import (
	"math"
	"runtime/debug"
	"sync/atomic"

	"veche/internal/consensus/capacity"
	"veche/internal/service/memory"
)

// Memory limits the memory that clients make the server use.
type Memory struct {
	// Requests is held from the first byte of a request to the end of its handler. Reserved replaces
	// it for probes and operators when it is nearly full.
	Requests, Reserved Budget
	RequestsMax        int64 // limits the ordinary requests in progress
	// Operations is held by transactions with many operations, in addition to their requests.
	Operations Budget
	// Answers and Large are held from before an answer is made until the client has read it.
	Answers, Large Budget
	Backups        Budget // counts backups, not bytes
	Events         int64  // limits the events in the queues of all watches

	// Open is held by what clients keep open, through the accounts. They exceed it by what Loan lends.
	Loan                              *memory.Loan
	Open                              Budget
	Conns, Streams, Watchers, Waiters Account
	Newcomers                         Account // of connections that are not admitted yet
	// Renewals replaces Streams for streams that are no watches when that is full.
	Renewals Budget
	// SpareConns limits the connections of a port that are neither admitted nor Newcomers; see Slots.
	SpareConns int

	Refusals Refusals
}

// NewMemory divides the clients' share of the memory of the process.
func NewMemory(all int64) *Memory {
	if all == 0 {
		if all = debug.SetMemoryLimit(-1); all == math.MaxInt64 {
			all = memoryGuess
		}
	}
	part := capacity.Divide(all).Clients / 64
	m := &Memory{
		Loan:       new(memory.Loan),
		Open:       Budget{Max: 24 * part},
		Large:      Budget{Max: 20 * part, Minor: part},
		Requests:   Budget{Max: 8 * part, Major: 3 * part, Expires: true},
		Operations: Budget{Max: 8 * part},
		Answers:    Budget{Max: 4 * part},
		SpareConns: int(4 * part / ConnBytes),
		Events:     2 * part,
		Reserved:   Budget{Max: part, Expires: true},
		Renewals:   Budget{Max: part},
		Backups:    Budget{Max: BackupsMax},
	}
	m.RequestsMax = m.Requests.Max / RequestBytes
	// No kind keeps out all others, and some room is always left for connections.
	open := m.Open.Max
	m.Conns = Account{memory: m, Max: open, ceiling: open}
	m.Newcomers = Account{memory: m, Max: open / 2, ceiling: open / 4 * 3}
	m.Streams = Account{memory: m, Max: open / 4 * 3, ceiling: open / 8 * 7}
	m.Watchers = Account{memory: m, Max: open / 2, ceiling: open / 16 * 15}
	m.Waiters = Account{memory: m, Max: open / 2, ceiling: open / 8 * 7}
	return m
}

// scale sets the limits to a multiple of those that NewMemory has set. The small reserves stay.
func (m *Memory) scale(factor float64) {
	for _, b := range []*Budget{&m.Open, &m.Large, &m.Requests, &m.Operations, &m.Answers} {
		b.SetLimit(max(int64(float64(b.Max)*factor), 1))
	}
}

// RequestsLimit returns RequestsMax for the present memory of the process.
func (m *Memory) RequestsLimit() int64 { return m.Requests.scaled(m.RequestsMax) }

// ForRequest returns the budget for a new request; reserved is set if it may use the reserve.
func (m *Memory) ForRequest(reserved bool) *Budget {
	if reserved && m.Requests.Bytes() > m.Requests.Limit()/8*7 {
		return &m.Reserved
	}
	return &m.Requests
}

// OpenStream holds the memory of a stream until free is called, or returns nil. reserved is set if
// the stream may use Renewals.
func (m *Memory) OpenStream(reserved bool) (free func()) {
	switch {
	case m.Streams.Reserve(StreamBytes):
		return func() { m.Streams.Free(StreamBytes) }
	case reserved && m.Renewals.Reserve(StreamBytes):
		return func() { m.Renewals.Free(StreamBytes) }
	}
	return nil
}

// borrowed returns the part of the loan that is in use.
func (m *Memory) borrowed() (bytes int64) {
	for _, a := range []*Account{&m.Conns, &m.Streams, &m.Watchers, &m.Waiters} {
		if held := a.Bytes(); held > 0 {
			bytes = max(bytes, a.excess(held, m.Open.Bytes()))
		}
	}
	return bytes
}

// An Account is what one kind of things holds of Memory.Open.
type Account struct {
	Max     int64 // without the loan
	memory  *Memory
	ceiling int64 // up to which it may fill Memory.Open, without the loan
	held    atomic.Int64
}

// Reserve holds bytes until Free. It returns false if there is no room.
func (a *Account) Reserve(bytes int64) bool {
	held := a.held.Add(bytes)
	if a.memory.Open.reserveIf(bytes, func(total int64) bool { return a.memory.Loan.Borrow(a.excess(held, total)) }) {
		return true
	}
	a.held.Add(-bytes)
	return false
}

// excess returns the loan that the account needs if it has held, and all accounts have total.
func (a *Account) excess(held, total int64) int64 {
	open := &a.memory.Open
	if a == &a.memory.Newcomers && held > open.scaled(a.Max) { // a flood of silent connections lowers no quota
		return math.MaxInt64
	}
	return max(held-open.scaled(a.Max), total-open.scaled(a.ceiling))
}

// Limit returns the most that the account can hold at the present size of the store.
func (a *Account) Limit() int64 { return a.memory.Open.scaled(a.Max) + a.memory.Loan.Limit() }

// Free releases bytes of Reserve.
func (a *Account) Free(bytes int64) {
	a.memory.Open.Free(bytes)
	a.held.Add(-bytes)
}

// Bytes returns how much is held.
func (a *Account) Bytes() int64 { return a.held.Load() }

// Load counts what clients have under way, for the limits of front ends and for metrics.
type Load struct {
	Requests    atomic.Int64 // unary ones
	Streams     atomic.Int64
	Waiters     atomic.Int64 // requests that wait for a lock or an election
	Subscribers atomic.Int64 // readers of events
}
