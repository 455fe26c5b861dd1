package relay

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: functions are called in order, also those after one that ends its goroutine and those
// that a function adds.
func TestQueue_KeepsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		var called []int
		open := make(chan struct{})
		q.Add(func() { <-open })
		for k := range 4 {
			q.Add(func() {
				called = append(called, k)
				q.Add(func() { called = append(called, k+4) })
				if k%2 == 1 {
					runtime.Goexit()
				}
			})
		}
		close(open)
		synctest.Wait()
		if !slices.Equal(called, []int{0, 1, 2, 3, 4, 5, 6, 7}) || q.Len() != 0 {
			t.Errorf("called %v, and %d wait", called, q.Len())
		}
	})
}

// Goal: Flush waits for a slow call, and only once for one that is blocked.
func TestQueue_Flush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		flush := func(want time.Duration) {
			t.Helper()
			began := time.Now()
			if q.Flush(FlushMax); time.Since(began) != want {
				t.Errorf("Flush took %v, want %v", time.Since(began), want)
			}
		}
		open := make(chan struct{})
		q.Add(func() { <-open })
		flush(FlushMax)
		flush(0)
		close(open)
		synctest.Wait()
		q.Add(func() { <-time.After(time.Millisecond) })
		flush(time.Millisecond)
	})
}

// pipe is a writer that blocks until open is closed.
type pipe struct {
	open chan struct{}
	text bytes.Buffer
}

func (p *pipe) Write(b []byte) (int, error) {
	<-p.open
	return p.text.Write(b)
}

// Goal: a blocked handler gets the lines that had room, with their times and attributes, then the
// number of the others, and then new ones.
func TestLogger_DropsAndCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{open: make(chan struct{})}
		l := Logger(slog.New(slog.NewTextHandler(p, nil)))
		derived, then := Logger(l.With("member", "a").WithGroup("g")), time.Now().Format("2006-01-02T15:04:05.000Z07:00")
		for k := range linesMax + 7 {
			derived.Debug("not wanted, so not counted")
			derived.Info("line", "k", k)
		}
		<-time.After(time.Hour)
		close(p.open)
		synctest.Wait()
		l.Info("later")
		Flush(l, FlushMax)
		got := strings.Split(strings.TrimSpace(p.text.String()), "\n")
		if len(got) != linesMax+2 {
			t.Fatalf("%d lines", len(got))
		}
		for k, line := range got[:linesMax] {
			if want := fmt.Sprintf("time=%s level=INFO msg=line member=a g.k=%d", then, k); line != want {
				t.Fatalf("got %q, want %q", line, want)
			}
		}
		if rest := got[linesMax:]; !strings.HasSuffix(rest[0], " lines=7") || !strings.HasSuffix(rest[1], "msg=later") {
			t.Errorf("the log ends with %q", rest)
		}
	})
}

// Goal: the handler's level holds, also after a change.
func TestLogger_FollowsTheLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		var level slog.LevelVar
		l := Logger(slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: &level})))
		for _, at := range []slog.Level{slog.LevelWarn, slog.LevelDebug} {
			level.Set(at)
			l.Info("info", "at", at)
			Flush(l, FlushMax)
			l.Debug("debug", "at", at)
			Flush(l, FlushMax)
		}
		if s := text.String(); strings.Count(s, "at=DEBUG") != 2 || strings.Contains(s, "at=WARN") {
			t.Error(s)
		}
	})
}
