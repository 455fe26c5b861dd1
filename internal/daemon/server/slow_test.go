package server

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
)

// The data of a lineRig: keys k00 to k15, in revisions 2 to 17.
const (
	lineKeys  = 16
	lineValue = 64 << 10
	lineBytes = lineKeys * lineValue
	lineJSON  = `"key":"aw==","range_end":"bA=="`
)

// A lineRig is a server in virtual time whose memory has room for one list of its keys at a time.
type lineRig struct {
	t    *testing.T
	s    *Server
	port *bufconn.Listener
}

// backupNode is a node whose backups are as large as the data of a lineRig.
type backupNode struct{ *fakeNode }

func (n backupNode) Backup(ctx context.Context) (*host.Capture, error) {
	c, err := n.fakeNode.Backup(ctx)
	if err == nil {
		c.Write = func(w io.Writer) error { _, err := w.Write(make([]byte, lineBytes)); return err }
	}
	return c, err
}

func newLineRig(t *testing.T) *lineRig {
	r := &lineRig{t: t, port: bufconn.Listen(8 << 10)}
	var err error
	if r.s, err = New(Config{Node: backupNode{newFakeNode()}, Self: testMember, Client: virtualPort{r.port}, Memory: 20 << 20}); err != nil {
		t.Fatal(err)
	}
	go func() { _ = r.s.Serve() }()
	t.Cleanup(func() { r.s.Stop(context.Background()) })
	kv := pb.NewKVClient(r.client(0, 0).conn)
	for k := range lineKeys {
		if _, err := kv.Put(t.Context(), &pb.PutRequest{Key: fmt.Appendf(nil, "k%02d", k), Value: make([]byte, lineValue)}); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// A line is a connection that carries rate bytes a second in each direction, or any number if rate
// is 0. It stalls after stallAt bytes in one direction, unless that is 0.
type line struct {
	net.Conn
	rate, stallAt int64
	in, out       atomic.Int64
	closed        <-chan struct{}
}

// carry waits until n more bytes have passed in a direction. It returns false if the test ends first.
func (l *line) carry(sum *atomic.Int64, n int) bool {
	var passed <-chan time.Time
	switch all := sum.Add(int64(n)); {
	case l.stallAt > 0 && all > l.stallAt:
	case l.rate == 0 || n == 0:
		return true
	default:
		passed = time.After(time.Duration(n) * time.Second / time.Duration(l.rate))
	}
	select {
	case <-passed:
		return true
	case <-l.closed:
		return false
	}
}

func (l *line) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p[:min(len(p), 4<<10)])
	if !l.carry(&l.in, n) {
		return 0, net.ErrClosed
	}
	return n, err
}

func (l *line) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		n := min(len(p)-written, 4<<10)
		if !l.carry(&l.out, n) {
			return written, net.ErrClosed
		}
		n, err = l.Conn.Write(p[written : written+n])
		written += n
	}
	return written, err
}

// A lineClient has connections of its own over lines.
type lineClient struct {
	ctx  context.Context
	conn *grpc.ClientConn
	http *http.Client
}

func (r *lineRig) client(rate, stallAt int64) lineClient {
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		c, err := r.port.DialContext(ctx)
		return &line{Conn: c, rate: rate, stallAt: stallAt, closed: r.t.Context().Done()}, err
	}
	conn, err := grpc.NewClient("passthrough:///line", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
	if err != nil {
		r.t.Fatal(err)
	}
	web := &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) }}
	r.t.Cleanup(func() { _ = conn.Close(); web.CloseIdleConnections() })
	return lineClient{r.t.Context(), conn, &http.Client{Transport: web}}
}

// post sends a request in JSON, and reads at least so many bytes of the answer.
func (c lineClient) post(path string, body io.Reader, least int64) error {
	req, err := http.NewRequestWithContext(c.ctx, "POST", "http://localhost/v3/"+path, body)
	if err != nil {
		return err
	}
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(res.Body)
		return fmt.Errorf("%s: %s", res.Status, text)
	}
	_, err = io.CopyN(io.Discard, res.Body, least)
	return err
}

