package zkwire

import "encoding/binary"

// A Reader decodes a record. After the first error it returns only zeroes, so that callers check Bad once.
type Reader struct {
	Rest []byte
	Bad  bool
}

func (r *Reader) take(n int) []byte {
	if n > len(r.Rest) {
		r.Rest, r.Bad = nil, true
		return nil
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Bool decodes a bool.
func (r *Reader) Bool() bool {
	b := r.take(1)
	return b != nil && b[0] != 0
}

// Int decodes an int.
func (r *Reader) Int() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

// Long decodes a long.
func (r *Reader) Long() int64 { return int64(r.Int())<<32 | int64(uint32(r.Int())) }

// count decodes the length of a list whose items have at least some bytes each. It is -1 for null.
func (r *Reader) count(itemMin int) int {
	n := int(r.Int())
	if n < -1 || n > len(r.Rest)/itemMin {
		r.Rest, r.Bad = nil, true
		return -1
	}
	return n
}

// Buffer decodes a buffer, which shares memory with the record. It is nil only if it is null.
func (r *Reader) Buffer() []byte {
	if n := r.count(1); n >= 0 && !r.Bad {
		return r.take(n)
	}
	return nil
}

// Text decodes a string.
func (r *Reader) Text() string { return string(r.Buffer()) }

// Texts decodes a list of strings.
func (r *Reader) Texts() (all []string) {
	for n := r.count(4); n > 0 && !r.Bad; n-- {
		all = append(all, r.Text())
	}
	return all
}

// Identities decodes a list of identities.
func (r *Reader) Identities() (all []Identity) {
	for n := r.count(8); n > 0 && !r.Bad; n-- {
		all = append(all, Identity{r.Text(), r.Text()})
	}
	return all
}

// ACLs decodes a list of ACLs.
func (r *Reader) ACLs() (all []ACL) {
	for n := r.count(12); n > 0 && !r.Bad; n-- {
		all = append(all, ACL{Perms(r.Int()), Identity{r.Text(), r.Text()}})
	}
	return all
}

// Stat decodes a Stat.
func (r *Reader) Stat() Stat {
	return Stat{r.Long(), r.Long(), r.Long(), r.Long(), r.Int(), r.Int(), r.Int(), r.Long(), r.Int(), r.Int(), r.Long()}
}
