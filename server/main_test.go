package server

import (
	"testing"
	_ "unsafe" // for go:linkname

	"go.uber.org/goleak"

	"veche/internal/dev/testenv"
)

// neverDone is the Done channel of the contexts in which etcd's client watches. It is never closed. It is made outside
// every bubble, so virtual time stands still while a goroutine waits for it. A nil channel means the same to a context.
//
//go:linkname neverDone go.etcd.io/etcd/client/v3.valCtxCh
var neverDone chan struct{}

func TestMain(m *testing.M) {
	testenv.Isolate()
	if neverDone == nil {
		panic("etcd's client has no valCtxCh any more; see whether its watches need neverDone")
	}
	neverDone = nil
	goleak.VerifyTestMain(m)
}
