package transport

import "sync"

// largeBuffers has those that are too large for a connection to keep. Large frames mostly come in a row, and
// each would otherwise need new memory. The garbage collector frees what is no longer used.
var largeBuffers sync.Pool

// oversizeMax keeps modest frames from holding on to the largest buffer of a burst.
const oversizeMax = 8

// releaseLarge adds b to the pool. The caller must not use b afterwards.
func releaseLarge(b []byte) { largeBuffers.Put(&b) }

// withRoom returns b, or a copy of it in a released buffer if only that has room for so many more bytes.
func withRoom(b []byte, more int) []byte {
	if size := len(b) + more; size > max(cap(b), retainMax) {
		if large, ok := largeBuffers.Get().(*[]byte); ok && cap(*large) >= size && cap(*large) <= oversizeMax*size {
			return append((*large)[:0], b...)
		}
	}
	return b
}
