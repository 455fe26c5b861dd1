package longlock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: holders take turns, and virtual time passes meanwhile. Method: ten hold it twice for a second.
func TestMutex_ExcludesInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var holders sync.WaitGroup
		began, turns := time.Now(), 0
		hold := func() {
			m.Lock()
			defer m.Unlock()
			turns++
			<-time.After(time.Second)
		}
		for range 10 {
			holders.Go(func() { hold(); hold() })
		}
		if holders.Wait(); turns != 20 || time.Since(began) != 20*time.Second {
			t.Errorf("%d turns took %v", turns, time.Since(began))
		}
	})
}
