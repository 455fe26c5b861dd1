package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// MaxByteSize leaves room for sums of sizes in an int64.
const MaxByteSize = 1 << 50

// TimeRange is two times, the smaller first: 150ms-300ms.
type TimeRange struct{ Min, Max time.Duration }

// String spells the range as Set reads it.
func (r *TimeRange) String() string { return fmt.Sprintf("%v-%v", r.Min, r.Max) }

// Type names the kind of value in --help.
func (r *TimeRange) Type() string { return "range" }

// Set reads a range; the first time may leave out the unit of the second.
// Errors give the present range, if any, as their example.
func (r *TimeRange) Set(s string) error {
	like := cmp.Or(*r, TimeRange{Min: 150 * time.Millisecond, Max: 300 * time.Millisecond})
	lo, hi, ok := strings.Cut(s, "-")
	if !ok {
		return fmt.Errorf("it must be two times with a dash between, like %v", &like)
	}
	if digits := strings.Trim(lo, "0123456789. "); digits == "" {
		lo = strings.TrimSpace(lo) + strings.TrimLeft(hi, "0123456789. ")
	}
	var err error
	var got TimeRange
	if got.Min, err = time.ParseDuration(strings.TrimSpace(lo)); err != nil {
		return fmt.Errorf("%q is not a time; write it like %v", lo, like.Min)
	}
	if got.Max, err = time.ParseDuration(strings.TrimSpace(hi)); err != nil {
		return fmt.Errorf("%q is not a time; write it like %v", hi, like.Max)
	}
	if got.Min <= 0 || got.Max < got.Min {
		return fmt.Errorf("it must be two positive times, the smaller first")
	}
	*r = got
	return nil
}

// ByteSize is a number of bytes: 16MiB, 4096.
type ByteSize int64

// String spells the size in the largest unit that divides it.
func (b *ByteSize) String() string {
	for _, u := range byteUnits {
		if *b != 0 && int64(*b)%u.factor == 0 {
			return strconv.FormatInt(int64(*b)/u.factor, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(*b), 10)
}

// Type names the kind of value in --help.
func (b *ByteSize) Type() string { return "bytes" }

// Set reads a size.
func (b *ByteSize) Set(s string) error {
	factor := int64(1)
	digits := s
	for _, u := range byteUnits {
		if rest, ok := strings.CutSuffix(s, u.name); ok {
			factor, digits = u.factor, rest
			break
		}
	}
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || n <= 0 || n > MaxByteSize/factor {
		return fmt.Errorf("it must be a positive number of bytes, like 4096 or 64MiB")
	}
	*b = ByteSize(n * factor)
	return nil
}

var byteUnits = []struct {
	name   string
	factor int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
