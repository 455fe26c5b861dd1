package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
)

// Every kind of command has a level, and those that release a1b0932 lacks are above its own.
func TestLevel_OfEveryKind(t *testing.T) {
	for k := KindPut; k <= kinds; k++ {
		if level, known := Level([]byte{commandVersion, byte(k)}); known != (k < kinds) || known && (level > 3) != (k > KindQuota) {
			t.Errorf("kind %d has the level %d, known: %v", k, level, known)
		}
	}
}

// An intact snapshot of a later version is refused as such.
func TestRestore_NewerSnapshot(t *testing.T) {
	b := []byte("VSTR\x09 whatever follows")
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	if _, err := Restore(bytes.NewReader(b)); !errors.Is(err, ErrSnapshotMalformed) || !strings.Contains(err.Error(), "newer release") {
		t.Error(err)
	}
}

// A lease in seconds is stored as release a1b0932 stores it, whichever command has granted it.
func TestLease_InSecondsKeepsItsEncoding(t *testing.T) {
	for _, c := range []Command{{LeaseGrant: &LeaseGrant{ID: 7, TTL: 3}}, {LeaseGrantMillis: &LeaseGrantMillis{ID: 7, TTL: 3000}}} {
		s := New()
		s.Execute(&c)
		s.Execute(&Command{Tick: &Tick{At: 100, Renewals: 1}})
		if got := fmt.Sprintf("%x %x", s.Snapshot(), s.Digest()); got != "56535452030100006401010703009c1800000000cd9c8835 42b750f2c5e8f555" {
			t.Errorf("kind %d: snapshot and digest are %s", c.Kind(), got)
		}
	}
}
