package service

import (
	"errors"
	"testing"

	"veche/host"
	"veche/internal/state/store"
	"veche/raft"
)

// A command of a later release halts the machine. One that is merely refused does not.
func TestMachine_HaltsAtANewerCommand(t *testing.T) {
	put := func(at int, value byte) []byte {
		b := store.EncodePut(nil, &store.Put{Key: []byte("k"), Lease: 7})
		b[at] = value
		return b
	}
	for name, command := range map[string][]byte{"version": put(0, 2), "kind": put(1, 99), "flag": put(2, 0x80), "field": append(put(0, 1), 5)} {
		m := NewMachine()
		if res := m.Apply(host.Entry{Data: put(0, 1)}).(*store.Result); res.Err != store.ErrLeaseNotFound || m.Halted() != nil {
			t.Fatalf("a put with an unknown lease: %v, halted: %v", res.Err, m.Halted())
		}
		if m.Apply(host.Entry{Data: command}); !errors.Is(m.Halted(), raft.ErrNewer) {
			t.Errorf("a new %s: %v", name, m.Halted())
		}
	}
}

// A program may encode a command that breaks a rule. It is refused, and halts nothing.
func TestMachine_RefusesAnInvalidCommand(t *testing.T) {
	deep := &store.Txn{}
	for range store.TxnDepthMax {
		deep = &store.Txn{Then: []store.Op{{Txn: deep}}}
	}
	for name, command := range map[string][]byte{
		"empty":    nil,
		"no kind":  {1},
		"unsorted": store.EncodeLeaseRenew(nil, &store.LeaseRenew{IDs: []store.Lease{3, 2, 1}}),
		"too long": store.EncodeTxn(nil, &store.Txn{Then: make([]store.Op, store.TxnOpsMax+1)}),
		"too deep": store.EncodeTxn(nil, deep),
	} {
		m := NewMachine()
		if res := m.Apply(host.Entry{Data: command}).(*store.Result); res.Err != store.ErrMalformed || m.Halted() != nil {
			t.Errorf("%s: %v, halted: %v", name, res.Err, m.Halted())
		}
	}
}
