package veche

import (
	"strings"
	"sync"
	"testing"
	"time"

	"veche/wal"
)

// Goal: a request that would rely on a hung disk is refused with its cause, and is not carried out later.
func TestRequests_OutlastTheTestOfTheDisks(t *testing.T) {
	for want, ask := range map[string]func(*testing.T, *Node) error{
		"c is stuck": func(t *testing.T, n *Node) error { return n.Transfer(t.Context(), "c") },
		"too few":    func(t *testing.T, n *Node) error { return n.Remove(t.Context(), "b") },
	} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			hung, healed := make(chan struct{}), make(chan struct{})
			heal := sync.OnceFunc(func() { close(healed) })
			defer heal()
			w.Member("c").Disk().(*wal.MemFS).Fail = func(op wal.Op, _ string, _ int64) error {
				select {
				case <-hung:
					if op == wal.OpSync {
						<-healed
					}
				default:
				}
				return nil
			}
			for name := range w.Peers {
				w.Open(name, &list{}, Config{})
			}
			a := w.Nodes["a"]
			<-time.After(5 * time.Second)
			succeed(t, a.Transfer(t.Context(), "a"))
			<-time.After(5 * time.Second)
			term := a.host.Status().Term
			close(hung)
			if err := ask(t, a); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
			heal()
			if <-time.After(10 * time.Second); len(a.Members()) != 3 || a.host.Status().Term != term {
				t.Error("the request was carried out after its refusal")
			}
		})
	}
}
