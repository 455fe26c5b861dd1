package listen

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/service/auth"
	"veche/internal/sys/secure"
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
			fits := func(end int) bool { return end > after && slices.Contains(gaps, end) }
			if k := slices.IndexFunc(ends, fits); k >= 0 {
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

// Goal: a client of gRPC gets its error and connects anew, also if it offers both protocols, so that it is relayed.
func TestGoAway_ClientConnectsAnew(t *testing.T) {
	for _, offers := range [][]string{{"h2"}, {"h2", "http/1.1"}} {
		synctest.Test(t, func(t *testing.T) {
			on, ca := memnet.Loopback(t), testpki.New(t, testpki.Cfssl)
			pair := ca.Issue("server", testpki.Server, "127.0.0.1")
			keys, err := secure.OpenFiles(secure.Files{Cert: pair.Cert, Key: pair.Key}, nil)
			testenv.Check(t, err)
			l, err := on.Listen("127.0.0.1:0")
			testenv.Check(t, err)
			m := NewMux(keys.ListenHTTP2(l), NewSlots(100, NewMemory(1<<30)), time.Minute)
			log := slog.New(slog.DiscardHandler)
			web := (&Guard{Gate: auth.NewGate(nil, "n1", log), Log: log}).NewHTTP(http.NotFoundHandler())
			m.ServeHTTP2(web)
			server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
				if method, _ := grpc.MethodFromServerStream(stream); method == "/s/Leave" {
					from, _ := peer.FromContext(stream.Context())
					ConnOf(from.Addr).GoAway()
				}
				return status.Error(codes.Unavailable, "refused")
			}))
			var tasks sync.WaitGroup
			defer tasks.Wait()
			defer m.Close()
			defer web.Close()
			defer server.Stop()
			tasks.Go(func() { _ = m.Serve() })
			tasks.Go(func() { _ = web.Serve(m.HTTP()) })
			tasks.Go(func() { _ = server.Serve(m.GRPC()) })

			config := ca.Config(testpki.Pair{})
			config.NextProtos = offers
			dial := func(ctx context.Context, addr string) (net.Conn, error) { return on.Dialer(0)(ctx, "tcp", addr) }
			client, err := grpc.NewClient("passthrough:///"+l.Addr().String(),
				grpc.WithTransportCredentials(credentials.NewTLS(config)), grpc.WithContextDialer(dial))
			testenv.Check(t, err)
			defer client.Close()
			for _, method := range []string{"/s/Stay", "/s/Leave", "/s/Stay", "/s/Stay"} {
				err := client.Invoke(t.Context(), method, &emptypb.Empty{}, &emptypb.Empty{})
				if status.Convert(err).Message() != "refused" {
					t.Errorf("%v: %s ends with %v", offers, method, err)
				}
				<-time.After(time.Second)
			}
			if s := m.Stats(); s.GRPC+s.HTTP != 2 || (s.HTTP != 0) != (len(offers) > 1) {
				t.Errorf("%v: %d connections, and %d that are relayed", offers, s.GRPC, s.HTTP)
			}
		})
	}
}
