package values

import (
	"bytes"
	"testing"

	"veche/internal/state/store"
)

// Goal: a note is recalled unless it is damaged, or older than the oldest snapshot. Method: one note of each kind.
func TestNotes_LastAsLongAsTheirEntries(t *testing.T) {
	m := newMember(t)
	m.put("a")
	note := func(b byte) []byte { return bytes.Repeat([]byte{b}, store.NoteBytes) }
	for k := range byte(3) {
		m.Note(store.Revision(k+1), note(k))
	}
	m.engine.notes[3*recordBytes-5] ^= 1
	recalls := func(k byte) bool { return m.Recall(note(k)[:store.QuestionBytes]) != nil }
	if !recalls(0) || !recalls(1) || recalls(2) {
		t.Errorf("it recalls %v, %v and %v", recalls(0), recalls(1), recalls(2))
	}
	if m.pruneNotes(2); recalls(0) || !recalls(1) || len(m.engine.notes) != recordBytes {
		t.Errorf("%d bytes are left", len(m.engine.notes))
	}
}
