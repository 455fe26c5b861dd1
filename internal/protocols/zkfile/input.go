package zkfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/adler32"
	"io"
	"path"
	"slices"

	"github.com/golang/snappy"
)

const (
	// FieldMax limits a transaction, and a path, a value or an ACL in a snapshot. ZooKeeper's limit is 1 MiB unless it was raised.
	FieldMax = 256 << 20
	// blockMax limits a block of a snapshot that Snappy has compressed. ZooKeeper writes 32 KiB.
	blockMax = 4 << 20
	// piece is how much is read at once. Memory grows with what a file has, and not with the lengths that it claims.
	piece = 64 << 10
)

// An input decodes a file. After the first error it returns only zeroes, so that callers check err once.
type input struct {
	from *bufio.Reader
	sum  hash.Hash32 // of all that was taken
	at   int64
	buf  []byte
	err  error // io.ErrUnexpectedEOF if the file has ended
}

func newInput(r io.Reader) *input {
	return &input{from: bufio.NewReaderSize(r, piece), sum: adler32.New()}
}

// take returns the next n bytes, or after an error as many as there were. They are valid until the next call.
func (in *input) take(n int) []byte {
	in.buf = in.buf[:0]
	for in.err == nil && len(in.buf) < n {
		more := min(n-len(in.buf), piece)
		in.buf = slices.Grow(in.buf, more)
		more, in.err = io.ReadFull(in.from, in.buf[len(in.buf):][:more])
		if in.buf = in.buf[:len(in.buf)+more]; in.err == io.EOF {
			in.err = io.ErrUnexpectedEOF
		}
	}
	in.sum.Write(in.buf) // it never fails
	in.at += int64(len(in.buf))
	return in.buf
}

func (in *input) failf(format string, args ...any) {
	if in.err == nil {
		in.err = fmt.Errorf(format, args...)
	}
}

func (in *input) int() int32 {
	if b := in.take(4); in.err == nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (in *input) long() int64 { return int64(in.int())<<32 | int64(uint32(in.int())) }

// buffer decodes a buffer or a string, and reports whether it is null.
func (in *input) buffer() (text string, null bool) {
	n := in.int()
	if n < -1 || n > FieldMax {
		in.failf("it is damaged: the length at byte %d is %d", in.at-4, n)
	}
	return string(in.take(int(n))), n == -1
}

func (in *input) text() string {
	text, _ := in.buffer()
	return text
}

// head decodes the beginning of a file.
func (in *input) head(magic string) {
	if got := string(in.take(len(magic))); got != magic {
		in.failf("it begins with %q instead of %q", got, magic)
	}
	if version := in.int(); version != fileVersion {
		in.failf("it has the format %d, and only %d is known", version, fileVersion)
	}
	in.long() // an id of the database, which is the same in all
}

// decompress returns the contents of a snapshot. As in ZooKeeper, its name tells how it is compressed.
func decompress(name string, r io.Reader) (io.Reader, error) {
	switch path.Ext(name) {
	case ".gz":
		contents, err := gzip.NewReader(r)
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return contents, err
	case ".snappy":
		in := newInput(r)
		if !bytes.HasPrefix(in.take(len(snappyMagic)+8), []byte(snappyMagic)) { // two versions follow it
			in.failf("it does not begin as Snappy's files do")
		}
		return &snappyReader{in: in}, in.err
	}
	return r, nil
}

const snappyMagic = "\x82SNAPPY\x00"

// A snappyReader reads the stream of the library snappy-java: blocks, each after its length.
type snappyReader struct {
	in          *input
	block, rest []byte
}

func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		if _, err := s.in.from.Peek(1); err != nil {
			return 0, err
		}
		n := s.in.int()
		if n < 0 || n > blockMax {
			return 0, errSnappy
		}
		packed := s.in.take(int(n))
		if s.in.err != nil {
			return 0, s.in.err
		}
		size, err := snappy.DecodedLen(packed)
		if err == nil && size <= blockMax {
			s.block, err = snappy.Decode(s.block[:cap(s.block)], packed)
		}
		if err != nil || size > blockMax {
			return 0, errSnappy
		}
		s.rest = s.block
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

var errSnappy = errors.New("it is damaged: Snappy cannot decompress a block")