// socket sends a request over WebSocket, and expects an answer with a text.
func (c lineClient) socket(path, request, want string) error {
	ws, _, err := websocket.Dial(c.ctx, "ws://localhost/v3/"+path, &websocket.DialOptions{HTTPClient: c.http})
	if err != nil {
		return err
	}
	defer func() { _ = ws.CloseNow() }()
	ws.SetReadLimit(-1)
	if err := ws.Write(c.ctx, websocket.MessageText, []byte(request)); err != nil {
		return err
	}
	_, text, err := ws.Read(c.ctx)
	if err == nil && !bytes.Contains(text, []byte(want)) {
		err = fmt.Errorf("the answer is %.200s", text)
	}
	return err
}

// drain receives messages until their sizes add up to want.
func drain[M any](recv func() (M, error), want int, size func(M) int) error {
	for want > 0 {
		m, err := recv()
		if err != nil {
			return err
		}
		want -= size(m)
	}
	return nil
}

var (
	lineRange = &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	linePut   = &pb.PutRequest{Key: []byte("up"), Value: make([]byte, lineBytes/3)}
	lineBody  = `{"key":"dXA=","value":"` + base64.StdEncoding.EncodeToString(linePut.Value) + `"}`
)

// transfers are all the ways to move much data. Those with a limit hold so much of it that a few
// use it up.
var transfers = []struct {
	name  string
	limit listen.Limit
	do    func(lineClient) error
}{
	{"list", listen.LimitStalledAnswer, func(c lineClient) error {
		_, err := pb.NewKVClient(c.conn).Range(c.ctx, lineRange)
		return err
	}},
	{"list in JSON", listen.LimitStalledAnswer, func(c lineClient) error {
		return c.post("kv/range", strings.NewReader("{"+lineJSON+"}"), lineBytes/3*4)
	}},
	{"list over WebSocket", listen.LimitStalledAnswer, func(c lineClient) error { return c.socket("kv/range", "{"+lineJSON+"}", `"16"`) }},
	{"RangeStream", listen.LimitStalledAnswer, func(c lineClient) error {
		stream, err := pb.NewKVClient(c.conn).RangeStream(c.ctx, lineRange)
		if err != nil {
			return err
		}
		return drain(stream.Recv, lineKeys, func(m *pb.RangeStreamResponse) int { return len(m.RangeResponse.Kvs) })
	}},
	{"watch", listen.LimitStalledAnswer, func(c lineClient) error {
		stream, err := pb.NewWatchClient(c.conn).Watch(c.ctx)
		if err != nil {
			return err
		}
		_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{ // Recv has the error
			CreateRequest: &pb.WatchCreateRequest{Key: lineRange.Key, RangeEnd: lineRange.RangeEnd, StartRevision: 1}}})
		return drain(stream.Recv, lineKeys, func(m *pb.WatchResponse) int { return len(m.Events) })
	}},
	{"watch in JSON", listen.LimitStalledAnswer, func(c lineClient) error {
		return c.post("watch", strings.NewReader(`{"create_request":{`+lineJSON+`,"start_revision":1}}`), lineBytes/3*4)
	}},
	{"backup", "", func(c lineClient) error {
		stream, err := pb.NewMaintenanceClient(c.conn).Snapshot(c.ctx, &pb.SnapshotRequest{})
		if err != nil {
			return err
		}
		return drain(stream.Recv, lineBytes, func(m *pb.SnapshotResponse) int { return len(m.Blob) })
	}},
	{"backup in JSON", "", func(c lineClient) error {
		return c.post("maintenance/snapshot", strings.NewReader("{}"), lineBytes/3*4)
	}},
	{"many small reads", "", func(c lineClient) error {
		kv := pb.NewKVClient(c.conn)
		if _, err := kv.Put(c.ctx, &pb.PutRequest{Key: []byte("small"), Value: make([]byte, 16<<10)}); err != nil {
			return err
		}
		ends := make(chan error, 50)
		for range cap(ends) {
			go func() { _, err := kv.Range(c.ctx, &pb.RangeRequest{Key: []byte("small")}); ends <- err }()
		}
		return drain(func() (int, error) { return 1, <-ends }, cap(ends), func(n int) int { return n })
	}},
	{"put", listen.LimitRequestMemory, func(c lineClient) error {
		_, err := pb.NewKVClient(c.conn).Put(c.ctx, linePut)
		return err
	}},
	{"put in JSON", listen.LimitRequestMemory, func(c lineClient) error { return c.post("kv/put", strings.NewReader(lineBody), 1) }},
	{"put in chunks of JSON", listen.LimitRequestMemory, func(c lineClient) error {
		return c.post("kv/put", io.MultiReader(strings.NewReader(lineBody)), 1)
	}},
	{"put over WebSocket", listen.LimitRequestMemory, func(c lineClient) error { return c.socket("kv/put", lineBody, "revision") }},
}

