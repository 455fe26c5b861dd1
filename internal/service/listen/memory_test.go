package listen

import (
	"reflect"
	"slices"
	"testing"

	"veche/internal/consensus/capacity"
)

// Goal: all that clients may hold fits into their share, and no kind of what they keep open keeps
// out connections. Method: add the budgets, and use up the accounts, on machines of several sizes.
func TestMemory_StaysWithinItsShare(t *testing.T) {
	for _, all := range []int64{64 << 20, 460 << 20, 64 << 30} {
		m := NewMemory(all)
		sum := m.Open.Max + m.Renewals.Max + m.Requests.Max + m.Reserved.Max + m.Answers.Max + m.Large.Max + m.Events + int64(m.SpareConns)*ConnBytes
		if share := capacity.Divide(all).Clients; sum > share || sum < share/100*99 {
			t.Errorf("of %d bytes clients may hold %d, and their share is %d", all, sum, share)
		}
		for _, a := range []*Account{&m.Newcomers, &m.Streams, &m.Waiters, &m.Watchers} {
			for a.Reserve(m.Open.Max / 1000) {
			}
		}
		if m.Open.Bytes() < m.Open.Max/8*7 || !m.Conns.Reserve(m.Open.Max/16) {
			t.Errorf("of %d bytes: others have taken %d of %d, and connections %d", all, m.Open.Bytes(), m.Open.Max, m.Conns.Bytes())
		}
	}
}

// Goal: when the container is resized, every budget follows, except for the small reserves and the count of backups.
func TestMemory_BudgetsFollowTheContainer(t *testing.T) {
	m := NewMemory(1 << 30)
	m.scale(0.5)
	var unchanged []string
	for field, value := range reflect.ValueOf(m).Elem().Fields() {
		if b, ok := value.Addr().Interface().(*Budget); ok && b.Limit() != b.Max/2 {
			unchanged = append(unchanged, field.Name)
		}
	}
	if want := []string{"Reserved", "Backups", "Renewals"}; !slices.Equal(unchanged, want) {
		t.Errorf("%v keep their size, want %v", unchanged, want)
	}
}
