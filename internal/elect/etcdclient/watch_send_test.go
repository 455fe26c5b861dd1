package etcdclient

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Goal: the test bed does not hang on a stream whose server is silent. Method: a second request waits behind the one that opens it.
func TestWatchStream_LetsVirtualTimePass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := new(watchStream), time.Now()
		w.ctx, w.cancel = context.WithTimeout(t.Context(), time.Second)
		w.open = func() (pb.Watch_WatchClient, error) { <-w.ctx.Done(); return nil, w.ctx.Err() }
		go w.askProgress()
		synctest.Wait()
		if w.askProgress(); time.Since(began) != time.Second {
			t.Errorf("the second request has waited for %v", time.Since(began))
		}
	})
}
