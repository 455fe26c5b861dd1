package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"

	"veche/raft"
)

// startKVEmbedded starts three servers that have the store and no clients but those in the
// leader's own process.
func startKVEmbedded(ctx context.Context, program string, progress io.Writer) (*kvSubject, func(), error) {
	dir, err := os.MkdirTemp("", "veche-bench-kv-")
	if err != nil {
		return nil, nil, err
	}
	var servers []*embeddedServer
	stop := func() {
		for _, s := range servers {
			s.stop()
		}
		_ = os.RemoveAll(dir) // it is temporary
	}
	members, err := freePlaces(3)
	for k := 0; k < len(members) && err == nil; k++ {
		var s *embeddedServer
		if s, err = launchEmbedded(ctx, program, progress); err == nil {
			servers = append(servers, s)
			err = json.NewEncoder(s.in).Encode(embeddedSettings{Self: members[k].ID, Dir: dir, Members: members})
		}
	}
	var first embeddedAnswer
	if err == nil {
		first, err = servers[0].ask(ctx, embeddedQuestion{Count: 1}) // waits for a leader
	}
	if err != nil {
		stop()
		return nil, nil, fmt.Errorf("start the embedded servers: %w", err)
	}
	leader := servers[first.Leader-1]
	return &kvSubject{column: embedded, name: "embedded",
		pids: func() (pids []int) {
			for _, s := range servers {
				pids = append(pids, s.cmd.Process.Pid)
			}
			return pids
		},
		put: func(ctx context.Context, _, from, count int) error {
			_, err := leader.ask(ctx, embeddedQuestion{From: from, Count: count, Bytes: len(kvValue)})
			return err
		}}, stop, nil
}

// freePlaces finds free ports, all at once so that they differ.
func freePlaces(n int) ([]raft.Member, error) {
	var all []raft.Member
	for k := range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		all = append(all, raft.Member{ID: raft.NodeID(k + 1), Name: fmt.Sprint("n", k+1), PeerAddr: l.Addr().String()})
	}
	return all, nil
}

// embeddedServer is one process, with questions and answers on its pipes.
type embeddedServer struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	ended chan struct{} // closed when no answer will come any more

	mu      sync.Mutex // guards: all below, and writing to in
	last    int
	waiting map[int]chan embeddedAnswer
}

// launchEmbedded starts this program as one of the servers.
func launchEmbedded(ctx context.Context, program string, progress io.Writer) (_ *embeddedServer, err error) {
	s := &embeddedServer{
		cmd:   exec.CommandContext(ctx, program, "bench", "kv-embedded"),
		ended: make(chan struct{}), waiting: map[int]chan embeddedAnswer{},
	}
	s.cmd.Stderr = progress
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go s.listen(out)
	return s, nil
}

// listen passes answers on to the callers of ask, until the process ends.
func (s *embeddedServer) listen(out io.Reader) {
	defer close(s.ended)
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		var a embeddedAnswer
		if json.Unmarshal(lines.Bytes(), &a) != nil {
			continue
		}
		s.mu.Lock()
		if c := s.waiting[a.ID]; c != nil {
			c <- a // it has room
			delete(s.waiting, a.ID)
		}
		s.mu.Unlock()
	}
}

// ask sends one question and waits for its answer.
func (s *embeddedServer) ask(ctx context.Context, q embeddedQuestion) (embeddedAnswer, error) {
	c := make(chan embeddedAnswer, 1)
	s.mu.Lock()
	s.last++
	q.ID = s.last
	s.waiting[q.ID] = c
	err := json.NewEncoder(s.in).Encode(q)
	s.mu.Unlock()
	if err != nil {
		return embeddedAnswer{}, fmt.Errorf("a server has ended: %w", err)
	}
	select {
	case a := <-c:
		if a.Err != "" {
			return a, errors.New("a server answers: " + a.Err)
		}
		return a, nil
	case <-s.ended:
		return embeddedAnswer{}, errors.New("a server has ended")
	case <-ctx.Done():
		return embeddedAnswer{}, ctx.Err()
	}
}

// stop ends the process.
func (s *embeddedServer) stop() {
	_ = s.cmd.Process.Kill() // its directory goes as well
	<-s.ended
	_ = s.cmd.Wait()
}
