package leases

import (
	"encoding/binary"

	"veche/internal/state/store"
)

// A note is a list of items, so that the notes of several reads can be joined. So is an answer:
//
//	note    verb 1, id 8
//	answer  id 8, age 8; only for the questions about leases that the leader has heard of
const (
	renews, renewsSession, asks = 'r', 's', '?'
	noteItem, answerItem        = 9, 16
)

// Renewal returns the note that renews some leases.
func Renewal(ids []store.Lease) string { return renewal(renews, ids) }

// SessionRenewal returns the note that renews some sessions of ZooKeeper. It has a verb of its own, since all
// clients of ZooKeeper can see the ids, and must not keep another's session alive through etcd's port.
func SessionRenewal(ids []store.Lease) string { return renewal(renewsSession, ids) }

func renewal(verb byte, ids []store.Lease) string {
	note := make([]byte, 0, noteItem*len(ids))
	for _, id := range ids {
		note = binary.LittleEndian.AppendUint64(append(note, verb), uint64(id))
	}
	return string(note)
}

// Divide returns the leases that a read answers, with their times to live in seconds: the kept ones, and with 0 those
// that do not exist. The others must be renewed through the log. Both keep their order.
//
// A renewal has succeeded if s is the state at a read with its note. Any other state only predicts that.
func Divide(s *store.Store, ids []store.Lease) (read []store.Lease, ttls []int64, inLog []store.Lease) {
	read, ttls = make([]store.Lease, 0, len(ids)), make([]int64, 0, len(ids))
	for _, id := range ids {
		status, found := s.LeaseStatus(id)
		if status.Session {
			status, found = store.LeaseStatus{}, false
		}
		if found && !status.Kept {
			inLog = append(inLog, id)
		} else {
			read, ttls = append(read, id), append(ttls, status.TTL)
		}
	}
	return read, ttls, inLog
}

// Renewed reports whether a lease exists, and Divide leaves it to a read.
func Renewed(s *store.Store, id store.Lease) bool {
	_, ttls, _ := Divide(s, []store.Lease{id})
	return len(ttls) > 0 && ttls[0] > 0
}

// Question returns the note that asks for how long a lease has been silent. It renews nothing. It is
// padded to the length of its answer, so that the limit for notes holds for answers too.
func Question(id store.Lease) string {
	return string(append(binary.LittleEndian.AppendUint64([]byte{asks}, uint64(id)), make([]byte, noteItem)...))
}

// Age returns for how long a lease has been silent by an answer, or 0 if that does not tell.
func Age(answer string, id store.Lease) store.Time {
	for ; len(answer) >= answerItem; answer = answer[answerItem:] {
		if store.Lease(number(answer)) == id {
			return store.Time(number(answer[8:]))
		}
	}
	return 0
}

func number(item string) uint64 { return binary.LittleEndian.Uint64([]byte(item[:8])) }

// Hear records a note, and returns its answer. It ignores the leases that it has not seen become
// kept, since Applied records those later, or they are about to be closed.
func (w *Expirer) Hear(note string, now store.Time) string {
	var answer []byte
	for at := w.watch.read(now); len(note) >= noteItem; note = note[noteItem:] {
		id := store.Lease(number(note[1:]))
		switch r := w.records[id]; {
		case r != nil && note[0] == r.verb:
			r.heard = at
		case r != nil && note[0] == asks:
			answer = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(answer, uint64(id)), uint64(w.age(id, at)))
		}
	}
	return string(answer)
}
