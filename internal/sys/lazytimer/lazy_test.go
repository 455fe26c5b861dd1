package lazytimer

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// Whatever other requests do meanwhile, a timer fires at its time unless it was ended before.
func TestAt_IsATimer(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		type request struct{ begin, due, end time.Duration }
		requests := rapid.SliceOf(rapid.Custom(func(t *rapid.T) request {
			ms := func(most int) time.Duration {
				return time.Duration(rapid.IntRange(0, most).Draw(t, "ms")) * time.Millisecond
			}
			return request{ms(60), ms(120), ms(120) + time.Microsecond}
		})).Draw(rt, "requests")
		fired := make([]time.Duration, len(requests))
		var q Queue
		synctest.Test(t, func(*testing.T) {
			for i, r := range requests {
				fired[i] = -1
				go func() {
					<-time.After(r.begin)
					var task Task
					begin := time.Now()
					q.At(&task, begin.Add(r.due), func() { fired[i] = time.Since(begin) })
					<-time.After(r.end)
					q.End(&task)
					q.End(&task)
				}()
			}
			<-time.After(time.Second)
			synctest.Wait()
		})
		for i, r := range requests {
			if want := map[bool]time.Duration{true: r.due, false: -1}[r.due < r.end]; fired[i] != want {
				rt.Errorf("%+v has fired after %v", r, fired[i])
			}
		}
		if q.first != nil {
			rt.Error("a task is left")
		}
	})
}

func TestAdd_QuickRequestsBeginNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		var tasks [2]Task
		for i := range 100 { // they overlap, so that there are sweeps
			q.Add(&tasks[i%2], func() func() bool { t.Error("a quick task has begun"); return nil })
			q.End(&tasks[(i+1)%2])
			<-time.After(sweepEvery - time.Millisecond)
		}
		q.End(&tasks[1])
	})
}

func TestWithTimeout_Ends(t *testing.T) {
	for _, x := range []struct {
		timeout, canceled, most time.Duration
		want                    error
	}{
		{time.Millisecond, time.Hour, time.Millisecond, context.DeadlineExceeded},
		{time.Second, time.Hour, time.Second, context.DeadlineExceeded},
		{time.Second, time.Millisecond, 2 * sweepEvery, context.Canceled},
		{time.Minute, time.Second, time.Second, context.Canceled},
	} {
		synctest.Test(t, func(t *testing.T) {
			var q Queue
			parent, cancelParent := context.WithCancel(t.Context())
			defer time.AfterFunc(x.canceled, cancelParent).Stop()
			begin := time.Now()
			ctx, cancel := q.WithTimeout(parent, x.timeout)
			defer cancel()
			<-ctx.Done()
			if took := time.Since(begin); ctx.Err() != x.want || took < min(x.timeout, x.canceled) || took > x.most {
				t.Errorf("%+v: %v after %v", x, ctx.Err(), took)
			}
		})
	}
}
