package zkfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
)

// A log is its head, its records, and any number of zeroes. A record is
//
//	Adler-32 of the transaction, as a long
//	the transaction, as a buffer
//	recordEnd
const (
	logMagic  = "ZKLG"
	recordEnd = 'B'
)

// A logEnd says what follows the last whole record of a log.
type logEnd struct {
	at    int64
	torn  bool // a part of a record
	cut   bool // the file ends within a record
	stray bool // bytes that no interrupted write explains
}

// readLog passes the transactions of a log to apply.
func readLog(r io.Reader, apply func(*txn) error) (logEnd, error) {
	in := newInput(r)
	if head, _ := in.from.Peek(len(logMagic)); len(bytes.Trim(head, "\x00")) == 0 { // ZooKeeper died before it had written anything
		return in.endOfLog(logEnd{})
	}
	in.head(logMagic)
	for {
		end := logEnd{at: in.at}
		sum, size := in.long(), in.int()
		if end.torn = sum != 0 || size != 0; size <= 0 || size > FieldMax {
			end.stray, end.cut = size != 0, in.err != nil && in.at > end.at
			return in.endOfLog(end)
		}
		record := in.take(int(size) + 1)
		if in.err != nil || record[size] != recordEnd {
			end.stray, end.cut = beginsWithRecord(record, sum), in.err != nil
			return in.endOfLog(end)
		}
		if sum != int64(adler32.Checksum(record[:size])) {
			return end, fmt.Errorf("it is damaged: the checksum of the record at byte %d is wrong", end.at)
		}
		t, ok := parseTxn(record[:size])
		if !ok {
			return end, fmt.Errorf("the record at byte %d, of the type %d, is none that ZooKeeper 3.4 to 3.9 writes", end.at, t.kind)
		}
		if err := apply(&t); err != nil {
			return end, err
		}
	}
}

// beginsWithRecord reports whether a shorter transaction has the checksum. Then the length is damaged, and hides later records.
func beginsWithRecord(b []byte, sum int64) bool {
	for h := adler32.New(); ; {
		n := bytes.IndexByte(b, recordEnd)
		if n < 0 {
			return false
		}
		if h.Write(b[:n]); int64(h.Sum32()) == sum {
			return true
		}
		h.Write(b[n : n+1])
		b = b[n+1:]
	}
}

// endOfLog reads the rest of a log, which should be zeroes.
func (in *input) endOfLog(end logEnd) (logEnd, error) {
	for in.err == nil && !end.stray {
		rest := in.take(piece)
		end.stray = bytes.Count(rest, []byte{0}) < len(rest)
	}
	if errors.Is(in.err, io.ErrUnexpectedEOF) {
		return end, nil
	}
	return end, in.err
}
