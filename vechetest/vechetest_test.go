package vechetest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/host"
	"veche/raft"
)

// counter counts the messages that it receives.
type counter struct {
	host.Receiver
	received atomic.Int64
}

func (c *counter) Receive(ms []raft.Message) { c.received.Add(int64(len(ms))) }

// Goal: messages that are sent together all arrive after the latency.
// Method: bursts to several members at once.
func TestLink_DeliversBursts(t *testing.T) {
	const rounds, burst, latency = 100, 1000, time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		w := New()
		w.SetLatency(latency)
		sender := w.Member("a").Connect(1, 1, nil)
		defer sender.Close()
		var b, c counter
		defer w.Member("b").Connect(2, 1, &b).Close()
		defer w.Member("c").Connect(3, 1, &c).Close()
		expect := func(after time.Duration, want int64) {
			t.Helper()
			<-time.After(after)
			synctest.Wait()
			if b, c := b.received.Load(), c.received.Load(); b != want || c != want {
				t.Fatalf("%d and %d messages have arrived, want %d each", b, c, want)
			}
		}
		for round := range int64(rounds) {
			for range burst {
				sender.Send([]raft.Message{{To: 2}, {To: 3}})
			}
			expect(latency-1, round*burst)
			expect(1, (round+1)*burst)
		}
	})
}
