package store

import "testing"

// Goal: the digest depends on every part of the state. Method: restore a snapshot with
// one part of one version changed.
func TestDigest_TellsEveryPart(t *testing.T) {
	s := New()
	s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 1}))
	s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 2}))
	s.Apply(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("x")}))
	s.Apply(EncodePut(nil, &Put{Key: []byte("b"), Value: []byte("y"), Lease: 1}))
	s.Apply(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("z")}))
	for name, change := range map[string]func(kv *KeyValue){
		"key":     func(kv *KeyValue) { kv.Key = []byte("c") },
		"value":   func(kv *KeyValue) { kv.value = []byte("Y") },
		"create":  func(kv *KeyValue) { kv.CreateRevision-- },
		"mod":     func(kv *KeyValue) { kv.ModRevision++ },
		"version": func(kv *KeyValue) { kv.Version++ },
		"lease":   func(kv *KeyValue) { kv.Lease++ },
	} {
		c := s.Clone()
		kv := *c.newest([]byte("b"))
		change(&kv)
		c.present.delete([]byte("b"), forever)
		c.present.set(record{kv: &kv, until: forever})
		restored, err := restore(c.Snapshot())
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if restored.Digest() == s.Digest() {
			t.Errorf("another %s has the same digest", name)
		}
	}
	c := s.Clone()
	c.compacted++
	if c.Digest() == s.Digest() {
		t.Error("another compacted revision has the same digest")
	}
}

// Goal: all releases compute the same digest. Method: the digest of a small store, as
// the first release computed it.
func TestDigest_IsTheSameInEveryRelease(t *testing.T) {
	s := New()
	s.Apply(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("x")}))
	s.Apply(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("y")}))
	if got := s.Digest(); got != 0x727cb58408986803 {
		t.Errorf("%#x", got)
	}
}
