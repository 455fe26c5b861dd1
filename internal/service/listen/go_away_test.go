package listen

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"golang.org/x/net/http2"

	"veche/internal/dev/testenv"
)

// recorder is a socket that keeps what is written.
type recorder struct {
	net.Conn
	written bytes.Buffer
}

func (r *recorder) Write(p []byte) (int, error) { return r.written.Write(p) }

// someFrames returns what a server may write, and the offsets at which another frame may follow.
func someFrames(t *testing.T, dataBytes int) (all []byte, gaps []int) {
	var b bytes.Buffer
	f := http2.NewFramer(&b, nil)
	gap := func(errs ...error) {
		testenv.Check(t, errors.Join(errs...))
		gaps = append(gaps, b.Len())
	}
	block := []byte{0x88}
	gap(f.WriteSettings())
	gap(f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block, EndHeaders: true}))
	gap(f.WriteData(1, false, bytes.Repeat([]byte{headersFrame}, dataBytes)))
	gap(f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block, EndStream: true}),
		f.WriteContinuation(1, false, nil), f.WriteContinuation(1, true, block))
	gap(f.WritePing(true, [8]byte{}))
	gap(f.WriteData(3, true, nil))
	return b.Bytes(), gaps
}

// goAwayAt writes all in pieces, and calls GoAway before each piece that ends after an offset. It returns the offset
// of the only GOAWAY that a client reads, or -1.
func goAwayAt(t *testing.T, all []byte, after int, ends []int) int {
	t.Helper()
	socket, from := &recorder{}, 0
	c := &Conn{Conn: socket, owner: &Mux{}, counted: true}
	for _, end := range ends {
		if end > after {
			c.GoAway()
		}
		if n, err := c.Write(all[from:end]); n != end-from || err != nil {
			t.Fatalf("a write of %d bytes returns %d, %v", end-from, n, err)
		}
		from = end
	}
	got, at := slices.Clone(socket.written.Bytes()), -1
	for reader := http2.NewFramer(nil, &socket.written); ; {
		offset := len(got) - socket.written.Len()
		frame, err := reader.ReadFrame()
		if err == io.EOF {
			break
		}
		testenv.Check(t, err)
		if g, ok := frame.(*http2.GoAwayFrame); ok {
			if at >= 0 || g.ErrCode != http2.ErrCodeNo || g.LastStreamID != 1<<31-1 {
				t.Fatalf("%+v at %d, and one before at %d", g, offset, at)
			}
			at = offset
		}
	}
	if at >= 0 {
		got = slices.Delete(got, at, at+len(goAwayFrame))
	}
	if !bytes.Equal(got, all) {
		t.Fatal("the other frames have changed")
	}
	return at
}

// Goal: GOAWAY is sent once, after the first write that ends neither within a frame nor within a block of headers.
func TestGoAway_FollowsTheNextWholeFrame(t *testing.T) {
	all, gaps := someFrames(t, 20)
	for size := 1; size <= len(all); size++ {
		var ends []int
		for end := size; end < len(all); end += size {
			ends = append(ends, end)
		}
		ends = append(ends, len(all))
		for after := range len(all) + 1 {
			want := -1
			if k := slices.IndexFunc(ends, func(end int) bool { return end > after && slices.Contains(gaps, end) }); k >= 0 {
				want = ends[k]
			}
			if got := goAwayAt(t, all, after, ends); got != want {
				t.Fatalf("with writes of %d bytes and a call after %d, it is at %d, want %d", size, after, got, want)
			}
		}
	}
}

func TestGoAway_WaitsForALongFrame(t *testing.T) {
	all, gaps := someFrames(t, 0x010203)
	if got := goAwayAt(t, all, gaps[1], []int{gaps[1] + 0x0203 + frameHeadBytes, gaps[2], len(all)}); got != gaps[2] {
		t.Errorf("it is at %d, want %d", got, gaps[2])
	}
}
