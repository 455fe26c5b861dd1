package longlock

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: readers share the lock, writers do not, and neither starves. Method: each holds it for a second.
func TestRWMutex_TakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const order = "rrwwrr"
		var m RWMutex
		var all sync.WaitGroup
		began, got := time.Now(), make([]float64, len(order))
		for k, kind := range order {
			all.Go(func() {
				lock, unlock := m.RLock, m.RUnlock
				if kind == 'w' {
					lock, unlock = m.Lock, m.Unlock
				}
				lock()
				defer unlock()
				got[k] = time.Since(began).Seconds()
				<-time.After(time.Second)
			})
			if synctest.Wait(); m.TryLock() || k >= 2 && m.TryRLock() {
				t.Fatal("a try has succeeded after", order[:k+1])
			}
		}
		if all.Wait(); !slices.Equal(got, []float64{0, 0, 1, 3, 2, 2}) || !m.TryLock() {
			t.Error("the lock is not free, or was given at", got)
		}
	})
}
