package capacity

import (
	"math"
	"testing"
)

// The shares fit at their worst, and a container of 8 GiB has room for etcd's default quota.
func TestDivide_FitsAndWastesNothing(t *testing.T) {
	for all := int64(64 << 20); all < 1<<40; all += all / 7 {
		s := Divide(all)
		if sum := fixedBytes + s.Clients + s.Log/2*3 + s.Store; sum != all || StoreMemory(s.Quota) > s.Store {
			t.Errorf("%d: %+v make %d", all, s, sum)
		}
		if more := Divide(all + all/7); more.Quota < s.Quota || more.Log < s.Log || more.Clients < s.Clients {
			t.Errorf("%d: %+v, and with more memory %+v", all, s, more)
		}
	}
	// 200,000 keys of 60 bytes with values of 200 fit into a container of 256 MiB.
	if s := Divide(230 << 20); s.Quota < 210_000*(60+200+144) {
		t.Errorf("230 MiB: %+v", s)
	}
	for _, all := range []int64{8 << 30 / 10 * 9, math.MaxInt64} {
		if s := Divide(all); s.Quota < 2<<30 {
			t.Errorf("%d: %+v", all, s)
		}
	}
}
