package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
)

const historyLong = `Overwrite a few keys of one server again and again, as leases and locks do, with values that
differ and cannot be compressed. Then watch the oldest changes with their previous values, list the
keys at old revisions, and start the server again after kill -9. Every old value that is read is
compared. The etcd at --etcd and the other build at --veche take turns with this one. Only the
quota differs from their defaults. The watch is left out for etcd.

Memory is the peak of the resident set, with mapped files. The command needs Linux.`

const (
	// The subjects take turns historyTurns times in each stage, so that a busy machine disturbs all alike.
	historyTurns = 20
	// historyEvents is the most that one watch reads, and historyLonePuts what one client puts in a turn.
	historyEvents   = 10_000
	historyLonePuts = 250
	// numberBytes begin each value, and tell the rest.
	numberBytes = 8
)

// historyOptions are the settings of veche bench history.
type historyOptions struct {
	dataSet
	puts        int
	etcd, veche string // the files of the programs to compare with
	program     string // if empty, this one
}

func historyCommand() *cobra.Command {
	o := historyOptions{dataSet: dataSet{valueBytes: 256}}
	cmd := &cobra.Command{
		Use:   "history",
		Short: "Measure the memory and the cost of history, beside etcd and another build",
		Long:  historyLong,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch err := o.check(); {
			case err != nil:
				return err
			case o.valueBytes < numberBytes:
				return cli.Usagef("--value-bytes is %s; it must be at least %d", o.valueBytes.String(), numberBytes)
			case o.puts < max(o.keys, historyTurns):
				return cli.Usagef("--puts is %d; it must be at least --keys, and at least %d", o.puts, historyTurns)
			}
			for _, other := range []string{o.etcd, o.veche} {
				if _, err := exec.LookPath(other); other != "" && err != nil {
					return cli.Usagef("there is no program to compare with: %v", err)
				}
			}
			return run(cmd, o, benchHistory)
		},
	}
	cmd.Flags().StringVar(&o.etcd, "etcd", "", "file of an etcd to compare with")
	cmd.Flags().StringVar(&o.veche, "veche", "", "file of another build of veche to compare with")
	cmd.Flags().IntVar(&o.puts, "puts", 400_000, "how many puts")
	cmd.Flags().IntVar(&o.keys, "keys", 1000, "how many keys")
	cmd.Flags().Var(&o.valueBytes, "value-bytes", "size of each value")
	return cmd
}

// A historySubject is the server of one program.
type historySubject struct {
	*kvCluster
	o    *historyOptions
	puts int // that were made
}

// A historyStage is a row of the table. It has either a turn, whose CPU time is divided among the operations that it
// returns, or a figure.
type historyStage struct {
	what   string
	turn   func(s *historySubject, ctx context.Context, turn int) (operations int, err error)
	figure func(s *historySubject, ctx context.Context) (float64, error)
}

var historyStages = []historyStage{
	{what: "put of 64 clients, CPU µs", turn: func(s *historySubject, ctx context.Context, _ int) (int, error) {
		return s.put(ctx, 64, s.o.puts/historyTurns)
	}},
	{what: "memory, peak MiB", figure: (*historySubject).peak},
	{what: "put of one client, CPU µs", turn: func(s *historySubject, ctx context.Context, _ int) (int, error) {
		return s.put(ctx, 1, min(historyLonePuts, s.o.puts/historyTurns))
	}},
	{what: "event of a watch from the start, CPU µs", turn: (*historySubject).watch},
	{what: "key of a list at an old revision, CPU µs", turn: (*historySubject).list},
	{what: "memory after a restart, peak MiB", figure: (*historySubject).restarted},
}

func benchHistory(ctx context.Context, o historyOptions, out, progress io.Writer) error {
	size := int64(o.puts) * o.size() / int64(o.keys)
	kinds, names := []cluster.Options{{Program: o.program, Serve: []string{noQuota}}}, []string{"VECHE"}
	if o.etcd != "" {
		quota := fmt.Sprint("--quota-backend-bytes=", 8<<30+8*size)
		kinds = append(kinds, cluster.Options{Program: o.etcd, Etcd: true, Serve: []string{quota}})
		names = append(names, "ETCD")
	}
	if o.veche != "" {
		kinds, names = append(kinds, cluster.Options{Program: o.veche, Serve: []string{noQuota}}), append(names, "OTHER")
	}
	if err := needSpace(os.TempDir(), size*int64(len(kinds))); err != nil {
		return err
	}
	var all []*historySubject
	for _, opts := range kinds {
		opts.Nodes, opts.Founders = 1, 1
		c, err := startKVCluster(ctx, opts)
		if err != nil {
			return err
		}
		defer c.close()
		all = append(all, &historySubject{kvCluster: c, o: &o})
	}
	title := fmt.Sprintf("%d PUTS OF %s TO %d KEYS", o.puts, o.valueBytes.String(), o.keys)
	t := cli.Table{Header: append([]string{title}, names...), Colour: cli.WantsColour(out)}
	for _, stage := range historyStages {
		figures, err := stage.measure(ctx, all)
		if err != nil {
			return fmt.Errorf("%s: %w", stage.what, err)
		}
		fmt.Fprintf(progress, "  %s: %.1f\n", stage.what, figures)
		cells := []cli.Cell{{Text: stage.what}}
		for _, f := range figures {
			text := "-"
			if f > 0 {
				text = fmt.Sprintf("%.1f", f)
			}
			cells = append(cells, cli.Cell{Text: text, Right: true})
		}
		t.Rows = append(t.Rows, cells)
	}
	_, err := io.WriteString(out, t.String())
	return err
}

