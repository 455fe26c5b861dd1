package store

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// A version whose value is not at hand has a stub in its place: a value without a length, whose data are in its
// capacity. A field of KeyValue would cost every version 16 bytes, even in a store without Values. Only this file
// knows the layouts.

// A form identifies the layout of KeyValue.value. For a stub, the form equals the capacity of the slice.
type form int

const (
	// formBytes is the value itself.
	formBytes form = 0
	// formName stands for any version of its key, and has no data. None leaves this package.
	formName form = 1
	// formStored has the length, in 4 bytes, and the XXH64 of a value that the Values have. The others begin alike.
	formStored form = 12
	// formLent adds the ModRevision of an earlier version, under which the Values have it.
	formLent = formStored + 8
	// formShelved adds a place on the shelf, and a spare byte. None leaves this package.
	formShelved = formLent + 1
	// formPaged adds the number of a Pager's page, and the offset there in 4 bytes.
	formPaged = formLent + 4
)

// nameMark is the memory behind formName.
var nameMark [formName]byte

// form returns the form of the value.
func (kv *KeyValue) form() form {
	if len(kv.value) > 0 {
		return formBytes
	}
	switch f := form(cap(kv.value)); {
	case f == formStored, f == formLent, f == formShelved, f == formPaged:
		return f
	case f == formName && &kv.value[:1][0] == &nameMark[0]:
		return f
	}
	return formBytes
}

// Value returns the value, or false if it has yet to be loaded.
func (kv *KeyValue) Value() (value []byte, loaded bool) {
	if kv.form() != formBytes {
		return nil, false
	}
	return kv.value, true
}

// Bytes is Value for a version that must be loaded. It panics otherwise, since a request had better fail than return
// an empty value.
func (kv *KeyValue) Bytes() []byte {
	value, loaded := kv.Value()
	must(loaded, "a value was not loaded")
	return value
}

// WithValue returns the version with another value, which is never taken for a stub.
func (kv KeyValue) WithValue(value []byte) KeyValue {
	kv.value = value[:len(value):len(value)]
	return kv
}

// Unpaged returns what a store has given as the memory of a value, and reads that if it is Paged. It returns nil if
// that fails.
func Unpaged(memory []byte, from Values) []byte {
	kv := KeyValue{value: memory}
	if kv.Paged() && kv.Load(from) != nil {
		return nil
	}
	return kv.value
}

// OnDisk reports whether the value has yet to be loaded; see Load.
func (kv *KeyValue) OnDisk() bool { return kv.form() >= formStored }

// Paged reports whether the value is OnDisk with a Pager, and not with the large values.
func (kv *KeyValue) Paged() bool { return kv.form() == formPaged }

// ValueSize returns the length of the value, even if it is on disk.
func (kv *KeyValue) ValueSize() int {
	if kv.OnDisk() {
		return int(binary.BigEndian.Uint32(kv.value[:4]))
	}
	return len(kv.value)
}

func (kv *KeyValue) valueHash() uint64 {
	if kv.OnDisk() {
		return binary.BigEndian.Uint64(kv.value[4:formStored])
	}
	return xxhash.Sum64(kv.value)
}

// stubPlace returns the revision of formLent, the place of formShelved, or the page of formPaged.
func (kv *KeyValue) stubPlace() uint64 { return binary.BigEndian.Uint64(kv.value[formStored:formLent]) }

// pageOffset returns the offset of formPaged.
func (kv *KeyValue) pageOffset() int {
	return int(binary.BigEndian.Uint32(kv.value[formLent:formPaged]))
}

// nameOf returns a KeyValue of formName.
func nameOf(key []byte) KeyValue { return KeyValue{Key: key, value: nameMark[:0]} }

// newStub returns a value of formStored.
func newStub(size int, hash uint64) []byte { return stubIn(make([]byte, formStored), size, hash) }

func stubIn(room []byte, size int, hash uint64) []byte {
	binary.BigEndian.PutUint32(room, uint32(size))
	binary.BigEndian.PutUint64(room[4:], hash)
	return room[:0:formStored]
}

// A stubRoom is memory for a stub of any form that has data.
type stubRoom [formPaged]byte

func (r *stubRoom) stored(size int, hash uint64) []byte { return stubIn(r[:], size, hash) }

func (r *stubRoom) placed(f form, size int, hash, place uint64) []byte {
	r.stored(size, hash)
	binary.BigEndian.PutUint64(r[formStored:], place)
	return r[:0:f]
}

func (r *stubRoom) paged(size int, hash, page uint64, offset int) []byte {
	binary.BigEndian.PutUint32(r[formLent:], uint32(offset))
	return r.placed(formPaged, size, hash, page)
}
