package server

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// sendIncomplete sends a request whose message lacks its last byte until release is closed.
// The channel returns its gRPC code, or an error.
func sendIncomplete(r *rig, client *http.Client, method string, size uint32, release chan struct{}) <-chan string {
	head := binary.BigEndian.AppendUint32([]byte{0}, size)
	last := make(chan struct{})
	body, w := io.Pipe()
	req, err := http.NewRequestWithContext(r.context(), "POST", r.clientURL(method), body)
	if err != nil {
		r.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("TE", "trailers")
	go func() {
		defer close(last)
		_, _ = w.Write(append(head, make([]byte, size-1)...))
		<-release
		_ = w.Close()
	}()
	end := make(chan string, 1)
	go func() {
		res, err := client.Do(req)
		if err != nil {
			end <- err.Error()
			return
		}
		_, _ = io.Copy(io.Discard, res.Body)
		res.Body.Close()
		end <- res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status")
	}()
	return end
}

// Goal: requests that hold back their last byte use no more than the budget and are
// ended, and other clients are served meanwhile. Method: more such requests than fit,
// in plain HTTP/2 over some connections; then puts of both sizes, JSON and health
// checks.
func TestMemory_IncompleteRequests(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Memory = 128 << 20 })
	r.s.memory.Requests.Sweep = 200 * time.Millisecond // so that a stall is seen sooner
	release := make(chan struct{})
	var ends []<-chan string
	for range 4 {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(true)
		defer transport.CloseIdleConnections()
		client := &http.Client{Transport: transport}
		for k := range 50 {
			method, size := "/etcdserverpb.KV/Put", uint32(1<<20)
			if k%5 == 0 {
				method, size = "/etcdserverpb.Maintenance/Snapshot", 60<<10
			}
			ends = append(ends, sendIncomplete(r, client, method, size, release))
		}
	}
	large := strings.Repeat("large", 200_000)
	for _, value := range []string{"small", large, "small"} {
		// During the flood a large request may need several attempts.
		var err error
		for tries := 0; tries == 0 || value == large && tries < 100 && status.Code(err) == codes.ResourceExhausted; tries++ {
			_, err = r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("key"), Value: []byte(value)})
		}
		if err != nil {
			t.Errorf("a put of %d bytes: %v", len(value), err)
		}
		if res, text := r.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"YQ==","value":"c21hbGw="}`); res.StatusCode != 200 {
			t.Errorf("JSON: %d %s", res.StatusCode, text)
		}
		if _, err := grpc_health_v1.NewHealthClient(r.conn).Check(r.context(), &grpc_health_v1.HealthCheckRequest{}); err != nil {
			t.Error(err)
		}
		if held, most := r.s.memory.Requests.Bytes(), r.s.memory.Requests.Max; held > most {
			t.Errorf("%d bytes are held, of %d", held, most)
		}
	}
	// The connection may end instead: Go's client pings after each aborted request, and
	// gRPC closes connections that ping too often.
	seen := map[string]int{}
	for _, end := range ends {
		seen[<-end]++
	}
	close(release)
	if seen["8"] == 0 || seen["0"] != 0 || seen[""] != 0 {
		t.Errorf("they ended with %v, want ResourceExhausted (8) for some and success for none", seen)
	}
	r.s.Stop(r.context()) // waits for the handlers
	if held := r.s.memory.Requests.Bytes(); held != 0 {
		t.Errorf("%d bytes are held at the end", held)
	}
}

// Goal: answers that clients do not read use no more than the budget, and are ended
// together with their connection. Method: clients with small windows that do not read,
// and one that does.
func TestMemory_UnreadAnswers(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Memory = 64 << 20 })
	r.s.memory.Answers.Sweep = 4 * time.Millisecond // so that a stall is seen soon
	r.put("k", strings.Repeat("v", 200<<10))
	query, err := proto.Marshal(&pb.RangeRequest{Key: []byte("k")})
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		transport := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
		transport.Protocols.SetUnencryptedHTTP2(true)
		defer transport.CloseIdleConnections()
		for range 30 {
			req, err := http.NewRequestWithContext(r.context(), "POST", r.clientURL("/etcdserverpb.KV/Range"),
				bytes.NewReader(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(query))), query...)))
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Content-Type", "application/grpc")
			req.Header.Set("TE", "trailers")
			res, err := transport.RoundTrip(req)
			if err != nil {
				continue // the connection was closed; the next request opens a new one
			}
			defer res.Body.Close()
		}
		if res, err := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte("k")}); err != nil || len(res.Kvs) != 1 {
			t.Errorf("who reads gets %v, %v", res, err)
		}
		if held, most := r.s.memory.Answers.Bytes(), r.s.memory.Answers.Max; held > most {
			t.Errorf("%d bytes are held, of %d", held, most)
		}
	}
	if n := r.s.mux.Stats().GRPC; n <= 1+5 {
		t.Errorf("%d connections for six clients: none was closed", n)
	}
}

// Goal: large answers are sent in turn, as many at a time as fit, in gRPC and in JSON,
// and none that fits is refused. Method: more readers at a time than the budget allows;
// an answer that never fits; then check that the whole budget is free again.
func TestMemory_LargeAnswersInTurn(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Memory = 192 << 20 })
	value := strings.Repeat("v", 1<<20)
	for k := range 8 {
		r.put(fmt.Sprint("k", k), value)
	}
	all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	var readers sync.WaitGroup
	for range 20 {
		readers.Go(func() {
			res, err := r.kv.Range(r.context(), all, grpc.MaxCallRecvMsgSize(1<<30))
			if err != nil || len(res.Kvs) != 8 {
				t.Errorf("%d keys, %v", len(res.GetKvs()), err)
			}
		})
	}
	for range 3 {
		readers.Go(func() {
			res, text := r.ask("POST", r.clientURL("/v3/kv/range"), `{"key":"aw==","range_end":"bA=="}`)
			if res.StatusCode != 200 || len(text) < 8<<20 {
				t.Errorf("JSON: %d with %d bytes: %.200s", res.StatusCode, len(text), text)
			}
		})
	}
	readers.Wait()
	for k := range r.s.memory.Large.Max>>20 - 7 {
		r.put(fmt.Sprint("k", 8+k), value)
	}
	if res, text := r.ask("POST", r.clientURL("/v3/kv/range"), `{"key":"aw==","range_end":"bA=="}`); res.StatusCode == 200 || !strings.Contains(text, "in parts") {
		t.Errorf("an answer that can never fit: %d %.200s", res.StatusCode, text)
	}
	done := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("k-done")}}}
	readAll := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: all}}
	count := func() int64 {
		res, _ := r.kv.Range(r.context(), &pb.RangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, CountOnly: true})
		return res.GetCount()
	}
	before := count()
	_, txnErr := r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{readAll, done}})
	_, deleteErr := r.kv.DeleteRange(r.context(), &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, PrevKv: true})
	if !strings.Contains(fmt.Sprint(txnErr), "in parts") || !strings.Contains(fmt.Sprint(deleteErr), "in parts") || before == 0 || count() != before {
		t.Errorf("writes whose answers can never fit: %v; %v; %d of %d keys", txnErr, deleteErr, count(), before)
	}
	if _, err := r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{done}, Failure: []*pb.RequestOp{readAll}}); err != nil {
		t.Errorf("a write whose other branch can never fit: %v", err)
	}
	if _, ok := r.s.memory.Large.Wait(r.context(), r.s.memory.Large.Max); !ok {
		t.Error("not all room came back")
	}
}