// measure returns the figure of each subject, or 0 if it has none.
func (st *historyStage) measure(ctx context.Context, all []*historySubject) (figures []float64, err error) {
	figures = make([]float64, len(all))
	if st.figure != nil {
		for i := 0; i < len(all) && err == nil; i++ {
			figures[i], err = st.figure(all[i], ctx)
		}
		return figures, err
	}
	before, operations := make([]usage, len(all)), make([]int, len(all))
	for i, s := range all {
		if before[i], err = s.settle(ctx, storeSettleMin); err != nil {
			return nil, err
		}
	}
	for turn := range historyTurns {
		for i, s := range all {
			n, err := st.turn(s, ctx, turn)
			if operations[i] += n; err != nil {
				return nil, fmt.Errorf("%s: %w", s.Opts.Program, err)
			}
		}
	}
	for i, s := range all {
		after, err := s.settle(ctx, storeSettleMin) // so that the work in the background counts
		if err != nil {
			return nil, err
		}
		if operations[i] > 0 {
			figures[i] = float64(after.cpu-before[i].cpu) / float64(time.Microsecond) / float64(operations[i])
		}
	}
	return figures, nil
}

// numbered returns the value of a put.
func (o *historyOptions) numbered(put int) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(put)), noise(put, int(o.valueBytes)-numberBytes)...)
}

// verify returns an error unless a version has a value that was put to its key.
func (o *historyOptions) verify(kv *mvccpb.KeyValue) error {
	if len(kv.Value) == int(o.valueBytes) {
		put := int(binary.BigEndian.Uint32(kv.Value[4:]))
		if bytes.Equal(kv.Key, kvKey(put%o.keys)) && bytes.Equal(kv.Value, o.numbered(put)) {
			return nil
		}
	}
	return fmt.Errorf("%s has another value at revision %d than was put", kv.Key, kv.ModRevision)
}

func (s *historySubject) put(ctx context.Context, clients, n int) (int, error) {
	first := s.puts
	s.puts += n
	return n, share(ctx, clients, n, func(ctx context.Context, caller, i int) error {
		return s.clients.put(ctx, caller, kvKey((first+i)%s.o.keys), s.o.numbered(first+i))
	})
}

func (s *historySubject) watch(ctx context.Context, _ int) (events int, _ error) {
	if s.Opts.Etcd { // it reads all later history again for each thousand events, which takes minutes
		return 0, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(s.clients[0]).Watch(ctx, anySize)
	if err != nil {
		return 0, err
	}
	create := &pb.WatchCreateRequest{Key: kvKey(0), RangeEnd: kvKey(s.o.keys), StartRevision: 1, PrevKv: true}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	for err == nil && events < min(historyEvents, s.puts) {
		var r *pb.WatchResponse
		if r, err = stream.Recv(); r.GetCanceled() {
			return 0, errors.New("the history was compacted, for lack of memory")
		}
		for _, e := range r.GetEvents() {
			if events, err = events+1, errors.Join(err, s.o.verify(e.Kv)); e.Kv.Version > 1 {
				err = errors.Join(err, s.o.verify(e.PrevKv))
			}
		}
	}
	return events, err
}

func (s *historySubject) list(ctx context.Context, turn int) (int, error) {
	q := &pb.RangeRequest{Key: kvKey(0), RangeEnd: kvKey(s.o.keys), Revision: int64(1 + s.puts*(turn+1)/(historyTurns+1))}
	r, err := s.clients.kv(0).Range(ctx, q, anySize)
	for _, kv := range r.GetKvs() {
		err = errors.Join(err, s.o.verify(kv))
	}
	return len(r.GetKvs()), err
}

// peak returns the most memory that the server has had, in MiB.
func (s *historySubject) peak(context.Context) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID(0)))
	if err != nil {
		return 0, err
	}
	var kib float64
	_, after, _ := bytes.Cut(status, []byte("\nVmHWM:"))
	_, err = fmt.Sscan(string(after), &kib)
	return kib / 1024, err
}

func (s *historySubject) restarted(ctx context.Context) (float64, error) {
	if _, _, err := s.restart(ctx, kvKey((s.puts-1)%s.o.keys), s.o.numbered(s.puts-1)); err != nil {
		return 0, err
	}
	return s.peak(ctx)
}
