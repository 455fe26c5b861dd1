package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// sameValues has one value under every id.
type sameValues []byte

func (sameValues) Put(ValueID, []byte) error     { return nil }
func (v sameValues) Get(ValueID) ([]byte, error) { return v, nil }
func (sameValues) Flush() error                  { return nil }

func BenchmarkRestoreCheckpoint(b *testing.B) {
	const keys = 100_000
	value := make(sameValues, 1024)
	s := NewOnDisk(value, 0)
	for _, k := range rand.Perm(keys) {
		s.Execute(&Command{Put: &Put{Key: fmt.Appendf(nil, "/registry/keys/%010d", k), Value: value}})
	}
	var checkpoint bytes.Buffer
	if err := s.WriteCheckpoint(&checkpoint); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if s, err := RestoreOnDisk(bytes.NewReader(checkpoint.Bytes()), value, 0); err != nil || s.Keys() != keys {
			b.Fatal(err)
		}
	}
}
