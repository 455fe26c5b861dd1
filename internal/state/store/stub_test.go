package store

import "testing"

// Goal: each stub keeps its data, and none passes for an empty value.
func TestStub_IsNoValue(t *testing.T) {
	for want, value := range map[form][]byte{
		formStored:  newStub(300, 7),
		formLent:    (&KeyValue{value: newStub(300, 7)}).lend(),
		formShelved: new(stubRoom).placed(formShelved, 300, 7, 1),
		formPaged:   new(stubRoom).paged(300, 7, 1, 2),
	} {
		func() {
			kv := &KeyValue{value: value}
			if kv.form() != want || !kv.OnDisk() || kv.ValueSize() != 300 || kv.valueHash() != 7 {
				t.Errorf("the form %d has become %d, with %d bytes", want, kv.form(), kv.ValueSize())
			}
			defer func() { _ = recover() }()
			t.Errorf("the form %d has the value %q", want, kv.Bytes())
		}()
	}
	if empty := (&KeyValue{value: make([]byte, 0, formName)}); empty.OnDisk() || len(empty.Bytes()) > 0 {
		t.Error("an empty value is a stub")
	}
}
