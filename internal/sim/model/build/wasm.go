package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
)

// errCut is a file that ends too early, or a number that is too long.
var errCut = errors.New("the WebAssembly file is damaged")

// The sections of a WebAssembly module that exportGlobals reads and changes.
const (
	sectionGlobal = 6
	sectionExport = 7
)

// exportGlobals adds the module's variables that live beside its memory to what it
// exports, as g0, g1 …: one of them is Go's stack pointer. They and the memory
// are all that a copy of a running model must have.
func exportGlobals(wasm []byte) ([]byte, error) {
	const head = "\x00asm\x01\x00\x00\x00"
	if !bytes.HasPrefix(wasm, []byte(head)) {
		return nil, errors.New("this is no WebAssembly file")
	}
	out := []byte(head)
	var exports []byte
	count := 0
	r := reader{b: wasm[len(head):]}
	for len(r.b) > 0 && !r.bad {
		kind, body := r.byte(), r.take(r.number())
		switch kind {
		case sectionGlobal:
			var err error
			if exports, count, err = globalExports(body); err != nil {
				return nil, err
			}
		case sectionExport: // it comes after the globals
			e := reader{b: body}
			n := e.number()
			body = append(append(binary.AppendUvarint(nil, uint64(n+count)), e.b...), exports...)
			r.bad = r.bad || e.bad
		}
		out = binary.AppendUvarint(append(out, kind), uint64(len(body)))
		out = append(out, body...)
	}
	switch {
	case r.bad:
		return nil, errCut
	case count == 0:
		return nil, errors.New("the model has no globals, but Go has a stack pointer")
	}
	return out, nil
}

// globalExports returns the entries that export a section's variables, and how
// many they are.
func globalExports(body []byte) (exports []byte, count int, err error) {
	r := reader{b: body}
	for i := range r.number() {
		r.byte() // its type
		mutable := r.byte() == 1
		if op := r.byte(); !r.bad && op != 0x41 && op != 0x42 { // a constant of 32 or 64 bits
			return nil, 0, errors.New("a global begins with what Go never wrote before")
		}
		for r.byte()&0x80 != 0 { // its value
		}
		if r.byte() != 0x0b || r.bad {
			return nil, 0, errCut
		}
		if mutable {
			name := "g" + strconv.Itoa(i)
			exports = append(binary.AppendUvarint(exports, uint64(len(name))), name...)
			exports = binary.AppendUvarint(append(exports, 3), uint64(i))
			count++
		}
	}
	return exports, count, nil
}

// reader reads from the front of b; after the first mistake it is bad for good.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) take(n int) []byte {
	if n > len(r.b) {
		r.bad = true
		return nil
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// number reads an unsigned number (LEB128), as lengths and counts are written.
func (r *reader) number() int {
	v, n := binary.Uvarint(r.b)
	if n <= 0 || v > 1<<32-1 {
		r.bad = true
		return 0
	}
	r.b = r.b[n:]
	return int(v)
}
