package store

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
)

// A replica applies an entry again after a restart. If the entry compares a value by order, and that value has been
// damaged on all replicas since, nothing could tell its result. So a replica notes where each such comparison has
// ended. A note states a fact about one state of the store, so it is right wherever it is found.

// NoteBytes is the length of a note, of which the first QuestionBytes say what it is about.
const NoteBytes, QuestionBytes = 24, 16

// notingValues are Values that keep notes across a restart.
type notingValues interface {
	// Note keeps a note for as long as a revision may be replayed.
	Note(at Revision, note []byte)
	// Recall returns a note that begins with a question, or nil.
	Recall(question []byte) []byte
}

// An orderNote gathers the note on one comparison by order, or recalls it.
type orderNote struct {
	notes    notingValues // nil if the comparison needs none
	large    bool         // it has met a large value
	failedAt []byte       // the key for which it is false, or nil
	recalled []byte
}

func (s *Store) newOrderNote(c *Compare) (n orderNote) {
	if s.applying && s.spill != nil && c.Target == CompareValue && !c.equality() {
		n.notes, _ = s.spill.Values.(notingValues)
	}
	return n
}

// decide reports whether a condition is true for a version. holds and err are what reading its value has given.
func (n *orderNote) decide(s *Store, c *Compare, kv *KeyValue, holds bool, err error) (bool, error) {
	if n.notes == nil {
		return holds, err
	}
	if errors.Is(err, ErrNoCopy) {
		if n.recalled == nil {
			n.recalled = n.notes.Recall(s.question(c))
		}
		if n.recalled != nil {
			holds, err = !bytes.Equal(n.recalled[QuestionBytes:], answer(kv.Key)), nil
		}
	}
	if n.large = n.large || kv.large() > 0; !holds {
		n.failedAt = kv.Key
	}
	return holds, err
}

// keep notes a comparison that has ended without an error.
func (n *orderNote) keep(s *Store, c *Compare) {
	if n.large && n.recalled == nil {
		n.notes.Note(s.revision, append(s.question(c), answer(n.failedAt)...))
	}
}

// question names a comparison in the present state.
func (s *Store) question(c *Compare) []byte {
	b := append(binary.AppendUvarint(appendInt(nil, int64(s.revision)), s.Digest()), byte(c.Result))
	b = appendBytes(appendBytes(b, c.Key), c.End)
	return appendSum(appendSum(nil, b), c.Value)
}

// answer names the key for which a comparison is false. No key is empty.
func answer(key []byte) []byte { return appendSum(nil, key) }

func appendSum(dst, b []byte) []byte { return binary.BigEndian.AppendUint64(dst, xxhash.Sum64(b)) }
