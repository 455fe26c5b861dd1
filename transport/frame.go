package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync/atomic"

	"veche/raft"
)

// A frame is the length of its payload, the CRC-32C of its payload, and the payload: a
// batch of messages, each preceded by its length. All lengths are four bytes, little
// endian. An empty frame answers a question; see copies.go.
const (
	frameHeader   = 8
	messageHeader = 4
)

// errMisaddressed is returned if the sender or receiver of a message is not that of its
// connection.
var errMisaddressed = errors.New("the sender or receiver of a message is not that of the connection")

// sealFrame fills in the header of a frame whose payload is complete.
func sealFrame(b []byte) {
	binary.LittleEndian.PutUint32(b, uint32(len(b)-frameHeader))
	binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[frameHeader:], castagnoli))
}

// frameReader reads frames from a stream.
type frameReader struct {
	r      *bufio.Reader
	max    int            // the longest payload
	buf    []byte         // for payloads that do not fit into r's buffer; grows with what arrives
	stream tally          // below r
	large  *atomic.Uint64 // counts the bytes of large frames as they arrive; may be nil
}

// A tally counts what is read, while it has a counter.
type tally struct {
	io.Reader
	counter *atomic.Uint64
}

func (t *tally) Read(b []byte) (int, error) {
	n, err := t.Reader.Read(b)
	if t.counter != nil {
		t.counter.Add(uint64(n))
	}
	return n, err
}

func newFrameReader(r io.Reader, payloadMax int) *frameReader {
	f := &frameReader{stream: tally{Reader: r}, max: payloadMax}
	f.r = bufio.NewReaderSize(&f.stream, readBuffer)
	return f
}

// next returns the payload of the next frame, valid until the next call. The
// error is io.EOF between frames, ErrMalformed, or the stream's own.
func (f *frameReader) next() ([]byte, error) {
	if cap(f.buf) > retainMax {
		releaseLarge(f.buf)
		f.buf = nil // the next frame may be small, and late
	}
	head, err := f.r.Peek(frameHeader)
	if err != nil {
		if err == io.EOF && len(head) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	size := int64(binary.LittleEndian.Uint32(head))
	sum := binary.LittleEndian.Uint32(head[4:])
	if size > int64(f.max) {
		return nil, fmt.Errorf("%w: a frame of %d bytes, where %d are allowed", ErrMalformed, size, f.max)
	}
	f.r.Discard(frameHeader) // cannot fail: they were peeked
	if size >= largeFrame {
		f.stream.counter = f.large
	}
	payload, err := f.body(int(size))
	if f.stream.counter = nil; err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	if crc32.Checksum(payload, castagnoli) != sum {
		return nil, fmt.Errorf("%w: a frame's checksum is wrong", ErrMalformed)
	}
	return payload, nil
}

// body reads size bytes. A small payload is not copied from r's buffer.
func (f *frameReader) body(size int) ([]byte, error) {
	if size <= readBuffer {
		b, err := f.r.Peek(size)
		if err != nil {
			return nil, err
		}
		f.r.Discard(size) // b stays valid until the next read
		return b, nil
	}
	f.buf = withRoom(f.buf[:0], size)
	for len(f.buf) < size {
		have := len(f.buf)
		step := min(size-have, max(readChunk, have))
		if cap(f.buf) < have+step {
			f.buf = append(make([]byte, 0, have+step), f.buf...)
		}
		f.buf = f.buf[:have+step]
		if _, err := io.ReadFull(f.r, f.buf[have:]); err != nil {
			return nil, err
		}
	}
	return f.buf, nil
}

// decodeBatch decodes the messages of a payload and passes them to deliver in order, in
// slices that are valid until deliver returns. Their memory is *room, which grows as needed.
// Every message must name from as its sender and to as its receiver. The error is
// ErrMalformed or errMisaddressed; slices before the invalid message were delivered.
func decodeBatch(payload []byte, from, to raft.NodeID, room *[]raft.Message, deliver func([]raft.Message)) error {
	left, err := countBatch(payload)
	if err != nil {
		return err
	}
	for left > 0 {
		n := min(left, receiveMessagesMax)
		*room = slices.Grow((*room)[:0], n)
		ms := (*room)[:n]
		for i := range ms {
			size := binary.LittleEndian.Uint32(payload)
			m := payload[messageHeader : messageHeader+size]
			payload = payload[messageHeader+size:]
			if err := raft.DecodeMessage(m, &ms[i]); err != nil {
				return fmt.Errorf("%w: %w", ErrMalformed, err)
			}
			if ms[i].From != from || ms[i].To != to {
				return errMisaddressed
			}
		}
		left -= n
		deliver(ms)
		clear(ms) // do not keep their entries in memory
	}
	return nil
}

// countBatch returns the number of messages in a payload. It reads only their lengths.
func countBatch(payload []byte) (n int, err error) {
	for len(payload) > 0 {
		if len(payload) < messageHeader {
			return 0, fmt.Errorf("%w: a batch ends inside a length", ErrMalformed)
		}
		size := int64(binary.LittleEndian.Uint32(payload))
		if size == 0 || size > int64(len(payload)-messageHeader) {
			return 0, fmt.Errorf("%w: a message of %d bytes in a batch that has %d left", ErrMalformed, size, len(payload)-messageHeader)
		}
		if n++; n > batchMessagesMax {
			return 0, fmt.Errorf("%w: a batch of more than %d messages", ErrMalformed, batchMessagesMax)
		}
		payload = payload[messageHeader+size:]
	}
	return n, nil
}
