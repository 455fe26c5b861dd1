package whole

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"
)

const sawFailure = "a failed request"

// A history has the reads and writes of registers, which are keys or nodes. Each write has a number of its own, which its value holds.
type history struct {
	*run
	clock atomic.Int64 // it orders calls and returns, also within one instant of virtual time

	mu  sync.Mutex // guards: ops
	ops []porcupine.Operation
}

// An access is the input of an operation.
type access struct {
	register string
	write    bool
	number   int64 // 0 for an empty register
	at       string
	expects  *int64 // what a write has found in the register, if it has compared that
}

// unknown is when a failed write returns, since it may take effect at any later time.
const unknown = math.MaxInt64

var registerModel = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, failed any) (bool, any) {
		a := input.(access)
		if a.expects != nil && *a.expects != state {
			return failed.(bool), state
		}
		return a.write || state == a.number, a.number
	},
}

// valueOf returns the value of a write. Two of three are large enough for the disk, and for a link that loses large messages.
func valueOf(number int64) []byte {
	return bytes.Repeat(binary.BigEndian.AppendUint64(nil, uint64(number)), []int{1, 2048, 512}[number%3])
}

// numberOf is the inverse of valueOf, and fails the test for any other value.
func (h *history) numberOf(value []byte) (number int64) {
	if len(value) >= 8 {
		number = int64(binary.BigEndian.Uint64(value))
	}
	if number <= 0 || !bytes.Equal(value, valueOf(number)) {
		h.violated("no client has written the value %.16x of %d bytes", value, len(value))
	}
	return number
}

// write records a call of send with a new value.
func (h *history) write(n node, register string, send func([]byte) error) error {
	call := h.clock.Add(1)
	err := send(valueOf(call))
	h.add(access{register, true, call, n.Name, nil}, call, err)
	return err
}

// read records a call of fetch, which returns the number that it has read.
func (h *history) read(n node, register string, fetch func() (int64, error)) error {
	call := h.clock.Add(1)
	number, err := fetch()
	h.add(access{register, false, number, n.Name, nil}, call, err)
	return err
}

func (h *history) add(a access, call int64, err error) {
	op := porcupine.Operation{Input: a, Output: err != nil, Call: call, Return: h.clock.Add(1), Metadata: h.now()}
	if err != nil {
		h.saw(sawFailure)
		op.Return = unknown
		if strings.Contains(err.Error(), "hit a bug") {
			h.violated("a request at %s has panicked: %v", a.at, err)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil || a.write {
		h.ops = append(h.ops, op)
	}
}

// check fails the test unless each register is linearizable. It leaves out the failed writes that no read has seen.
// They could all take effect last, and would only slow the search down.
func (h *history) check() {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen, registers := map[int64]bool{0: true}, map[string][]porcupine.Operation{}
	for _, op := range h.ops {
		if op.Return != unknown {
			seen[op.Input.(access).number] = true
		}
	}
	for _, op := range h.ops {
		if a := op.Input.(access); seen[a.number] {
			registers[a.register] = append(registers[a.register], op)
		}
	}
	for name, ops := range registers {
		if !porcupine.CheckOperations(registerModel, ops) {
			var text []byte
			for _, op := range ops {
				text = fmt.Appendf(text, "\n%v: %+v from %d to %d", op.Metadata, op.Input, op.Call, op.Return)
			}
			h.Errorf("%s is not linearizable:%s", name, text)
		}
	}
}
