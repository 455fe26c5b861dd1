//go:build system

package server

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"runtime"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
)

// streamFrames returns frames of HTTP/2 that open a stream and send one message.
func streamFrames(t *testing.T, id uint32, method string, m proto.Message) []byte {
	message, err := proto.Marshal(m)
	testenv.Check(t, err)
	out := resetFrames(method, id, 1)
	out = append(out[:len(out)-13], 0, 0, byte(5+len(message)), 0, 0) // DATA in place of RST_STREAM
	out = append(binary.BigEndian.AppendUint32(out, id), 0, 0, 0, 0, byte(len(message)))
	return append(out, message...)
}

// Goal: idle clients take no more memory than they are charged. Method: clients that keep only their
// sockets, so that the growth of the process is the server's. The sizes of stacks depend on the build,
// so only make bench fails.
func TestLimits_IdleClientsAreChargedEnough(t *testing.T) {
	t.Run("plain", func(t *testing.T) {
		r := newRigOn(t, kernel{}, nil)
		measureIdleClients(t, r, r.dial)
	})
	t.Run("TLS", func(t *testing.T) {
		r, ring := newSecureRigOn(t, kernel{}, nil)
		dir, config := ring.dir(secure.Writer, "job"), ring.strangerTLS()
		cert, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
		testenv.Check(t, err)
		config.Certificates, config.ServerName = []tls.Certificate{cert}, "127.0.0.1"
		measureIdleClients(t, r, func() net.Conn { return tls.Client(r.dial(), config) })
	})
}

func measureIdleClients(t *testing.T, r *rig, dial func() net.Conn) {
	clients := testenv.Pick[int64](20, 400)
	watch := streamFrames(t, 1, pb.Watch_Watch_FullMethodName, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}})
	renew := streamFrames(t, 3, pb.Lease_LeaseKeepAlive_FullMethodName, &pb.LeaseKeepAliveRequest{ID: 1})
	hello, body := preface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00", `{"create_request":{"key":"YQ=="}}`
	r.grant(1)
	for _, test := range []struct {
		name, send string
		streams    int64
	}{
		{"a connection", hello, 0},
		{"a lease", hello + string(renew), 1},
		{"a watch", hello + string(watch), 1},
		{"a watch and a lease", hello + string(watch) + string(renew), 2},
		{"a watch in JSON", fmt.Sprintf("POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(body), body), 1},
	} {
		inUse := func() (heap, stacks, charged int64) {
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // empties the pools
			runtime.ReadMemStats(&m)
			return int64(m.HeapAlloc), int64(m.StackInuse), r.s.memory.Open.Bytes()
		}
		heap, stacks, charged := inUse()
		streams := r.s.load.Streams.Load() + clients*test.streams
		for range clients {
			c := dial()
			if _, err := io.WriteString(c, test.send); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
		}
		r.await(test.name, func() bool { return r.s.load.Streams.Load() == streams })
		heap2, stacks2, charged2 := inUse()
		heap, stacks, charged = (heap2-heap)/clients, (stacks2-stacks)/clients, (charged2-charged)/clients
		t.Logf("%s takes %d bytes of heap and %d of stacks, and is charged %d", test.name, heap, stacks, charged)
		if charged == 0 {
			t.Errorf("%s is not charged", test.name)
		} else if heap+stacks > charged {
			testenv.TooSlow(t, "%s takes more than it is charged", test.name)
		}
	}
}
