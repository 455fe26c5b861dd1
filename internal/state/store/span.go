package store

import "bytes"

// A span is a half-open range of keys: start <= k < end, or start <= k if open is set.
type span struct {
	start, end []byte
	one        bool // only the key start; end is nil
	open       bool // no end
}

// spanOf returns the span of a request, as etcd defines key and end.
func spanOf(key, end []byte) span {
	switch {
	case len(end) == 0:
		return span{start: key, one: true}
	case len(end) == 1 && end[0] == 0:
		return span{start: key, open: true}
	default:
		return span{start: key, end: end}
	}
}

// endsBefore reports whether the span ends before key, which must not be before start.
func (s *span) endsBefore(key []byte) bool {
	return !s.open && bytes.Compare(key, s.end) >= 0
}

func (s *span) contains(key []byte) bool {
	if s.one {
		return bytes.Equal(key, s.start)
	}
	return bytes.Compare(key, s.start) >= 0 && !s.endsBefore(key)
}

// cutAt removes the keys before key from the span, or those from key on if backward is set,
// and returns them.
func (s *span) cutAt(key []byte, backward bool) span {
	low, high := span{start: s.start, end: key}, span{start: key, end: s.end, open: s.open}
	if backward {
		*s = low
		return high
	}
	*s = high
	return low
}

// empty reports whether the span contains no key, for example because its end is before
// its start.
func (s *span) empty() bool {
	return !s.one && s.endsBefore(s.start)
}
