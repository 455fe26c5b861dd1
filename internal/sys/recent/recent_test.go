package recent

import (
	"testing"
	"testing/synctest"
	"time"
)

// Goal: a source that hangs costs one goroutine and one wait, however often it is asked.
func TestValue_OutlastsAHungSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healed, calls, began := make(chan struct{}), 0, time.Now()
		v := New(-1, func() int { <-healed; calls++; return calls })
		for range 3 {
			if got, fresh := v.Get(); got != -1 || fresh || time.Since(began) != waitMax {
				t.Errorf("got %d, %v after %v", got, fresh, time.Since(began))
			}
		}
		close(healed)
		synctest.Wait()
		if got, fresh := v.Get(); got != 2 || !fresh {
			t.Errorf("got %d, %v from a sound source", got, fresh)
		}
	})
}
