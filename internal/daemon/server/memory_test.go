package server

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"veche/internal/dev/testenv"
)

// Goal: answers that clients do not read use no more than the budget, and are ended
// together with their connection. Method: clients with small windows that do not read,
// and one that does.
func TestMemory_UnreadAnswers(t *testing.T) {
	withRig(t, func(c *Config) { c.Memory = 64 << 20 }, func(t *testing.T, r *rig) {
		r.s.memory.Answers.Sweep = 4 * time.Millisecond // so that a stall is seen soon
		r.put("k", strings.Repeat("v", 200<<10))
		query, err := proto.Marshal(&pb.RangeRequest{Key: []byte("k")})
		testenv.Check(t, err)
		for range 5 {
			transport := &http.Transport{DialContext: r.node.dial, Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
			transport.Protocols.SetUnencryptedHTTP2(true)
			defer transport.CloseIdleConnections()
			for range 30 {
				req, err := http.NewRequestWithContext(r.context(), "POST", r.clientURL("/etcdserverpb.KV/Range"),
					bytes.NewReader(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(query))), query...)))
				testenv.Check(t, err)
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
	})
}
