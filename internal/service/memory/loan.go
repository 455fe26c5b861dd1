package memory

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"veche/internal/consensus/capacity"
	"veche/internal/sys/lazytimer"
)

const (
	// loanSteps is the number of steps into which the store's memory is divided. Each step that is
	// lent or returned changes the quota, which takes a log command.
	loanSteps = 8
	// keptSteps are never lent.
	keptSteps = 2
	// headroomSteps are left free above the data, for what is written until the quota has fallen.
	headroomSteps = 1
)

// A Loan is the memory of the store that clients use instead. It lowers the store's capacity by
// as much. The zero value lends nothing.
type Loan struct {
	setting  *setting     // nil if it lends nothing
	stored   atomic.Int64 // the size of the store
	borrowed lazytimer.Event

	mu   sync.Mutex   // guards: peak, changes of lent
	lent atomic.Int64 // bytes of memory
	peak int64        // the most that was borrowed since the last Repay
}

// NewLoan returns a Loan from the store's share of the memory. It follows the changes of the limit.
func (l Limit) NewLoan() *Loan {
	if l.setting == nil {
		l.setting = newSetting(l, 0)
	}
	return &Loan{setting: l.setting}
}

// Shares returns the present division of the memory.
func (l *Loan) Shares() capacity.Shares {
	if l.setting == nil {
		return capacity.Shares{}
	}
	return l.setting.now.Load().shares
}

// SetStored records the size of the store.
func (l *Loan) SetStored(size int64) { l.stored.Store(size) }

// Capacity returns the highest quota that the rest of the store's memory allows.
func (l *Loan) Capacity() int64 {
	s := l.Shares()
	return s.Quota - convert(l.Lent(), s.Store/loanSteps*loanSteps, s.Quota/loanSteps*loanSteps)
}

// Lent returns the memory that is lent. After the limit has fallen, that is no more than Max.
func (l *Loan) Lent() int64 { return min(l.lent.Load(), l.Max()) }

// Max returns what an empty store lends.
func (l *Loan) Max() int64 { return (loanSteps - keptSteps) * l.step() }

// Limit returns what the store lends at its present size, including what is lent.
func (l *Loan) Limit() int64 {
	return max(l.Lent(), min(l.Max(), (loanSteps-headroomSteps)*l.step()-l.roundUp(l.memoryOf(l.stored.Load()))))
}

// Borrow raises the loan to at least bytes, and reports whether it could.
func (l *Loan) Borrow(bytes int64) bool {
	if bytes <= 0 {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := l.Limit()
	if bytes > limit {
		return false
	}
	l.peak = max(l.peak, bytes)
	l.lent.Store(max(l.Lent(), min(l.roundUp(bytes), limit)))
	l.borrowed.Occur()
	return true
}

// NextBorrow returns a channel that is closed when something is borrowed again.
func (l *Loan) NextBorrow() <-chan struct{} { return l.borrowed.Next() }

// Repay returns the steps that are not in use, and have not been since the last call.
func (l *Loan) Repay(inUse int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lent.Store(min(l.Lent(), l.roundUp(max(l.peak, inUse))))
	l.peak = max(inUse, 0)
}

// Recall takes back what the store has grown into, which the borrower must then free. That happens
// if the leader has not lowered the quota in time, or this member was behind when it lent.
func (l *Loan) Recall() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lent.Store(min(l.Lent(), max(l.Shares().Store-l.memoryOf(l.stored.Load()), 0)))
}

func (l *Loan) step() int64 { return l.Shares().Store / loanSteps }

// memoryOf returns the part of the store's memory that is for a size.
func (l *Loan) memoryOf(size int64) int64 {
	s := l.Shares()
	return convert(size, s.Quota, s.Store)
}

// convert returns the part of to that n is of from, and no more than all of it.
func convert(n, from, to int64) int64 {
	switch {
	case n <= 0:
		return 0
	case n >= from:
		return to
	}
	high, low := bits.Mul64(uint64(n), uint64(to))
	part, _ := bits.Div64(high, low, uint64(from))
	return int64(part)
}

// roundUp rounds bytes up to whole steps.
func (l *Loan) roundUp(bytes int64) int64 {
	step := max(l.step(), 1)
	return (bytes + step - 1) / step * step
}
