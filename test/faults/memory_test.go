//go:build faults && linux

package faults

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"
)

// What is asked of servers with little memory: each of the three kinds is more than it.
const (
	memoryMax    = 768 << 20
	heldRequests = 900 // of heldBytes each
	heldBytes    = 3 << 19
	largeKeys    = 40 // of a megabyte
	largeReaders = 20
	readersMax   = 3 * time.Minute // 800 MB in turn, on a busy machine
)

// little restarts all servers with little memory: the runtime knows, and the kernel
// refuses more.
func little(s *stage) error {
	os.Setenv("GOMEMLIMIT", strconv.Itoa(memoryMax/10*9))
	defer os.Unsetenv("GOMEMLIMIT")
	for _, i := range s.everyone() {
		s.nodes[i].kill()
		if err := s.start(i); err != nil {
			return err
		}
		limit := &unix.Rlimit{Cur: memoryMax, Max: memoryMax}
		if err := unix.Prlimit(s.nodes[i].proc.Cmd.Process.Pid, unix.RLIMIT_DATA, limit, nil); err != nil {
			return fmt.Errorf("bound the memory of %s: %w", s.nodes[i].name, err)
		}
		if _, err := s.clients.awaitAck(time.Now(), i); err != nil {
			return err
		}
	}
	return nil
}

// greedyClients asks the leader for more than its memory holds, in two ways at once.
func greedyClients(s *stage) error {
	if err := little(s); err != nil {
		return err
	}
	leader, term, err := s.awaitLeader()
	if err != nil {
		return err
	}
	for k := range largeKeys {
		if err := await("a large value is written", settleMax, func() bool {
			_, err := s.clients.put(leader, fmt.Sprintf("large/%02d", k), strings.Repeat("large...", 1<<17))
			return err == nil
		}); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), readersMax)
	defer cancel()
	x := s.nodes[leader]
	release := x.holdBack(ctx, heldRequests)
	var readers sync.WaitGroup
	ends := make(chan error, largeReaders)
	for range largeReaders {
		readers.Go(func() {
			reader := x.browser()
			defer reader.CloseIdleConnections()
			message, err := proto.Marshal(&pb.RangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0")})
			if err != nil {
				ends <- err
				return
			}
			n, err := x.call(ctx, reader, "KV/Range", bytes.NewReader(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)))
			if err == nil && n < largeKeys<<20 {
				err = fmt.Errorf("an answer of %d bytes", n)
			}
			ends <- err
		})
	}
	readers.Wait()
	release()
	for range largeReaders {
		err = errors.Join(err, <-ends)
	}
	if err != nil {
		return fmt.Errorf("large reads: %w", err)
	}
	if err := s.health(); err != nil {
		return err
	}
	_, now, err := s.awaitLeader()
	s.note = fmt.Sprintf("%d MB held back, %d x %d MB read; the leader's peak: %d of %d MiB; changes of term: %d",
		heldRequests*heldBytes>>20, largeReaders, largeKeys, x.peak()>>20, memoryMax>>20, now-term)
	return err
}

// holdBack sends the node requests that lack their last byte, until release is called.
func (x *node) holdBack(ctx context.Context, requests int) (release func()) {
	held, end := sync.WaitGroup{}, make(chan struct{})
	message := append(binary.BigEndian.AppendUint32([]byte{0}, heldBytes), make([]byte, heldBytes-1)...)
	var attackers []*http.Client
	for n := 0; n < requests; n += 100 {
		attacker := x.browser()
		attackers = append(attackers, attacker)
		for range 100 {
			held.Go(func() {
				_, _ = x.call(ctx, attacker, "KV/Put", io.MultiReader(bytes.NewReader(message), waiting(end))) // any end is right
			})
		}
	}
	return func() {
		close(end)
		held.Wait()
		for _, a := range attackers {
			a.CloseIdleConnections()
		}
	}
}

// peak returns the most bytes that the node's process has had in memory; 0 unknown.
func (x *node) peak() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", x.proc.Cmd.Process.Pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	kB := 0
	_, _ = fmt.Sscan(line, &kB)
	return kB << 10
}

// waiting is an empty body that ends when its channel is closed.
type waiting chan struct{}

func (w waiting) Read([]byte) (int, error) { <-w; return 0, io.EOF }

// browser returns a client of its own for HTTP/2, on the node's machine: the wire would be
// too slow.
func (x *node) browser() *http.Client {
	t := &http.Transport{Protocols: new(http.Protocols), DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return x.dial(ctx, addr) }}
	t.Protocols.SetUnencryptedHTTP2(true)
	return &http.Client{Transport: t}
}

// call calls a method of gRPC with a body as it is, and returns the size of the answer.
func (x *node) call(ctx context.Context, client *http.Client, method string, body io.Reader) (int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+x.at(2379)+"/etcdserverpb."+method, body)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("TE", "trailers")
	res, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	n, err := io.Copy(io.Discard, res.Body)
	if code := res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status"); err == nil && code != "0" {
		err = fmt.Errorf("code %s: %s%s", code, res.Header.Get("Grpc-Message"), res.Trailer.Get("Grpc-Message"))
	}
	return n, err
}
