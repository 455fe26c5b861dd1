package bench

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/state/store"
	"veche/raft"
	"veche/transport"
	"veche/wal"
)

// embeddedSettings is the settings of one server of veche bench kv: a host with the store,
// whose only client is at its standard input and output.
type embeddedSettings struct {
	Self    raft.NodeID
	Dir     string
	Members []raft.Member
}

// An embeddedQuestion is a line on its input, which asks it to put Count values of Bytes each.
type embeddedQuestion struct{ ID, From, Count, Bytes int }

// An embeddedAnswer is a line on its output.
type embeddedAnswer struct {
	ID     int
	Err    string
	Leader raft.NodeID
}

func embeddedCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "kv-embedded",
		Hidden: true, // veche bench kv starts it
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runEmbedded(cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}

// runEmbedded serves questions until in ends. The first line is the settings.
func runEmbedded(in io.Reader, out, errs io.Writer) error {
	lines := bufio.NewScanner(in)
	var s embeddedSettings
	if !lines.Scan() {
		return cli.Failf("the input has no settings; only veche bench kv starts this command")
	}
	if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
		return cli.Failf("read the settings: %v", err)
	}
	h, log, err := s.start(slog.New(slog.NewTextHandler(errs, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if err != nil {
		return cli.Failf("%v", err)
	}
	defer log.Close()
	var written sync.Mutex // guards: out
	var questions sync.WaitGroup
	for lines.Scan() {
		var q embeddedQuestion
		if err := json.Unmarshal(lines.Bytes(), &q); err != nil {
			return cli.Failf("read a question: %v", err)
		}
		questions.Go(func() {
			a := serveQuestion(h, &q)
			written.Lock()
			defer written.Unlock()
			_ = json.NewEncoder(out).Encode(a) // if out is closed, in has ended too
		})
	}
	questions.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return h.Stop(ctx)
}

func (s *embeddedSettings) start(logger *slog.Logger) (*host.Host, *wal.Log, error) {
	initial := raft.Configuration{Members: s.Members}
	for _, m := range s.Members {
		initial.Voters = append(initial.Voters, m.ID)
	}
	self, _ := initial.Member(s.Self)
	log, err := wal.Open(wal.OS(), filepath.Join(s.Dir, self.Name), wal.Identity{Member: s.Self, Name: self.Name},
		wal.Options{Random: rand.Uint64})
	if err != nil {
		return nil, nil, err
	}
	h, err := host.Start(host.Config{
		Raft: raft.Config{Self: s.Self, Initial: initial, TrailBytes: 1 << 20, MaxLogBytes: 4 * embeddedLogBytes},
		Log:  log, StateMachine: server.NewMachine(), SnapshotBytes: embeddedLogBytes, Logger: logger,
		Network: func(r host.Receiver) (host.Network, error) {
			l, err := transport.Listen(self.PeerAddr)
			if err != nil {
				return nil, err
			}
			return transport.New(transport.Config{Self: s.Self, Boot: log.Boot(), Incarnation: log.Incarnation(),
				Listener: l, Advertise: self.PeerAddr, Receive: r.Receive, PeerDown: r.PeerDown, PeerDied: r.PeerDied, Logger: logger})
		},
	})
	if err != nil {
		log.Close()
		return nil, nil, err
	}
	return h, log, nil
}

func serveQuestion(h *host.Host, q *embeddedQuestion) embeddedAnswer {
	ctx, cancel := context.WithTimeout(context.Background(), embeddedStepMax)
	defer cancel()
	a := embeddedAnswer{ID: q.ID}
	if err := cmp.Or(fillStore(ctx, h, q), h.Err()); err != nil {
		a.Err = err.Error()
	}
	a.Leader = h.Status().Leader
	return a
}

// fillStore puts values that cannot be compressed.
func fillStore(ctx context.Context, h *host.Host, q *embeddedQuestion) error {
	noise := rand.New(rand.NewPCG(uint64(q.From), 1))
	value := make([]byte, q.Bytes)
	for k := q.From; k < q.From+q.Count; k++ {
		for i := 0; i+8 <= len(value); i += 8 {
			x := noise.Uint64()
			for b := range 8 {
				value[i+b] = byte(x >> (8 * b))
			}
		}
		put := store.Put{Key: fmt.Appendf(nil, "key%08d", k), Value: value}
		if _, err := h.Propose(ctx, store.EncodePut(nil, &put)); err != nil {
			return err
		}
	}
	return nil
}