// inParts are the transfers that need memory more than once.
var inParts = []string{"RangeStream", "watch", "watch in JSON", "put in chunks of JSON", "put over WebSocket"}

// Goal: slow and steady clients are never cut off, also while others wait for their memory.
// Method: in virtual time, each kind of transfer by two clients at once at 64 kbit/s.
func TestSlow_SteadyClientsAreServed(t *testing.T) {
	testenv.Long(t)
	for _, test := range transfers {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, began := newLineRig(t), time.Now()
				var clients sync.WaitGroup
				for range 2 {
					c := r.client(8<<10, 0)
					clients.Go(func() {
						if err := test.do(c); err != nil {
							t.Errorf("after %v: %v", time.Since(began), err)
						}
					})
				}
				clients.Wait()
				if took := time.Since(began); took < 4*listen.BodyMax {
					t.Errorf("the lines were not slow: %v", took)
				}
				for limit := range listen.Limits {
					if n := r.s.memory.Refusals.Count(limit); n != 0 {
						t.Errorf("%s was reached %d times", limit, n)
					}
				}
			})
		})
	}
}

// Goal: stalled clients keep another one waiting no longer than it takes to see a stall, however
// many are ahead of it; or once for each, if it comes back for more. Method: in virtual time, for
// each kind of transfer, some clients whose lines stop in its middle, and then a quick one.
func TestSlow_StalledClientsBlockNoOthers(t *testing.T) {
	for _, test := range transfers {
		if test.limit == "" {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const stalled = 6
				r, turns := newLineRig(t), time.Duration(1)
				if slices.Contains(inParts, test.name) {
					turns = stalled
				}
				for range stalled {
					go func() { _ = test.do(r.client(0, 24<<10)) }()
					synctest.Wait()
				}
				began := time.Now()
				if err := test.do(r.client(0, 0)); err != nil || time.Since(began) > turns*(listen.StallMax+time.Second) {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
				if synctest.Wait(); r.s.memory.Refusals.Count(test.limit) == 0 {
					t.Errorf("no client was ended for %s", test.limit)
				}
			})
		})
	}
}

// Goal: backups that have stalled give way to a new one. Method: in virtual time, as many as may be
// sent, and another one at once and after a while.
func TestSlow_StalledBackupsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLineRig(t)
		backup := func(c lineClient) error { return c.post("maintenance/snapshot", strings.NewReader("{}"), lineBytes) }
		for range listen.BackupsMax {
			go func() { _ = backup(r.client(0, 24<<10)) }()
		}
		synctest.Wait()
		if err := backup(r.client(0, 0)); err == nil || !strings.Contains(err.Error(), "limit backups") {
			t.Errorf("at once: %v", err)
		}
		<-time.After(2 * listen.StallMax)
		if err := backup(r.client(0, 0)); err != nil {
			t.Errorf("after a while: %v", err)
		}
	})
}

// Goal: a request that stops arriving is ended, and its client learns why. Method: in virtual time,
// a body in JSON that lacks its end.
func TestSlow_StalledRequestEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLineRig(t)
		c, err := r.port.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprint(c, "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{")
		if answer, _ := io.ReadAll(c); !bytes.Contains(answer, []byte("limit stalled_request")) || r.s.memory.Requests.Bytes() != 0 {
			t.Errorf("the answer is %q, and %d bytes are held", answer, r.s.memory.Requests.Bytes())
		}
	})
}
