package service

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/service/memory"
	"veche/internal/state/store"
)

// Goal: the results of writes share one bound until their requests have room for them, or have ended. Method:
// transactions that each return two fifths of it.
func TestMachine_UnclaimedResultsShareABound(t *testing.T) {
	const all = 16 << 20
	m := NewLimitedMachine(memory.Limit{Bytes: all}, 0)
	s := &Service{memory: &m.memory}
	for k := range capacity.Divide(all).Clients / unclaimedBytes * 2 / 5 {
		m.store.Execute(&store.Command{Put: &store.Put{Key: fmt.Append(nil, k)}})
	}
	txn := store.EncodeTxn(nil, &store.Txn{Then: []store.Op{{Put: &store.Put{Key: []byte("0")}}, {Range: everyKey()}}})
	write := func(omitted bool) *store.Result {
		t.Helper()
		before, res := m.store.Revision(), m.execute(host.Entry{Data: txn, Asked: true})
		if res.Err != nil || res.Omitted != omitted || m.store.Revision() != before+1 {
			t.Fatalf("after revision %d: %v; omitted: %v", before, res.Err, res.Omitted)
		}
		return res
	}
	first, second := write(false), write(false)
	if err := s.load(t.Context(), write(true), &requestHold{}); err != ErrResultDropped {
		t.Errorf("an omitted result is loaded with %v", err)
	}
	if err := s.load(t.Context(), first, &requestHold{}); err != nil {
		t.Error(err)
	}
	third := write(false)
	write(true)
	runtime.KeepAlive(second) // its request ends here
	runtime.GC()
	write(false)
	runtime.KeepAlive(third)
}

// noVersions is a Room that has none for long reads.
type noVersions struct{ anyRoom }

var errNoVersions = errors.New("there is no room")

func (noVersions) AdmitVersions(int64) error { return errNoVersions }

// A long read asks for room by the store that it reads, whatever its request has reserved before.
func TestRange_AsksForRoomForItsVersions(t *testing.T) {
	s, n := newService(t)
	ctx := context.WithValue(t.Context(), RoomKey{}, noVersions{})
	for k := range uncountedVersions + 1 {
		if k == uncountedVersions {
			if _, err := s.Range(ctx, everyKey(), false); err != nil {
				t.Errorf("a short range: %v", err)
			}
		}
		n.put(fmt.Sprint(k))
	}
	_, err := s.Range(ctx, everyKey(), false)
	_, inTxn := s.ReadTxn(ctx, &store.Txn{Then: []store.Op{{Range: everyKey()}}}, false)
	if err != errNoVersions || inTxn != errNoVersions {
		t.Errorf("a range ends with %v, and a transaction with %v", err, inTxn)
	}
}
