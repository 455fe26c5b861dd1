package format2

import (
	"bufio"
	"bytes"
	"testing"

	"veche/raft"
)

// No bytes crash a decoder, and every write that is translated is valid today. Real
// directories are converted in test/compat.
func FuzzDecode(f *testing.F) {
	var id Identity
	const write = "\x01\x03\x07" + "\x02\x01\x01" + // hard state
		"\x01\x04\x02\x01" + "\x02\x00\x01\x01\x09\x01a\x00\x00\x00\x02\x01\x01\x00\x00\x00" + // snapshot of one member
		"\x05\x01" + "\x02\x00\x00\x00\x00\x00\x00\x00\x01\x01\x00\x00\x00\x00\x00\x00x" // one command
	if id.Write([]byte(write)) == nil {
		f.Fatal("the seed is refused")
	}
	f.Add([]byte(write))
	f.Fuzz(func(t *testing.T, b []byte) {
		DecodeIdentity(append([]byte("veche/id\x02\x00\x00\x00"), b...))
		id.SnapshotHead(append([]byte("veche/sn\x02\x00\x00\x00"), b...))
		id.SegmentHead(b)
		_, _ = ConvertHosted(&raft.Restored{Entries: []raft.Entry{{Index: 1, Kind: raft.EntryCommand, Data: b}}}, bufio.NewReader(bytes.NewReader(b)))
		if out := id.Write(b); out != nil {
			if err := raft.DecodeWrite(out, &raft.Write{}); err != nil {
				t.Fatal(err)
			}
		}
	})
}
